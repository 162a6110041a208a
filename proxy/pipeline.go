package proxy

import (
	"errors"
	"net/http"
	"net/netip"
	"time"

	"sluice/auth"
	"sluice/proxy/router"
	"sluice/telemetry"
)

// stage is one step of the pipeline. It returns nil to let the request pass, or a refusal. A stage that has
// answered the request itself returns answered. Stages do not call each other and write only to the request state.
type stage struct {
	name string // as request traces show it
	run  func(*Gateway, *request) *refusal
}

// answered ends the pipeline for a request that a stage has answered itself.
var answered = new(refusal)

// pipeline lists the stages before a request goes to the upstream. Their order matters for security: moving a line
// changes what an attacker can reach.
var pipeline = [...]stage{
	{"client", (*Gateway).resolveClient},       // finds the client behind trusted proxies
	{"challenge", (*Gateway).answerChallenge},  // before bans, because an authority asks from any address and country
	{"ban", (*Gateway).checkBans},              // early, so that banned clients cost little and learn little
	{"endpoint", (*Gateway).answerHealthCheck}, // health checks, which need no tenant and no limit
	{"redirect", (*Gateway).redirectToHTTPS},   // for listeners that only redirect to HTTPS
	{"route", (*Gateway).matchRoute},           // finds the candidate routes, and so the policies that may apply
	{"cors", (*Gateway).answerPreflight},       // a preflight has no credentials; without a policy the service answers it
	{"shield", (*Gateway).limitAddress},        // before credentials are checked, to limit guessing
	{"auth", (*Gateway).authorize},             // finds tenant, tier and the final route, and refuses banned identities
	{"capture", (*Gateway).beginCapture},       // decides whether the payload is logged; refuses nothing
	{"size", (*Gateway).checkSize},             // before the quota, which a body that is too large must not cost
	{"waf", (*Gateway).inspect},                // the most expensive check, but a refused request must not cost quota
	{"transform", (*Gateway).transform},        // what the service gets in place of what the client sent
	{"validate", (*Gateway).validate},          // against the service's document; after the firewall, which finds attacks
	{"concurrency", (*Gateway).limitUnderWay},  // may wait for the service; before the quotas, which a refusal must not cost
	{"limit", (*Gateway).chargeLimits},         // last, so that a refused request costs nothing
	{"answer", (*Gateway).answerRoute},         // for routes that need no service
	{"rewrite", (*Gateway).prepareRequest},     // builds a new request to the upstream
}

// ServeHTTP takes one request through the pipeline, forwards it, and writes its record.
func (l *listenerHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g := l.gateway
	req := g.begin(l, w, r)
	defer g.end(req)
	defer g.endAsyncInspection(req)
	for i := range pipeline {
		ref := pipeline[i].run(g, req)
		if req.spansWanted {
			req.stageEnds[i], req.stagesDone = time.Since(req.start), i+1
		}
		if ref != nil {
			if ref != answered {
				g.refuse(req, ref)
			}
			return
		}
	}
	if req.route.mirrors != nil {
		defer g.sendCopies(req, g.beginCopies(req))
	}
	g.forward(req)
}

// resolveClient finds the client's address, the trace context and the normalised path.
func (g *Gateway) resolveClient(req *request) *refusal {
	r := req.r
	peer := parsePeer(r.RemoteAddr)
	req.origin = resolveOrigin(r, peer, &req.listener.proxies)
	rec := &req.record
	rec.Client = req.origin.client
	if req.origin.client != peer {
		rec.Peer = peer
	}

	g.beginTrace(req)
	rec.Misfit, req.namedClient = findMisfit(r.Header, &req.origin, &req.listener.proxies)
	if rec.Misfit.Kind == telemetry.UndeclaredProxy {
		g.undeclaredProxies.observe(g.deps.Log, req.handler.address, peer, req.namedClient)
	}
	return req.normalize()
}

