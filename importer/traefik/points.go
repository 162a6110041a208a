package traefik

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/importer/draft"
)

// point is an entry point: an address on which Traefik listens.
type point struct {
	name      string
	address   string
	source    draft.Value
	tls       bool
	redirects bool // to HTTPS, for all routers
	usual     bool // routers that name no entry point have this one
	used      bool // a router answers on it

	middlewares, options draft.Value // for all of its routers
}

// usual are the addresses of entry points with the names of Traefik's guides. Their addresses are in the static
// configuration, which may be another file.
var usual = map[string]string{"web": ":80", "http": ":80", "websecure": ":443", "https": ":443", "web-secure": ":443"}

// entryPoints finds the entry points that routers use. Those of the web are one site; otherwise it is the first.
func (m *migration) entryPoints(routers []draft.Value) {
	m.points = map[string]*point{}
	static := m.root.Get("entryPoints")
	add := func(name string) {
		if name = strings.ToLower(name); m.points[name] != nil {
			return
		}
		v := static.Get(name)
		p := &point{name: name, address: strings.TrimSuffix(v.Get("address").Text(), "/tcp"), source: v}
		p.address = cmp.Or(p.address, usual[name])
		tls := v.Get("http").Get("tls")
		p.tls = tls.Exists() && tls.Text() != "false" || strings.HasSuffix(p.address, ":443")
		p.middlewares, p.options = v.Get("http").Get("middlewares"), tls.Get("options")
		p.redirects = v.Get("http").Get("redirections").Get("entryPoint").Exists()
		p.usual = v.Get("asDefault").Bool(false)
		m.resolver = cmp.Or(m.resolver, v.Get("http").Get("tls").Get("certResolver").Text())
		v.Get("http").Done()
		m.points[name] = p
	}
	for _, entry := range static.Members() {
		add(entry.Key())
	}
	for _, r := range routers {
		for _, name := range r.Get("entryPoints").Texts() {
			add(name)
		}
	}
	if len(m.points) == 0 {
		add("web")
	}
}

// trusts reports whether an entry point names the proxies in front of it.
func (m *migration) trusts() bool {
	for _, p := range m.points {
		if len(p.source.Get("forwardedHeaders").Get("trustedIPs").Texts()) > 0 {
			return true
		}
	}
	return false
}

// site reports whether the entry point is for browsers and API clients in general.
func (p *point) site() bool {
	return strings.HasSuffix(p.address, ":80") || strings.HasSuffix(p.address, ":443")
}

// reach returns the entry points on which a router answers with TLS and without. The routes of sluice answer on every
// listener, so a router that only answers on another port than those of the web is a comment.
func (m *migration) reach(r draft.Value, e *draft.Route) (secure, plain []*point) {
	var points []*point
	for _, name := range r.Get("entryPoints").Texts() {
		points = append(points, m.points[strings.ToLower(name)])
	}
	all := slices.SortedFunc(maps.Values(m.points), func(a, b *point) int { return cmp.Compare(a.name, b.name) })
	if len(points) == 0 { // on the usual ones, or else on all
		chosen := slices.ContainsFunc(all, func(p *point) bool { return p.usual })
		points = slices.DeleteFunc(slices.Clone(all), func(p *point) bool {
			return chosen && !p.usual || !chosen && p.name == "traefik"
		})
	}
	if m.main == nil { // the entry points of the web, or else those of the first router
		if m.main = slices.DeleteFunc(all, func(p *point) bool { return !p.site() }); len(m.main) == 0 {
			m.main = points
		}
	}
	if !slices.ContainsFunc(points, func(p *point) bool { return slices.Contains(m.main, p) }) {
		e.Off = true
		e.Note(r.Get("entryPoints").Source(),
			"routes of sluice answer on every listener; put this one into a configuration of its own if "+
				"others must not reach it")
	}
	tls := r.Get("tls").Exists() && r.Get("tls").Text() != "false"
	for _, p := range points {
		p.used = p.used || !e.Off
		p.tls = p.tls || tls && !e.Off && (len(points) == 1 || !p.redirects && strings.Contains(p.name, "secure"))
		switch {
		case p.tls:
			secure = append(secure, p)
		case !tls:
			plain = append(plain, p)
		}
	}
	if len(secure)+len(plain) == 0 {
		secure = points
	}
	return secure, plain
}

