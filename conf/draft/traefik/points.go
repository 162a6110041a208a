package traefik

import (
	"cmp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/conf/draft"
)

// point is an entry point: an address on which Traefik listens.
type point struct {
	name      string
	address   string
	source    draft.Value
	tls       bool
	redirects bool // to HTTPS, for all routers
	usual     bool // routers that name no entry point have this one
	some      bool // a router redirects to HTTPS
	answers   bool // a router answers on it
}

// usual are the addresses of entry points with the names of Traefik's guides. Their addresses are in the static
// configuration, which may be another file.
var usual = map[string]string{"web": ":80", "http": ":80", "websecure": ":443", "https": ":443", "web-secure": ":443"}

// entryPoints finds the entry points that routers use. Those of the web are one site; otherwise it is the first.
func (im *importer) entryPoints(routers []draft.Value) {
	im.points = map[string]*point{}
	static := im.root.Get("entryPoints")
	add := func(name string) {
		if im.points[name] != nil {
			return
		}
		v := static.Get(name)
		p := &point{name: name, address: strings.TrimSuffix(v.Get("address").Text(), "/tcp"), source: v}
		if p.address == "" {
			p.address = usual[strings.ToLower(name)]
		}
		p.tls = v.Get("http").Get("tls").Exists()
		p.redirects = v.Get("http").Get("redirections").Get("entryPoint").Exists()
		p.usual = v.Get("asDefault").Bool(false)
		im.resolver = cmp.Or(im.resolver, v.Get("http").Get("tls").Get("certResolver").Text())
		v.Get("http").Done()
		im.points[name] = p
	}
	for _, m := range static.Members() {
		add(m.Key())
	}
	for _, r := range routers {
		for _, name := range r.Get("entryPoints").Texts() {
			add(name)
		}
	}
	if len(im.points) == 0 {
		add("web")
	}
}

// site reports whether the entry point is for browsers and API clients in general.
func (p *point) site() bool {
	return strings.HasSuffix(p.address, ":80") || strings.HasSuffix(p.address, ":443")
}

// reach notes on which entry points a router answers. It reports whether all of them redirect to HTTPS. The routes of
// sluice answer on every listener, so a router that only answers on another port than those of the web is a comment.
func (im *importer) reach(r draft.Value, e *draft.Element[conf.Route]) (redirected bool) {
	names := r.Get("entryPoints").Texts()
	if len(names) == 0 { // on the usual ones, or else on all
		chosen := false
		for _, p := range im.points {
			chosen = chosen || p.usual
		}
		for name, p := range im.points {
			if p.usual || !chosen {
				names = append(names, name)
			}
		}
	}
	web := slices.ContainsFunc(names, func(name string) bool { return im.points[name].site() })
	for _, p := range im.points {
		if p.site() && !web && !e.Off {
			e.Off = true
			e.Remarks = append(e.Remarks, draft.Remark{Source: r.Get("entryPoints").Source(),
				Why: "routes of sluice answer on every listener; put this one into a configuration of its own if others must not reach it"})
		}
	}
	redirected = true
	for _, name := range names {
		p := im.points[name]
		p.tls = p.tls || r.Get("tls").Exists() && (len(names) == 1 || strings.HasSuffix(p.address, ":443"))
		redirected = redirected && p.redirects
	}
	if e.Off || redirected {
		return redirected
	}
	upgrades := im.onlyRedirects(r)
	for _, name := range names {
		p := im.points[name]
		p.some = p.some || upgrades
		p.answers = p.answers || !upgrades
	}
	return false
}

// onlyRedirects reports whether a router has a middleware that redirects to HTTPS.
func (im *importer) onlyRedirects(r draft.Value) bool {
	return slices.ContainsFunc(r.Get("middlewares").Texts(), func(name string) bool {
		name, _, _ = strings.Cut(name, "@")
		m := im.http.Get("middlewares").Get(name)
		return m.Get("redirectScheme").Get("scheme").Text() == "https" || secures(m.Get("redirectRegex"))
	})
}

// listeners makes the listeners for the entry points that are used.
func (im *importer) listeners() {
	var names []string
	for name := range im.points {
		names = append(names, name)
	}
	slices.Sort(names)
	certificates := im.certificates()
	for _, name := range names {
		p := im.points[name]
		if !p.answers && !p.some && !p.redirects {
			continue
		}
		e := &draft.Element[conf.Listener]{Value: conf.Listener{Address: p.address}}
		if p.address == "" {
			e.Off = true
			e.Value.Address = ":8080"
			e.Remarks = append(e.Remarks, draft.Remark{Why: "write the address of the entry point " + name + ", which is in the static configuration"})
		}
		switch {
		case p.tls:
			e.Value.TLS = &conf.TLS{Certificates: certificates, Client: im.client, ACME: im.acme()}
		case p.redirects || p.some && !p.answers:
			e.Value.Redirect = "https"
		}
		for _, text := range p.source.Get("forwardedHeaders").Get("trustedIPs").Texts() {
			if prefix, err := conf.ParsePrefix(text); err == nil {
				e.Value.TrustedProxies = append(e.Value.TrustedProxies, prefix)
			}
		}
		im.draft.Listeners = append(im.draft.Listeners, e)
	}
}

// acme returns how certificates are obtained when a router or an entry point names a resolver for that.
func (im *importer) acme() *conf.ACME {
	if im.resolver == "" {
		return nil
	}
	from := im.root.Get("certificatesResolvers").Get(im.resolver).Get("acme")
	a := &conf.ACME{Email: from.Get("email").Text(), URL: from.Get("caServer").Text()}
	for _, e := range im.draft.Routes {
		host := e.Value.Hosts.First()
		if !e.Off && strings.Contains(host, ".") && !strings.HasPrefix(host, "*") && !strings.HasSuffix(host, ".invalid") && !slices.Contains(a.Domains, host) {
			a.Domains = append(a.Domains, host)
		}
	}
	im.root.Get("certificatesResolvers").Done()
	if len(a.Domains) == 0 {
		return nil
	}
	return a
}

func (im *importer) certificates() (list []conf.Certificate) {
	tls := im.root.Get("tls")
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
func (im *importer) certificate(r draft.Value, e *element) {
	name, _, _ := strings.Cut(r.Get("tls").Get("options").Text(), "@")
	if name == "" {
		name = "default"
	}
	auth := im.root.Get("tls").Get("options").Get(name).Get("clientAuth")
	kind := auth.Get("clientAuthType").Text()
	if !r.Get("tls").Exists() || !strings.HasPrefix(kind, "Require") {
		return
	}
	e.Value.Auth = "required"
	if ca := auth.Get("caFiles").Texts(); len(ca) > 0 && kind == "RequireAndVerifyClientCert" && (im.client == nil || im.client.CA == ca[0]) {
		im.client = &conf.ClientTLS{CA: ca[0], Mode: "optional", Subject: "common_name"}
		return
	}
	e.Remark(draft.Remark{Source: auth.Source(), Why: "sluice checks certificates of clients by one file with authorities; the route requires a token or such a certificate", Protects: true})
}