// parsePeer returns the address of the other end of a connection.
func parsePeer(remoteAddr string) netip.Addr {
	ap, err := netip.ParseAddrPort(remoteAddr)
	if err != nil {
		return netip.Addr{} // a Unix socket has no address, and so is in no network
	}
	return ap.Addr().Unmap().WithZone("")
}

func single(values []string) string {
	if len(values) == 1 {
		return values[0]
	}
	return ""
}

// answerHealthCheck answers /healthz and /readyz on every listener, for load balancers that cannot reach the admin
// listener. Only the admin listener gives reasons.
func (g *Gateway) answerHealthCheck(req *request) *refusal {
	var ok bool
	switch req.path {
	case "*": // OPTIONS * asks about the server as a whole (RFC 9110 §9.3.7); there is nothing to say
		req.setResponseHeaders(req.w.Header())
		req.respond(http.StatusNoContent, "endpoint")
		return answered
	case "/healthz":
		ok = true
	case "/readyz":
		ok, _ = g.deps.Health.Ready()
	default:
		return nil
	}
	if req.snapshot.router.Match(req.r.Host, req.path, req.r.Method, req.r.Header, &req.match) == router.Found &&
		req.snapshot.routes[req.match.Candidates()[0]].path == req.path {
		return nil // a route names exactly this path, so the service answers it
	}
	req.record.Route = req.path
	g.answerStatus(req, ok)
	return answered
}

func (g *Gateway) matchRoute(req *request) *refusal {
	if isPreflight(req.r) && g.matchPreflight(req) {
		return nil
	}
	switch req.findRoutes(req.origin.host, req.path, req.r.Method, req.r.Header) {
	case router.Found:
		req.cors = req.snapshot.routes[req.match.Candidates()[0]].cors
		return nil
	case router.Ambiguous:
		return refusedAmbiguous
	case router.MethodNotAllowed:
		req.w.Header().Set("Allow", req.match.Allow())
		req.cors = req.corsOfOtherMethods()
		return refusedMethod
	default:
		return refusedNoRoute
	}
}

// identify identifies the caller and selects the final route. The route may depend on the tenant, so the
// credential is verified if any candidate wants one. Only then is the selected route's own requirement checked.
func (g *Gateway) identify(req *request) *refusal {
	if req.preflight {
		return g.passPreflight(req)
	}
	var wrong error
	if g.anyWantsIdentity(req) {
		req.identity, wrong = g.authenticate(req)
	}
	req.setTenant()
	ok := req.selectRoute()
	switch {
	case wrong != nil:
	case !ok:
		return refusedNoRoute
	case req.route.auth != authNone:
		wrong = req.checkTokenLocation()
	}
	req.stripCredentials()
	switch {
	case ok && req.route.auth == authNone: // the route ignores credentials
		req.identity, req.tenant, req.tier, req.override, req.key = nil, "", nil, nil, nil
		req.record.KeyID = ""
	case wrong != nil:
		g.deps.Metrics.AuthFailed(req.credentialKind, auth.Reason(wrong))
		return refuseAuth(wrong)
	case req.route.auth == authRequired && !req.identity.Authenticated(): // a tenant header is not a credential
		return req.refuseAnonymous()
	}
	req.service, req.serviceReason = req.chooseService(req.r.Header, true)
	g.recordIdentity(req)
	if !req.identity.HasAll(req.route.require) {
		if req.identity == nil {
			return refuseAuth(nil)
		}
		return refuseAuth(req.route.insufficient.For(req.identity))
	}
	if req.key != nil && !req.key.AllowsRoute(req.route.name, req.route.path) {
		g.deps.Metrics.AuthFailed(telemetry.AuthKey, auth.ReasonRoute)
		return refuseAuth(errKeyRoute)
	}
	if req.override != nil && req.override.suspended != nil {
		return req.override.suspended
	}
	return req.checkOtherRoute()
}

