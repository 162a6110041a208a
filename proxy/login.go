package proxy

import (
	"context"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"sluice/auth"
	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/problem"
	"sluice/login"
	"sluice/login/session"
	"sluice/proxy/router"
	"sluice/waf/bans"
	"sluice/wire/h1"
)

// loginApp is an application whose users log in at the gateway.
type loginApp struct {
	*login.App
	hosts *router.Router // has a route for every path of each host of the application
}

// visit is the part of a request that belongs to an application's log-in.
type visit struct {
	app      *loginApp
	endpoint string           // "": the request is for a route
	session  *session.Session // nil: none
	grant    *login.Grant
	request  login.Request
}

// compileLogins compiles the applications, and gives the routes theirs.
func (c *compiler) compileLogins(o auth.Options) {
	for _, name := range slices.Sorted(maps.Keys(c.doc.Auth.Logins)) {
		compiled, err := c.g.deps.Logins.Compile(name, c.doc.Auth, c.g.deps.Keys, o)
		if c.fault("auth.logins."+name, err); err != nil {
			continue
		}
		app, hosts := &loginApp{App: compiled}, map[string]bool{}
		for i, rt := range c.out.routes {
			if r := &c.doc.Routes[i]; rt.auth != authNone && c.doc.Auth.LoginOf(r) == name {
				rt.login, hosts[r.Hosts.First()] = app, true
				for _, b := range rt.backends {
					b.route.login = app
				}
				for _, host := range r.Hosts {
					hosts[host] = true
				}
			}
		}
		var everywhere []conf.Route
		for host := range hosts {
			everywhere = append(everywhere, conf.Route{Hosts: conf.OneHost(host), Path: "/*"})
		}
		app.hosts = router.Compile(everywhere)
		if hosts[""] { // after those that name their hosts
			c.out.logins = append(c.out.logins, app)
		} else {
			c.out.logins = slices.Insert(c.out.logins, 0, app)
		}
	}
}

// keySets returns the key sets that verify tokens.
func (s *snapshot) keySets() []string {
	urls := s.verifier.KeySets()
	for _, app := range s.logins {
		urls = append(urls, app.KeySets()...)
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

func (req *request) beginVisit(app *loginApp) *visit {
	req.visit = &req.visitStorage
	*req.visit = visit{app: app, request: login.Request{
		Request: req.r, Scheme: req.origin.scheme, Host: req.origin.host, Client: req.origin.client,
	}}
	if domains := req.handler.gateway.deps.Domains; !domains.Empty() {
		if d, ok := domains.Find(req.origin.host); ok {
			req.visit.request.Tenant = d.Visitor.Tenant
		}
	}
	return req.visit
}

// matchLogin reports whether the request is for an endpoint of an application's log-in.
func (req *request) matchLogin() bool {
	for _, app := range req.snapshot.logins {
		endpoint := app.Endpoint(req.path)
		// Not with req.match, which may be in the scope of a Gateway's listener.
		if endpoint != "" && app.hosts.Match(req.origin.host, "/", http.MethodGet, nil, new(router.Match)) == router.Found {
			req.beginVisit(app).endpoint, req.record.Route = endpoint, strings.Clone(req.path)
			return true
		}
	}
	return false
}

// answerLogin answers the endpoints of log-ins.
func (g *Gateway) answerLogin(req *request) *refusal {
	v := req.visit
	if v == nil {
		return nil
	}
	defer req.setQuery("") // the code reaches no log
	if refused := g.applyBan(req, req.banCheck.pendingBan); refused != nil {
		return refused
	}
	v.request.Page, v.request.Foreign = prefersHTML(req.field("Accept")), req.isFromOtherSite()
	var barred *refusal
	reply := v.app.Serve(&v.request, v.endpoint, func(id *auth.Identity) bool {
		req.record.Subject, req.record.Tenant = id.Subject, id.Tenant
		basis := reviewBasis{snapshot: req.snapshot, bans: req.banCheck.bans}
		barred = basis.barred(id.Tenant, id.Subject, req.origin.client, req.start)
		return barred == nil
	})
	if reply == nil {
		return barred
	}
	return req.sendReply(reply)
}

// isFromOtherSite reports whether a page has sent the request that may not act for the visitor. A form of the host's
// own page has the origin null under Referrer-Policy: no-referrer.
func (req *request) isFromOtherSite() bool {
	return single(req.field("Sec-Fetch-Site")) != "same-origin" && req.isForeignPage(req.cors)
}

// resumeSession identifies a request without a credential by its session, if a candidate route accepts one.
func (req *request) resumeSession() (*auth.Identity, error) {
	for _, i := range req.match.Candidates() {
		app := req.snapshot.routes[i].login
		if app == nil {
			continue
		}
		v := req.beginVisit(app)
		var err error
		if v.session, v.grant, err = app.Identify(&v.request, req.start); err != nil {
			return nil, &auth.Error{
				Code: auth.CodeUnavailable, Reason: "not_renewed", Cause: err,
				Description: "The log-in service cannot renew your session at the moment",
			}
		}
		if v.session != nil {
			return v.grant.Identity, nil
		}
	}
	return nil, nil
}

// useSession lets the session count for the selected route, and gives the service its token. Other sites may read, as a
// link does. The browser keeps the answer from their scripts, except on a WebSocket.
func (req *request) useSession() error {
	v := req.visit
	if v == nil || v.session == nil {
		return nil
	}
	other := req.otherRoute
	if req.route.login != v.app || other != nil && other.auth != authNone && other.login != v.app {
		return errTokenLocation
	}
	reads := req.r.Method == http.MethodGet || req.r.Method == http.MethodHead || req.r.Method == http.MethodOptions
	if (!reads || req.field("Upgrade") != nil) && req.isFromOtherSite() {
		return errForeignPage
	}
	if v.grant.Authorization != nil {
		req.setClientField("Authorization", v.grant.Authorization[:1:1])
	}
	return nil
}

// hasSession reports whether the request has a session that counts for its route.
func (req *request) hasSession() bool {
	return req.visit != nil && req.visit.session != nil && req.route != nil && req.route.login == req.visit.app
}

// nextStep returns the link on the page of a refusal. A person who is logged in with the wrong account needs a way out.
func (req *request) nextStep(ref *refusal) link {
	if (ref.code == codeForbidden || ref.code == codeTenantMismatch) && req.hasSession() {
		return link{req.visit.app.LogoutPath(), "Log out"}
	}
	return ref.link
}

// demandLogin answers a request without a credential for a route that accepts sessions.
func (req *request) demandLogin() *refusal {
	v := req.beginVisit(req.route.login)
	v.request.Page = prefersHTML(req.field("Accept"))
	v.request.Request = req.withOwnCookies()
	return req.sendReply(v.app.Demand(&v.request, req.publicTarget(req.path)))
}

// stripOwnCookies removes the gateway's cookies, on every route.
func (req *request) stripOwnCookies() {
	lines := req.field("Cookie")
	if slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, "sluice-") }) {
		req.clientCookies = lines
		req.dropCookies(func(name, _ string) bool { return login.IsOwnCookie(name) })
	}
}

