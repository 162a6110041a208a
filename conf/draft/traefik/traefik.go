// Package traefik makes a draft from the dynamic configuration of Traefik 2 and 3: a YAML or TOML file, the labels in a
// Compose file, or the objects of Kubernetes.
package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/conf/draft"
)

// importer has the state of one import.
type importer struct {
	draft  *draft.Draft
	root   draft.Value
	http   draft.Value
	points map[string]*point // entry points by name
	routes []*element        // in order of priority
	client *conf.ClientTLS   // the certificates that clients must show
	// resolver is the name of Traefik's settings by which it obtains certificates, "" without any.
	resolver string
}

// element is a route in the making.
type element = draft.Element[conf.Route]

// Read returns a draft for the routers in the file.
func Read(file string) (*draft.Draft, error) {
	variables := draft.NewVariables(file, template)
	root, objects, err := fromObjects(file)
	if err == nil && !objects {
		root, err = draft.ReadFile(file, variables.Expand)
	}
	if err != nil {
		return nil, err
	}
	remarks := variables.Remarks(file)
	if labels, unset, ok := fromLabels(file, root); ok {
		root, remarks = labels, unset
	}
	if root.Get("frontends").Exists() {
		return nil, errors.New(file + " is a configuration of Traefik 1; convert it with traefik-migration-tool first")
	}
	im := &importer{draft: &draft.Draft{Folder: filepath.Dir(file), Remarks: remarks}, root: root, http: root.Get("http")}
	routers := im.http.Get("routers").Members()
	if len(routers) == 0 {
		return nil, errors.New(file + " has no http.routers; name the file with the dynamic configuration, a Compose file with labels, or one with IngressRoutes")
	}
	slices.SortStableFunc(routers, func(a, b draft.Value) int { return cmp.Compare(priority(b), priority(a)) })
	im.entryPoints(routers)
	for _, r := range routers {
		im.router(r)
	}
	im.draft.Routes, remarks = draft.Arrange(im.routes)
	im.draft.Remarks = append(im.draft.Remarks, remarks...)
	im.listeners()
	for _, name := range []string{"services", "middlewares", "serversTransports"} {
		im.draft.Remarks = append(im.draft.Remarks, im.http.Get(name).Unused("no router uses it")...)
	}
	im.draft.Remarks = append(im.draft.Remarks, root.Unread(reasons)...)
	im.draft.ShareLimits()
	im.draft.ShareSettings()
	im.draft.WithoutQuotas()
	return im.draft, nil
}

// template matches a variable in the files that Traefik reads: {{ env "HOST" }}.
var template = regexp.MustCompile("{{-?\\s*env\\s+[\"`](?<name>\\w+)[\"`]\\s*-?}}")

// priority returns that of a router: its own, or the length of its rule.
func priority(r draft.Value) int64 {
	if n := r.Get("priority").Int(); n != 0 {
		return n
	}
	return int64(len(r.Get("rule").Text()))
}

// reasons says why members are not carried over; "" when nothing is lost.
var reasons = map[string]string{
	"tcp": "sluice forwards HTTP only", "udp": "sluice forwards HTTP only",
	"providers": "", "log": "", "accesslog": "", "api": "", "metrics": "", "tracing": "", "global": "", "ping": "", "pilot": "", "experimental": "", "certificatesresolvers": "",
	"rulesyntax": "", "observability": "", "serverstransport": "", "hub": "", "core": "", "entrypoints": "", "certresolver": "", "domains": "", "transport": "", "asdefault": "",
	"redirections": "", "http3": "", "http2": "", "proxyprotocol": "", "defaultgeneratedcert": "",
	"sticky":             "balance: hash keeps a tenant on one upstream",
	"responseforwarding": "", "strategy": "", "stores": "", "alpnprotocols": "", "curvepreferences": "", "ciphersuites": "", "maxversion": "", "snistrict": "",
	"options":    "sluice has safe TLS settings of its own; see listeners[].tls",
	"minversion": "see listeners[].tls.min_version",
}

