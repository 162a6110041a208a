// Package ingress makes a draft from the Ingress objects of ingress-nginx.
//
// That controller writes a configuration for nginx. This package writes the same directives, each with the file and
// line of its annotation, and package nginx carries them over. So snippets, regular expressions and rewrites mean what
// they mean there, and an annotation that is not known closes its routes as an unknown directive does.
package ingress

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/cmd/importer/nginx"
	"sluice/conf"
)

// secretsFolder is where the chart mounts the Secrets of its value tlsSecrets.
const secretsFolder = "/etc/tls/"

// bindAddress is the key of the controller's ConfigMap that lists the addresses on which it listens.
const bindAddress = "bind-address"

// migration has the state of one import.
type migration struct {
	*objects
	hosts      map[string]*host
	http       crossplane.Directives // beside the servers
	locations  map[string]*location  // by their titles
	upstreams  map[string]int        // how many there are for each Service
	secrets    map[string]bool       // by namespace/name
	namespaces map[string]string     // of the first Secret with each name
	remarks    []draft.Remark
}

// host is what all Ingresses say about a host, or about all others.
type host struct {
	name        string
	from        draft.Value
	ingresses   []*ingress
	locations   []*location
	certificate string // its Secret's folder
	expressions bool   // one Ingress with regular expressions makes them of all paths
}

// location is a path of a rule.
type location struct {
	in            *ingress
	from, backend draft.Value
	path, kind    string
	canary        *location
	secure        bool // its host has a certificate
}

