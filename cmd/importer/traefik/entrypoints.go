package traefik

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// entryPoint is an entry point: an address on which Traefik listens.
type entryPoint struct {
	name        string
	address     string
	webPort     string // 80 or 443, if it has that port or Compose publishes it as that
	publishedOn string // see privatePorts; "": the port is public, or in no Compose file
	unpublished bool   // see markUnpublished
	trustedIPs  []string
	tls         bool
	plainOnly   bool        // the static configuration says that it gives routers no TLS
	redirects   bool        // to HTTPS, for all routers
	isDefault   bool        // routers that name no entry point have this one
	used        bool        // a router is served on it
	named       bool        // such a router names it
	lackedBy    draft.Value // an open router that must not be served on it

	middlewares, options draft.Value // for all of its routers
}

// usual are the addresses of entry points with the names of Traefik's guides. Their addresses are in the static
// configuration, which may be another file.
var usual = map[string]string{"web": ":80", "http": ":80", "websecure": ":443", "https": ":443", "web-secure": ":443"}

// entryPoints finds the entry points that routers use.
func (m *migration) entryPoints(routers []draft.Value) {
	m.points = map[string]*entryPoint{}
	static := m.root.Get("entryPoints")
	add := func(name string) {
		name = strings.ToLower(name)
		if m.points[name] == nil {
			p := m.entryPoint(name, static.Get(name))
			p.publishedOn = m.root.Get(privatePorts).Get(p.port()).Text()
			m.points[name] = p
		}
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
	m.markUnpublished(routers)
	m.main = m.mainPoints(routers)
}

// markUnpublished marks the entry points whose ports Compose does not publish, so that only other containers reach them.
// If none that is meant for routers is published, clients come by another way, such as a tunnel, and the ports say nothing.
func (m *migration) markUnpublished(routers []draft.Value) {
	public := m.root.Get(publicPorts)
	public.Done()
	isPublished := func(p *entryPoint) bool { return p.publishedOn != "" || public.Get(p.port()).Exists() }
	asWeb := m.root.Get(webPorts)
	asWeb.Done()
	isIncidental := m.incidental(routers)
	bringsClients := func(p *entryPoint) bool {
		publicSite := public.Get(p.port()).Exists() && asWeb.Get(p.port()).Exists()
		return publicSite || (isPublished(p) && !isIncidental(p))
	}
	if !slices.ContainsFunc(m.pointsOfAll(routers), bringsClients) {
		return
	}
	for _, p := range m.points {
		p.unpublished = !p.unknown() && !isPublished(p)
	}
}

// incidental returns a test for entry points that nobody has chosen for a router. These are mostly for metrics or TCP.
func (m *migration) incidental(routers []draft.Value) func(*entryPoint) bool {
	named := m.pointsOfAll(slices.DeleteFunc(slices.Clone(routers), namesNoPoint))
	return func(p *entryPoint) bool { return !p.forWeb() && !p.isDefault && !slices.Contains(named, p) }
}

// pointsOfAll returns the entry points of the routers that lead to a service.
func (m *migration) pointsOfAll(routers []draft.Value) (points []*entryPoint) {
	for _, r := range routers {
		if isBuiltIn(r) {
			continue
		}
		for _, p := range m.pointsOf(r) {
			draft.Add(&points, p)
		}
	}
	return points
}

// firstPoints returns the entry points of the first router that leads to a service. Incidental ones count only if it has
// none for the web that may be public.
func (m *migration) firstPoints(routers []draft.Value) []*entryPoint {
	first := slices.IndexFunc(routers, func(r draft.Value) bool { return !isBuiltIn(r) })
	points := m.pointsOf(routers[max(first, 0)])
	if !slices.ContainsFunc(points, func(p *entryPoint) bool { return p.forWeb() && !p.isInternal() }) {
		return points
	}
	return slices.DeleteFunc(points, m.incidental(routers))
}

func namesNoPoint(r draft.Value) bool { return len(r.Get("entryPoints").Texts()) == 0 }

// mainPoints returns the entry points whose routers are carried over: those with a port of the web, unless only other
// ports are published. Without any, they are those of the first router, if their names or addresses say that it is the
// public one. Otherwise all routers are carried over, and those in doubt are closed.
func (m *migration) mainPoints(routers []draft.Value) []*entryPoint {
	sites := m.pointsWhere((*entryPoint).site)
	if len(sites) > 0 && allAre(sites, func(p *entryPoint) bool { return p.unpublished }) {
		return m.pointsOfAll(routers)
	}
	if len(sites) > 0 {
		return sites
	}
	first := m.firstPoints(routers)
	others := slices.DeleteFunc(m.pointsOfAll(routers), func(p *entryPoint) bool { return slices.Contains(first, p) })
	if allAre(first, (*entryPoint).forWeb) {
		return first
	}
	if allAre(first, (*entryPoint).isPublic) && allAre(others, (*entryPoint).isInternal) {
		return first
	}
	return append(first, others...)
}

func allAre[T any](list []T, meets func(T) bool) bool {
	return !slices.ContainsFunc(list, func(item T) bool { return !meets(item) })
}

// webPortOf returns 80 or 443 if an address counts as that port, and otherwise "". It counts as the port that Compose
// publishes it as. It also keeps its own port, unless Compose publishes it elsewhere and another one in its place.
func (m *migration) webPortOf(address string) string {
	port := address[strings.LastIndexByte(address, ':')+1:]
	mapped := m.root.Get(webPorts)
	outer := mapped.Get(port).Text()
	if !isWebPort(port) {
		return outer
	}
	elsewhere := outer == "" && m.root.Get(publicPorts).Get(port).Exists()
	taken := slices.ContainsFunc(mapped.Members(), func(v draft.Value) bool { return v.Text() == port })
	if elsewhere && taken {
		return ""
	}
	return port
}

func isWebPort(port string) bool { return port == "80" || port == "443" }

// entryPoint returns the entry point with these static settings, which may be absent.
func (m *migration) entryPoint(name string, v draft.Value) *entryPoint {
	address := strings.TrimSuffix(v.Get("address").Text(), "/tcp")
	address = cmp.Or(address, usual[name])
	http := v.Get("http")
	redirect := http.Get("redirections").Get("entryPoint")
	to := redirect.Get("to").Text()
	target := cmp.Or(m.root.Get("entryPoints").Get(to).Get("address").Text(), usual[to], to)
	scheme := cmp.Or(redirect.Get("scheme").Text(), "https")
	if scheme != "https" || m.webPortOf(strings.TrimSuffix(target, "/tcp")) != "443" {
		m.draft.Remark(redirect.Get("to", "scheme").Lost("sluice redirects to its own HTTPS port")...)
	}
	m.draft.Remark(redirect.Get("priority").Lost("the listener redirects all requests")...)
	redirect.Get("permanent").Done() // redirects to HTTPS are always 308
	tls := http.Get("tls")
	m.resolver = cmp.Or(m.resolver, tls.Get("certResolver").Text())
	webPort := m.webPortOf(address)
	return &entryPoint{
		name:        name,
		address:     address,
		webPort:     webPort,
		trustedIPs:  v.Get("forwardedHeaders").Get("trustedIPs").Texts(),
		tls:         enabled(tls) || webPort == "443",
		plainOnly:   v.Exists() && !enabled(tls),
		redirects:   redirect.Exists(),
		isDefault:   v.Get("asDefault").Bool(false),
		middlewares: http.Get("middlewares"),
		options:     tls.Get("options"),
	}
}

// enabled reports whether a section is there. A label can turn it off with false.
func enabled(section draft.Value) bool { return section.Exists() && section.Text() != "false" }

// trusts reports whether an entry point names the proxies in front of it.
func (p *entryPoint) trusts() bool { return len(p.trustedIPs) > 0 }

// site reports whether the entry point is for browsers and API clients in general.
func (p *entryPoint) site() bool { return p.webPort != "" }

// pointsWhere returns the entry points that meet a condition, by name.
func (m *migration) pointsWhere(meets func(*entryPoint) bool) (points []*entryPoint) {
	for _, name := range slices.Sorted(maps.Keys(m.points)) {
		if p := m.points[name]; meets(p) {
			points = append(points, p)
		}
	}
	return points
}

// pointsOf returns the entry points that a router names, or else the default ones, or else all but Traefik's own.
func (m *migration) pointsOf(r draft.Value) (points []*entryPoint) {
	for _, name := range r.Get("entryPoints").Texts() {
		points = append(points, m.points[strings.ToLower(name)])
	}
	if len(points) == 0 {
		points = m.pointsWhere(func(p *entryPoint) bool { return p.isDefault })
	}
	if len(points) == 0 {
		points = m.pointsWhere(func(p *entryPoint) bool {
			return p.name != "traefik" && !strings.HasSuffix(p.address, "/udp")
		})
	}
	return points
}

// isMain reports whether a router has one of the entry points whose routers are carried over.
func (m *migration) isMain(r draft.Value) bool {
	return slices.ContainsFunc(m.pointsOf(r), func(p *entryPoint) bool { return slices.Contains(m.main, p) })
}

// reach returns the entry points on which a router is served with TLS and without. The routes of sluice are served on
// every listener, so a router that is only on another port than those of the web is a comment.
func (m *migration) reach(r draft.Value, e *draft.Route) (secure, plain []*entryPoint) {
	points := m.pointsOf(r)
	if !m.isMain(r) {
		e.Off = true
		e.Note(r.Get("entryPoints").Source(),
			"sluice serves its routes on every listener; put this one into a configuration of its own if "+
				"others must not reach it")
	}
	tls := enabled(r.Get("tls"))
	for _, p := range points {
		if !e.Off {
			p.used = true
			p.named = p.named || !namesNoPoint(r)
			// The static configuration, which says whether an entry point has TLS, may be missing.
			looksSecure := !p.redirects && strings.Contains(p.name, "secure")
			if tls && (len(points) == 1 || looksSecure) {
				p.tls = true
			}
		}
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
	published := m.root.Get(privatePorts)
	published.Done()
	for _, p := range m.pointsWhere(func(p *entryPoint) bool { return p.used || p.redirects }) {
		e := &draft.Element[conf.Listener]{Value: conf.Listener{Address: cmp.Or(p.address, ":8080")}}
		e.Off = p.unknown() || p.lackedBy.Exists()
		e.Vague = e.Off
		switch {
		case p.lackedBy.Exists():
			why := "the router " + p.lackedBy.Key() + " is not on the entry point " + p.name + ", but sluice serves " +
				"its routes on every listener; add this one only if its clients may reach all routes"
			// One that nobody has chosen for a router is mostly for metrics or TCP.
			e.Remark(draft.Remark{Why: why, Protects: p.named || p.isDefault || p.forWeb()})
		case p.unknown():
			e.Remark(draft.Remark{Why: "write the address of the entry point " + p.name + elsewhere})
		case !m.root.Get("entryPoints").Get(p.name).Get("address").Exists():
			e.Heading = "the files have no address for " + p.name + ", so it is taken to be public"
		}
		if host := published.Get(p.port()); host.Exists() && !e.Off && !p.onlyRedirects() {
			e.Warn(host.Source(), "Compose published this port only on "+host.Text()+
				"; publish it in the same way, or write that address here")
		}
		switch {
		case p.tls:
			e.Value.TLS = &conf.TLS{Certificates: certificates, Client: m.client, ACME: m.acme()}
		case p.redirects:
			e.Value.Redirect = "https"
		}
		for _, text := range p.trustedIPs {
			if prefix, err := conf.ParsePrefix(text); err == nil {
				e.Value.TrustedProxies = append(e.Value.TrustedProxies, prefix)
			}
		}
		if len(e.Value.TrustedProxies) > 0 {
			// Traefik chooses a router by Host, whatever X-Forwarded-Host says.
			e.Value.TrustedHeaders = []string{"X-Forwarded-For", "X-Forwarded-Proto"}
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
		if host := e.Value.Hosts.First(); !e.Off && !m.onlyUpgrades(e) && isPublicName(host) {
			draft.Add(&a.Domains, host)
		}
	}
	if len(a.Domains) == 0 {
		return nil
	}
	return a
}

// onlyUpgrades reports whether a route does nothing but redirect to HTTPS. Its host may be internal, and a CA would
// publish the name.
func (m *migration) onlyUpgrades(e *draft.Route) bool { return m.upgrading[e.From] && e.Absent }

// isPublicName reports whether a host is one name for which a public CA may issue a certificate.
func isPublicName(host string) bool {
	if strings.HasSuffix(host, ".invalid") || strings.HasSuffix(host, ".localhost") {
		return false
	}
	return strings.Contains(host, ".") && !strings.HasPrefix(host, "*")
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
	}
	return list
}

// certificate carries over that a router asks clients for certificates. The listener makes a credential of them, which
// its routes require.
func (m *migration) certificate(r draft.Value, points []*entryPoint, e *draft.Route) {
	named := r.Get("tls").Get("options")
	for _, p := range points {
		named = cmp.Or(named, p.options)
	}
	name := cmp.Or(named.Text(), "default")
	if strings.HasSuffix(name, "/default") { // it holds in all namespaces
		name = "default"
	}
	options, ambiguous := lookup(m.root.Get("tls").Get("options"), name)
	if ambiguous || (!options.Exists() && !strings.HasPrefix(name+"@", "default@")) {
		draft.Close(e, named.Source(),
			"the TLS options are ambiguous or not here"+elsewhere+", and may ask for certificates")
	}
	auth := options.Get("clientAuth")
	kind := auth.Get("clientAuthType").Text()
	if !strings.HasPrefix(kind, "Require") {
		return
	}
	e.Value.Auth = "required"
	ca := m.firstCA(auth.Get("caFiles"))
	verifies := kind == "RequireAndVerifyClientCert" && ca != ""
	if verifies && (m.client == nil || m.client.CA == ca) {
		m.client = &conf.ClientTLS{CA: ca, Mode: "optional", Subject: "common_name"}
		return
	}
	draft.Close(e, auth.Source(), "sluice checks certificates of clients by one CA file")
}