// router carries over a router as one or more routes.
func (im *importer) router(r draft.Value) {
	e := element{From: r.Source(), Order: r.Source().Line, Heading: "router " + r.Key() + ", " + r.Source().String(), Value: conf.Route{Auth: "none"}}
	upgrades := im.reach(r, &e)
	rule := r.Get("rule")
	alternatives, err := parseRule(rule.Text())
	if err != nil {
		im.draft.Remarks = append(im.draft.Remarks, rule.Lost(err.Error())...)
		r.Done()
		return
	}
	c := chain{importer: im, element: &e}
	for _, name := range r.Get("middlewares").Texts() {
		c.use(name, r.Get("middlewares"))
	}
	im.certificate(r, &e)
	im.resolver = cmp.Or(im.resolver, r.Get("tls").Get("certResolver").Text())
	if e.Value.Limit != nil {
		e.Counter = "router " + r.Key()
	}
	if upgrades || c.upgrades {
		// The listener redirects. What the router has beside that is never used.
		r.Done()
		return
	}
	services, ok := im.service(r.Get("service").Text(), 1, 0)
	if !ok && len(c.redirects) == 0 {
		why := "there is no service of this name in the file"
		if strings.HasSuffix(r.Get("service").Text(), "@internal") {
			why = "see the web page and the metrics on the admin address"
		}
		im.draft.Remarks = append(im.draft.Remarks, draft.Remark{Source: r.Get("service").Source(), Why: why})
		r.Done()
		return
	}
	r.Done()
	for _, conditions := range alternatives {
		im.add(e, conditions, rule, services, &c)
		e.Heading, e.Remarks = "", nil // with the first one
	}
}

// add adds the routes for conditions that hold together.
func (im *importer) add(e element, conditions []matcher, rule draft.Value, services []part, c *chain) {
	m := match{hosts: []string{""}, paths: []string{"/*"}}
	for _, condition := range conditions {
		if why := m.apply(condition, &e.Value); why != "" {
			text := fmt.Sprintf("%s(`%s`)", condition.name, strings.Join(condition.args, "`, `"))
			e.Remarks = append(e.Remarks[:len(e.Remarks):len(e.Remarks)], draft.Remark{Source: draft.Source{File: rule.Source().File, Line: rule.Source().Line, Text: text}, Why: why})
		}
	}
	e.Off = e.Off || m.off
	e.Except = m.except
	for _, host := range m.hosts {
		for _, path := range m.paths {
			for _, path := range c.split(path) {
				one := e
				one.Value.Hosts, one.Value.Path = conf.OneHost(host), path
				im.answer(&one, services, c)
				im.routes = append(im.routes, &one)
				e.Heading, e.Remarks = "", nil
			}
		}
	}
}

// answer says where the requests of a route go.
func (im *importer) answer(e *element, services []part, c *chain) {
	to, ok := c.redirect(e.Value.Hosts.First(), e.Value.Path)
	if !ok {
		e.Off = true
		e.Remarks = append(e.Remarks[:len(e.Remarks):len(e.Remarks)], draft.Remark{Source: e.From, Why: "sluice has no redirect like that of its redirectRegex; see redirect"})
	}
	if to != nil || len(services) == 0 {
		draft.AnswerAlone(&e.Value)
		if e.Value.Redirect = to; to == nil {
			e.Value.Respond = &conf.Respond{Status: 404}
		}
		return
	}
	change, ok := c.change(e.Value.Path)
	if !ok {
		e.Off = true
		e.Remarks = append(e.Remarks[:len(e.Remarks):len(e.Remarks)], draft.Remark{Source: e.From, Why: "sluice cannot change the path in this way; see request.path"})
	}
	change.To(&e.Value)
	e.Value.Split = nil
	for i, p := range services {
		s := p.service
		s.Breaker = c.breaker
		s.Upstreams = slices.Clone(s.Upstreams)
		for i := range s.Upstreams {
			s.Upstreams[i].URL = strings.TrimRight(s.Upstreams[i].URL, "/") + change.Base
		}
		name := im.draft.Service(p.name, s)
		if i == 0 {
			e.Value.Service = name
		} else if name != e.Value.Service {
			e.Value.Split = append(e.Value.Split, conf.Split{Service: name, Weight: conf.Percent(p.share)})
		}
	}
}