// withOwnCookies returns the request as it was before stripOwnCookies.
func (req *request) withOwnCookies() *http.Request {
	r := req.r.WithContext(req.r.Context())
	r.Header = maps.Clone(r.Header)
	r.Header["Cookie"] = req.clientCookies
	return r
}

// sendReply sends a reply, or returns it as a refusal.
func (req *request) sendReply(reply *login.Reply) *refusal {
	h := req.w.Header()
	h["Cache-Control"] = []string{"no-store"}
	for _, c := range reply.Cookies {
		h.Add("Set-Cookie", c.String())
	}
	ref := &refusal{detail: reply.Detail, cause: reply.Cause, link: link{reply.URL, reply.LinkText}}
	switch reply.Kind {
	case login.Redirect:
		h["Location"] = []string{reply.URL}
		req.setResponseHeaders(h)
		status := http.StatusFound
		if req.r.Method == http.MethodPost {
			status = http.StatusSeeOther
		}
		req.respond(status, "login")
		return answered
	case login.Data:
		req.answerText(http.StatusOK, "application/json", append(must.JSON(reply.JSON), '\n'))
		return answered
	case login.Notice:
		h["Content-Security-Policy"] = builtinPage.policy
		req.setResponseHeaders(h)
		req.record.Status, req.record.Origin, req.wroteHead = http.StatusOK, "login", true
		p := problem.Problem{Status: http.StatusOK, Title: reply.Title, Detail: reply.Detail}
		req.bytesOut += int64(builtinPage.write(req.w, &p, 0, ref.link, req.r.Method == http.MethodHead))
		return answered
	case login.Required:
		ref.code, ref.challenge = codeUnauthenticated, auth.Challenge(nil)
	case login.Failed:
		ref.code = codeLoginFailed
	case login.Unavailable:
		ref.code, ref.retry = codeAuthUnavailable, 5*time.Second
	case login.CrossSite:
		return refuseAuth(errForeignPage)
	case login.Malformed:
		ref.code = codeBadRequest
	case login.WrongMethod:
		h["Allow"] = []string{reply.Detail}
		return refusedMethod
	}
	return ref
}

// keepPrivate keeps shared caches from storing a service's answer to a session. They do not store answers to requests
// with Authorization unless the service allows it (RFC 9111 §3.5), but have seen only a cookie.
func (req *request) keepPrivate(h http.Header) {
	if !req.hasSession() {
		return
	}
	given := h["Cache-Control"]
	for _, line := range given {
		for directive := range h1.Tokens(line) {
			name, _, _ := strings.Cut(strings.ToLower(directive), "=")
			if name == "public" || name == "s-maxage" || name == "private" || name == "no-store" {
				return
			}
		}
	}
	h["Cache-Control"] = []string{strings.Join(append(slices.Clip(given), "private"), ", ")}
}

// barred returns the refusal for a person who may have no session: one who is blocked everywhere, or whose tenant is.
func (b *reviewBasis) barred(tenant, subject string, from netip.Addr, now time.Time) *refusal {
	if r, _ := b.snapshot.overrides.tenants.Get(tenant); r != nil && r.suspended != nil {
		return r.suspended
	}
	id := bans.Identity{Tenant: tenant, Subject: subject}
	ban := b.bans.AfterAuth(&id, now)
	if ban == nil || ban.Action != bans.Block || b.bans.AllowsIdentity(&id, now) ||
		b.snapshot.isAllowlisted(&b.bans, from, now) {
		return nil
	}
	return &refusal{code: codeBlocked, cause: banned{ban}}
}

// EndBarredSessions ends the sessions of banned people and suspended tenants, if anything was decided since its last
// call. One goroutine calls it.
func (g *Gateway) EndBarredSessions(ctx context.Context) {
	snap := g.live()
	if len(snap.logins) == 0 {
		return
	}
	is := reviewBasis{snapshot: snap, bans: bans.NewView(g.deps.Bans, snap.bans)}
	if is == g.sessionsReviewed {
		return
	}
	g.sessionsReviewed = is
	store, now := g.deps.Logins.Store, time.Now()
	store.End(ctx, store.List(func(r *session.Record) bool {
		from, _ := netip.ParseAddr(r.Address)
		return r.OfUser() && is.barred(r.Tenant, r.Subject, from, now) != nil
	}))
}
