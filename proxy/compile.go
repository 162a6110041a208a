package proxy

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"

	"sluice/conf"
	"sluice/internal/problem"
	"sluice/proxy/authz"
	"sluice/proxy/ban"
	"sluice/proxy/caller"
	"sluice/proxy/cors"
	"sluice/proxy/decide"
	"sluice/proxy/forward"
	"sluice/proxy/inbound"
	"sluice/proxy/quota"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/rewrite"
	"sluice/proxy/router"
	"sluice/proxy/sentfile"
	"sluice/proxy/split"
	"sluice/proxy/transform"
	"sluice/proxy/validate"
	"sluice/proxy/weblogin"
	"sluice/tenant/auth"
	"sluice/tenant/plan"
)

// compiler turns a document into a snapshot and collects the problems.
type compiler struct {
	g        *Gateway
	doc      *conf.Document
	out      *snapshot
	problems conf.Problems

	transform transform.Compiler
	rewrite   *rewrite.Compiler
	deciders  decide.Compiler
	limited   plan.Namesakes

	logins     map[string]*weblogin.App // by name
	faulty     map[string]bool          // namespaces with a rule that does not compile
	discovered *conf.Service            // the settings of the last discovered service, which most others have, too
}

// Revision is a compiled configuration that has not been applied yet.
type Revision struct{ snapshot *snapshot }

// Document returns the document that the revision was compiled from.
func (r *Revision) Document() *conf.Document { return r.snapshot.doc }

// Compile compiles doc. It starts nothing, connects to nothing and leaves no trace if the revision is
// discarded. Without a revision, the problems list every fault with its place in the document; with one, they are
// warnings.
func (g *Gateway) Compile(doc *conf.Document) (r *Revision, problems conf.Problems) {
	failure := doc.Step("compile", func() { r, problems = g.compile(doc) })
	return r, append(problems, failure...)
}

// Discard releases the rule sets of a revision that will not be applied.
func (g *Gateway) Discard(r *Revision) { r.snapshot.firewall.CloseUnused(&g.live().firewall) }

func (g *Gateway) compile(doc *conf.Document) (*Revision, conf.Problems) {
	c := g.newCompiler(doc)
	c.listeners()
	c.services(doc.Services, nil)
	c.authorizers()
	for i := range doc.Routes {
		c.addRoute(c.routeOrClosed(i, &doc.Routes[i]))
	}
	c.out.router = router.New(c.applications()).With(doc.Routes, nil)
	c.auth()
	c.errorPages()
	c.out.errorForm = problem.NewForm(string(c.doc.ErrorBody))
	others, _ := c.problems.SplitAbsent() // a check without certificates still checks the firewall
	if others.Err() == nil {
		rules, problems := g.firewall.Compile(doc, &g.live().firewall) // Apply adds the operators' policies
		c.out.firewall = rules
		c.add(problems)
	}
	c.problems.Sort()
	if c.problems.Err() != nil {
		g.Discard(&Revision{c.out})
		return nil, c.problems
	}
	c.indexRules()
	return &Revision{c.out}, c.problems
}

// newCompiler returns a compiler that has compiled the settings on which services and routes build.
func (g *Gateway) newCompiler(doc *conf.Document) *compiler {
	out := &snapshot{
		doc: doc, callers: caller.NewRules(&doc.Auth, g.deps.Domains, g.deps.Metrics),
		cors: cors.Compile(doc.CORS), headers: response.CompileHeaders(doc.Headers),
		files: map[string]*sentfile.File[[]byte]{},
	}
	c := &compiler{
		g: g, doc: doc, out: out, limited: plan.NamesakesIn(doc.Routes),
		logins: map[string]*weblogin.App{}, faulty: map[string]bool{},
	}
	c.transform.Problem = c.fault
	tenantHeader := http.CanonicalHeaderKey(doc.Auth.TenantHeader.Name)
	c.rewrite = rewrite.NewCompiler(&c.transform, tenantHeader, out.callers.KeyHeader())
	c.deciders = decide.Compiler{Transform: &c.transform, OwnFields: c.rewrite.OwnFields()}

	var revision uint64
	if number := g.deps.LimitsRevision; number != nil {
		revision = number(doc)
	}
	var problems conf.Problems
	out.limits, problems = quota.Compile(doc, &g.quotas, revision)
	c.add(problems)
	out.bans, problems = ban.Compile(doc, &g.bans)
	c.add(problems)
	return c
}

func (c *compiler) add(problems conf.Problems) { c.problems = append(c.problems, problems...) }

func (c *compiler) fault(path string, err error) {
	if err != nil {
		c.problems = append(c.problems, c.doc.Fault(path, err))
	}
}

func (c *compiler) listeners() {
	c.out.listeners = make(map[string]*listenerSettings, len(c.doc.Listeners))
	// While a removed listener closes its connections, they may still send requests. Its last settings apply to these.
	maps.Copy(c.out.listeners, c.g.live().listeners)
	secure := tlsPort(c.doc.Listeners)
	for _, l := range c.doc.Listeners {
		_, port, _ := net.SplitHostPort(l.Address)
		settings := &listenerSettings{
			port: port, tlsPort: secure,
			redirect:     l.Redirect == "https",
			servesHTTPS:  believesScheme(&l, c.doc.Listeners),
			proxies:      inbound.CompileTrust(&l),
			encodedSlash: l.EncodedSlash,
			gateway:      compileGatewayPort(l.Gateway),
			metrics:      c.g.deps.Metrics.Listener(l.Address),
		}
		if l.TLS != nil && l.TLS.Client != nil {
			settings.asksCertificate = true
			settings.certificate = auth.CertificateFields{Tenant: l.TLS.Client.Tenant, Subject: l.TLS.Client.Subject}
		}
		settings.mismatches = mismatchDetector(settings, c.out.listeners[l.Address])
		c.out.listeners[l.Address] = settings
	}
}