// listeners makes the listeners for the entry points that are used.
func (m *migration) listeners() {
	certificates := m.certificates()
	for _, name := range slices.Sorted(maps.Keys(m.points)) {
		p := m.points[name]
		if !p.used && !p.redirects {
			continue
		}
		e := &draft.Element[conf.Listener]{Value: conf.Listener{Address: p.address}}
		if p.address == "" {
			e.Off = true
			e.Value.Address = ":8080"
			e.Remark(draft.Remark{Why: "write the address of the entry point " + name + elsewhere})
		}
		switch {
		case p.tls:
			e.Value.TLS = &conf.TLS{Certificates: certificates, Client: m.client, ACME: m.acme()}
		case p.redirects:
			e.Value.Redirect = "https"
		}
		for _, text := range p.source.Get("forwardedHeaders").Get("trustedIPs").Texts() {
			if prefix, err := conf.ParsePrefix(text); err == nil {
				e.Value.TrustedProxies = append(e.Value.TrustedProxies, prefix)
			}
		}
		m.draft.Listeners = append(m.draft.Listeners, e)
	}
}

// acme returns how certificates are obtained when a router or an entry point names a resolver for that.
func (m *migration) acme() *conf.ACME {
	if m.resolver == "" {
		return nil
	}
	from := m.root.Get("certificatesResolvers").Get(m.resolver).Get("acme")
	a := &conf.ACME{Email: from.Get("email").Text(), URL: from.Get("caServer").Text()}
	if !strings.Contains(a.Email, "@") { // a variable without a value
		a.Email = ""
	}
	for _, e := range m.draft.Routes {
		host := e.Value.Hosts.First()
		if !e.Off && strings.Contains(host, ".") && !strings.HasPrefix(host, "*") &&
			!strings.HasSuffix(host, ".invalid") && !strings.HasSuffix(host, ".localhost") {
			draft.Add(&a.Domains, host)
		}
	}
	m.root.Get("certificatesResolvers").Done()
	if len(a.Domains) == 0 {
		return nil
	}
	return a
}

func (m *migration) certificates() (list []conf.Certificate) {
	tls := m.root.Get("tls")
	all := tls.Get("certificates").List()
	for _, store := range tls.Get("stores").Members() {
		all = append(all, store.Get("defaultCertificate"))
	}
	for _, c := range all {
		if cert, key := c.Get("certFile").Text(), c.Get("keyFile").Text(); cert != "" && key != "" {
			list = append(list, conf.Certificate{Cert: cert, Key: key})
		}
		c.Get("stores").Done()
	}
	return list
}

// certificate carries over that a router asks clients for certificates. The listener makes a credential of them, which
// its routes require.
func (m *migration) certificate(r draft.Value, points []*point, e *draft.Route) {
	named := r.Get("tls").Get("options")
	for _, p := range points {
		if !named.Exists() {
			named = p.options
		}
	}
	name, _, _ := strings.Cut(cmp.Or(named.Text(), "default"), "@")
	options := m.root.Get("tls").Get("options").Get(name)
	if !options.Exists() && name != "default" {
		draft.Close(e, named.Source(), "these options are not here"+elsewhere+", and may ask for certificates")
	}
	auth := options.Get("clientAuth")
	kind := auth.Get("clientAuthType").Text()
	if !strings.HasPrefix(kind, "Require") {
		return
	}
	e.Value.Auth = "required"
	if ca := auth.Get("caFiles").Texts(); len(ca) > 0 && kind == "RequireAndVerifyClientCert" &&
		(m.client == nil || m.client.CA == ca[0]) {
		m.client = &conf.ClientTLS{CA: ca[0], Mode: "optional", Subject: "common_name"}
		return
	}
	draft.Close(e, auth.Source(), "sluice checks certificates of clients by one file with authorities")
}