// Read returns a draft for the Ingresses in a file or a folder. classes may be empty when all have the same.
func Read(file string, classes []string) (*draft.Draft, error) {
	all, err := readObjects(file)
	if err != nil {
		return nil, err
	}
	if len(all.ingresses) == 0 {
		return nil, errors.New("there is no Ingress in " + file + "; write them with: kubectl get " +
			"ingress,service --all-namespaces --output yaml")
	}
	if err := all.choose(classes); err != nil {
		return nil, err
	}
	m := &migration{
		objects:    all,
		hosts:      map[string]*host{},
		locations:  map[string]*location{},
		upstreams:  map[string]int{},
		secrets:    map[string]bool{},
		namespaces: map[string]string{},
	}
	everywhere := m.settings()
	m.host("", all.ingresses[0].Value)
	for _, canaries := range []bool{false, true} {
		for _, in := range all.ingresses {
			if in.is("canary", false) == canaries {
				m.collect(in)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.hosts)) {
		m.server(m.hosts[name])
		m.noteWildcard(m.hosts[name])
	}
	d, err := nginx.Convert(append(everywhere, m.http...), file, "")
	if err != nil {
		return nil, err
	}
	for _, e := range d.Routes {
		if l := m.locations[e.From.Text]; l != nil && e.Value.Service != "" {
			m.amend(d, e, l)
		}
	}
	m.withoutTLS(d)
	m.hsts(d)
	d.Remark(draft.Remark{Why: headerDefaults})
	d.Remark(m.remarks...)
	d.NotHere = secretsFolder
	if len(m.secrets) > 0 {
		d.Remark(draft.Remark{Why: "copy these Secrets into sluice's namespace, and name them " +
			"in the chart's value tlsSecrets; sluice check finds their files only in a pod: " +
			strings.Join(slices.Sorted(maps.Keys(m.secrets)), ", ")})
	}
	d.Finish()
	return d, nil
}

// withoutTLS removes the listener for TLS when no Ingress has a certificate.
func (m *migration) withoutTLS(d *draft.Draft) {
	d.Listeners = slices.DeleteFunc(d.Listeners, func(l *draft.Element[conf.Listener]) bool {
		return l.Value.TLS != nil && len(l.Value.TLS.Certificates) == 0
	})
	if len(d.Listeners) == 1 && slices.ContainsFunc(d.Routes, func(e *draft.Route) bool { return e.Value.HTTPSOnly }) {
		d.Listeners[0].Remark(draft.Remark{Why: "routes need HTTPS, and there is no certificate: add one, or write " +
			"the networks of the load balancer that has it in trusted_proxies"})
	}
}

func (m *migration) host(name string, from draft.Value) *host {
	name = strings.ToLower(name)
	if m.hosts[name] == nil {
		m.hosts[name] = &host{name: name, from: from}
	}
	return m.hosts[name]
}

// collect adds the paths and certificates of an Ingress to their hosts.
func (m *migration) collect(in *ingress) {
	spec := in.Get("spec")
	fallback := spec.Get("defaultBackend", "backend")
	if fallback.Exists() && len(spec.Get("rules").List()) == 0 {
		m.place(m.hosts[""], &location{in: in, from: fallback, backend: fallback, path: "/", kind: fallbackKind})
	}
	for _, rule := range spec.Get("rules").List() {
		h := m.host(rule.Get("host").Text(), rule)
		for _, p := range rule.Get("http").Get("paths").List() {
			m.place(h, &location{
				in:      in,
				from:    p,
				backend: p.Get("backend"),
				path:    cmp.Or(p.Get("path").Text(), "/"),
				kind:    p.Get("pathType").Text(),
			})
		}
		if in.is("canary", false) {
			continue
		}
		if fallback.Exists() {
			m.place(h, &location{in: in, from: fallback, backend: fallback, path: "/", kind: fallbackKind})
		}
		draft.Add(&h.ingresses, in)
		if h.certificate == "" {
			h.certificate = m.certificate(in, h)
		}
	}
}

// fallbackKind is the kind of a location for a default backend, which gives way to a path.
const fallbackKind = "default"

// place adds a location to a host, unless an older Ingress has its path. A canary goes to the location that it shares.
func (m *migration) place(h *host, l *location) {
	i := slices.IndexFunc(h.locations, l.samePath)
	switch canary := l.in.is("canary", false); {
	case canary && i >= 0 && h.locations[i].canary == nil:
		h.locations[i].canary = l
	case canary:
		m.remark(l.from, "a canary needs an Ingress with the same host and path, and no other canary")
	case i < 0:
		h.locations = append(h.locations, l)
	case l.kind == fallbackKind:
	case h.locations[i].kind == fallbackKind:
		h.locations[i] = l
	default:
		why := "the Ingress " + h.locations[i].in.name +
			" has the same path; it is older or comes first, so only its annotations count"
		m.remarks = append(m.remarks, draft.Remark{Source: l.from.Source(), Why: why, Protects: true})
	}
}

// samePath reports whether a location that is already there takes the path of l.
func (l *location) samePath(other *location) bool {
	equal := other.path == l.path
	if l.kind == "Prefix" {
		equal = path.Clean(other.path) == path.Clean(l.path)
	}
	if !equal || (other.kind == "Exact") != (l.kind == "Exact") {
		return false
	}
	return other.kind == l.kind || l.path == "/" || l.in.is("canary", false)
}

// certificate returns the folder of the Secret that an Ingress has for a host, or "".
func (m *migration) certificate(in *ingress, h *host) string {
	entries := in.Get("spec").Get("tls").List()
	if len(entries) == 0 {
		return ""
	}
	_, parent, _ := strings.Cut(h.name, ".")
	for _, name := range []string{h.name, "*." + parent} {
		for _, entry := range entries {
			if slices.Contains(entry.Get("hosts").Texts(), name) {
				return m.secret(in, entry.Get("secretName").Text())
			}
		}
	}
	// ingress-nginx looks into the certificates then.
	return m.secret(in, entries[0].Get("secretName").Text())
}

// secret returns the folder of a Secret. Where several namespaces have one of its name, the later ones get another.
func (m *migration) secret(in *ingress, name string) string {
	if name == "" { // the Secret that the controller's flag of this name has
		m.secrets["default-ssl-certificate"] = true
		return secretsFolder + "default-ssl-certificate/"
	}
	namespace, name := path.Split(name)
	namespace = cmp.Or(strings.TrimSuffix(namespace, "/"), in.namespace, "default")
	m.namespaces[name] = cmp.Or(m.namespaces[name], namespace)
	if m.namespaces[name] != namespace {
		m.secrets[namespace+"/"+name+" as "+namespace+"-"+name] = true
		return secretsFolder + namespace + "-" + name + "/"
	}
	m.secrets[namespace+"/"+name] = true
	return secretsFolder + name + "/"
}

// server writes the server of a host.
func (m *migration) server(h *host) {
	s := directive(h.from, "server")
	add := func(name string, args ...string) { s.Block = append(s.Block, directive(h.from, name, args...)) }
	var first []string
	if h.name == "" {
		first = []string{"default_server"}
	}
	add("server_name", cmp.Or(h.name, "_"))
	addresses := strings.Fields(strings.ReplaceAll(m.controller.Get("data").Get(bindAddress).Text(), ",", " "))
	if len(addresses) == 0 {
		addresses = []string{""}
	}
	for _, ip := range addresses {
		ip = strings.Trim(ip, "[]")
		add("listen", append([]string{net.JoinHostPort(ip, "8080")}, first...)...)
		add("listen", append([]string{net.JoinHostPort(ip, "8443"), "ssl"}, first...)...) // also without a certificate
	}
	if h.certificate != "" {
		add("ssl_certificate", h.certificate+"tls.crt")
		add("ssl_certificate_key", h.certificate+"tls.key")
	}
	sockets := slices.Clone(s.Block)
	for _, in := range h.ingresses {
		s.Block = append(s.Block, m.forServer(in)...)
		if in.is("from-to-www-redirect", false) {
			m.www(h, in.get("from-to-www-redirect"), sockets)
		}
	}
	h.expressions = slices.ContainsFunc(h.locations, func(l *location) bool {
		return l.in.is("use-regex", false) || l.rewrites()
	})
	slices.SortStableFunc(h.locations, func(a, b *location) int { return len(b.path) - len(a.path) })
	for _, l := range h.locations {
		title := fmt.Sprintf("Ingress %s, %s%s", l.in.fullName(), h.name, l.path)
		for m.locations[title] != nil {
			title += " " + l.kind
		}
		m.locations[title] = l
		l.secure = h.certificate != ""
		d := directive(l.from, "location", l.pattern(h)...)
		d.Comment = &title
		d.Block = m.forLocation(h, l)
		s.Block = append(s.Block, d)
	}
	m.http = append(m.http, s)
}

// www writes a server that redirects from www.HOST to the host, or the other way.
func (m *migration) www(h *host, from draft.Value, sockets crossplane.Directives) {
	other, found := strings.CutPrefix(h.name, "www.")
	if !found {
		other = "www." + h.name
	}
	if m.hosts[other] != nil || h.name == "" {
		return
	}
	scheme := "https://"
	if h.certificate == "" {
		scheme = "http://"
	}
	s := directive(from, "server")
	s.Block = append(slices.Clone(sockets), directive(from, "return", "308", scheme+h.name+"$request_uri"))
	s.Block[0] = directive(from, "server_name", other)
	m.http = append(m.http, s)
}

func (l *location) rewrites() bool {
	target := l.in.text("rewrite-target")
	return target != "" && target != l.path
}

// pattern returns the arguments of the location.
func (l *location) pattern(h *host) []string {
	switch {
	case h.expressions:
		return []string{"~*", "^" + l.path}
	case l.kind == "Exact":
		return []string{"=", l.path}
	case l.kind == "Prefix": // whole segments; for sluice, that includes the path without the slash
		return []string{strings.TrimRight(l.path, "/") + "/"}
	}
	return []string{l.path}
}

// directive returns a directive that remarks call by the name and line of its origin.
func directive(from draft.Value, name string, args ...string) *crossplane.Directive {
	s := from.Source()
	d := &crossplane.Directive{Directive: name, Args: args, File: s.File, Line: s.Line}
	if s.Text != "" {
		d.Comment = new(strings.TrimPrefix(s.Text, prefix))
	}
	return d
}

// remark says what is different about a value.
func (m *migration) remark(from draft.Value, why string) {
	s := from.Source()
	s.Text = strings.TrimPrefix(s.Text, prefix)
	draft.Add(&m.remarks, draft.Remark{Source: s, Why: why})
}