// mismatchDetector returns the detector for new settings of a listener: the old one, unless they may end its mismatch.
func mismatchDetector(next, old *listenerSettings) *inbound.MismatchDetector {
	if old != nil && old.redirect == next.redirect && old.proxies.Equal(&next.proxies) {
		return old.mismatches
	}
	return new(inbound.MismatchDetector)
}

func (c *compiler) auth() {
	claims := slices.Compact(slices.Sorted(slices.Values(c.transform.Claims)))
	options := auth.Options{Previous: c.g.live().callers.Verifier, Claims: claims, AllClaims: c.deciders.ReadsClaims}
	c.compileLogins(options)
	v, err := auth.Compile(c.doc.Auth, c.g.deps.Keys, options)
	c.fault("auth", err)
	c.out.callers.Verifier = v
	if err == nil {
		c.fault("auth", c.out.callers.CompileAudiences(c.doc, c.g.deps.Keys, options, &c.g.live().callers))
	}
}

// errorPages reads the pages that replace the built-in one.
func (c *compiler) errorPages() {
	c.out.errorPages = make(reject.Pages, len(c.doc.ErrorPage))
	for status, path := range c.doc.ErrorPage {
		page, err := reject.OpenPage(path, c.g.deps.Log)
		c.fault("error_pages."+status, err)
		c.out.errorPages[status] = page
	}
}

func (c *compiler) authorizers() {
	for name, settings := range c.doc.Authorizers {
		o := authz.Options{Name: name, Metrics: c.g.deps.Metrics.Authorizer(name), Log: c.g.deps.Log}
		var affinity func(*rewrite.Request) uint64
		if s := c.serviceNamed("authorizers."+name+".service", settings.Service); s != nil {
			o.Service, affinity = s.ForAuthorizer(), s.Hash
		}
		o.NamesCallers = c.doc.NamesCallers(name)
		o.TenantHeader, o.SuperAdminPermission = c.doc.Auth.TenantHeader.Name, c.doc.Auth.SuperAdminPermission
		c.deciders.AddAuthorizer(settings, o, affinity, c.g.live().authorizers[name])
	}
	c.deciders.Reserve(c.doc)
	c.out.authorizers = c.deciders.Authorizers
}

func (c *compiler) addRoute(rt *route) {
	c.out.routes = append(c.out.routes, rt)
	c.out.callers.Routes = append(c.out.callers.Routes, rt.access)
}

func (c *compiler) route(i int, r *conf.Route) *route {
	path := fmt.Sprintf("routes[%d]", i)
	out := &route{
		index: i, name: r.Name, path: r.Path, httpsOnly: r.HTTPSOnly, selfService: r.SelfService, maxBody: -1,
		queues:      r.Queues(),
		direct:      c.directResponse(path, r),
		accept:      validate.CompileAccept(cmp.Or(r.Accept, c.doc.Accept)),
		compression: response.CompileCompression(cmp.Or(r.Compress, c.doc.Compress)),
	}
	if r.MaxBody > 0 {
		out.maxBody = int64(r.MaxBody)
	}
	policy := c.out.cors
	if r.CORS != nil {
		policy = cors.Compile(r.CORS)
	}
	out.access = c.out.callers.CompileRoute(c.doc, r, policy)

	var err error
	out.quota, err = c.out.limits.CompileRoute(r, c.limited, c.g.live().quotaRoutes)
	c.fault(path+".limit", err)

	if r.MCP != nil {
		c.addGuard(path, r, out)
	}

	var problems conf.Problems
	out.deciders, problems = c.deciders.Route(c.doc, path, i, r)
	c.add(problems)
	c.transform.Patterns = &c.deciders.RulesOf(r).Patterns
	out.rewrite = c.rewrite.Route(path, i, r, out.deciders.Reserved())

	c.addServices(path, r, out)
	if r.GatewayRule != nil {
		c.addBackends(out, r)
	}
	return out
}

// addServices compiles where the requests of a route go.
func (c *compiler) addServices(path string, r *conf.Route, out *route) {
	find := func(below, name string) *service { return c.serviceNamed(path+"."+below, name) }
	if r.Service != "" {
		out.service = find("service", r.Service)
	}
	out.services = split.Compile(r, out.service, find)
	out.forward = c.g.forwarding.CompileRoute(r, func(below, name string) *forward.Service {
		return cmp.Or(find(below, name), new(service)).Service
	})
	if out.service == nil {
		out.metrics = routeMetrics{{nil, c.g.deps.Metrics.Route(out.name, "")}}
	}
	for _, name := range r.Services() {
		if s := c.out.service(name); s != nil {
			out.metrics = append(out.metrics, serviceOfRoute{s, c.g.deps.Metrics.Route(out.name, name)})
		}
	}
}