// selectRoute selects the final route for the tenant. It returns false if no candidate is meant for the tenant.
func (req *request) selectRoute() bool {
	i, ok := req.match.Select(req.tenant, req.tierName())
	if ok {
		req.route = req.snapshot.routes[i]
		req.record.Route = req.route.name // also for a refusal
		req.cors = req.route.cors
	}
	return ok
}

// errKeyRoute refuses a key that is only for other routes.
var errKeyRoute = &auth.Error{Code: auth.CodeInsufficientScope, Description: "The API key may not be used for this route", Reason: auth.ReasonRoute}

func (g *Gateway) anyWantsIdentity(req *request) bool {
	for _, i := range req.match.Candidates() {
		if req.snapshot.routes[i].auth != authNone {
			return true
		}
	}
	return false
}

// authenticate verifies the credential. A request without one is anonymous, which is not an error.
func (g *Gateway) authenticate(req *request) (*auth.Identity, error) {
	var id *auth.Identity
	snap := req.snapshot
	c, err := req.findCredential()
	req.credential = c
	req.credentialKind = telemetry.AuthJWT
	switch {
	case err != nil:
	case c.Key:
		req.credentialKind = telemetry.AuthKey
		if req.key, err = snap.overrides.keys.Verify(snap.keyPrefix, c.Text, req.origin.client, req.start); err == nil {
			id, req.record.KeyID = &req.key.Identity, req.key.ID
		}
	case c.Text != "":
		id, err = snap.verifier.Verify(c.Text, req.start)
	}
	if err == nil && req.listener.certificate != (auth.CertificateFields{}) {
		id, err = req.joinCertificate(id)
	}
	if err != nil {
		return nil, err
	}
	return req.snapshot.verifier.ResolveTenant(id, req.r.Header, req.origin.trusted)
}

// setTenant sets tenant, tier and override by the identity.
func (req *request) setTenant() {
	if id := req.identity; id != nil && id.Tenant != "" {
		req.tenant, req.tier = id.Tenant, req.snapshot.tierOf(id.Tier)
		if req.override, _ = req.snapshot.overrides.tenants.Get(req.tenant); req.override != nil && req.override.tier != nil {
			req.tier = req.override.tier
		}
	}
}

// recordIdentity records the caller, the route and the service.
func (g *Gateway) recordIdentity(req *request) {
	rec := &req.record
	rec.Route, rec.Service = req.route.name, req.service.Name()
	rec.Auth = telemetry.AuthAnonymous
	if id := req.identity; id != nil {
		rec.Auth, rec.Subject = id.Method, id.Subject
		if req.tenant != "" {
			rec.Tenant, rec.TenantSource, rec.Tier = req.tenant, id.TenantSource, req.tier.name
		}
	}
	g.deps.Metrics.Authenticated(rec.Auth)
}

// refuseAuth returns the refusal for a wrong credential, or for a missing one if err is nil.
func refuseAuth(err error) *refusal {
	ref := &refusal{code: codeUnauthenticated, challenge: auth.Challenge(err), cause: err}
	var failed *auth.Error
	if errors.As(err, &failed) {
		ref.detail = failed.Description + "."
		switch failed.Status() {
		case http.StatusBadRequest:
			ref.code = codeBadRequest
		case http.StatusForbidden:
			ref.code = codeForbidden
			if failed.Reason == auth.ReasonTenantMismatch {
				ref.code = codeTenantMismatch
			}
		case http.StatusServiceUnavailable:
			ref.code, ref.retry = codeAuthUnavailable, 5*time.Second
		}
	}
	return ref
}

func (g *Gateway) checkSize(req *request) *refusal {
	if a := req.route.accept; a != nil {
		if ref := a.checkHead(req.r); ref != nil {
			return ref
		}
	}
	if limit := req.route.maxBody; limit >= 0 && req.r.ContentLength > limit {
		return refusedSize
	}
	return nil
}
