package proxy

import (
	"net/http"
	"time"
)

// stage is one step of the pipeline. It returns nil to let the request pass, or a refusal. A stage that has
// answered the request itself returns responded. Stages do not call each other and write only to the request state.
type stage struct {
	name string // as request traces show it
	run  func(*Gateway, *request) *refusal
}

// responded ends the pipeline for a request that a stage has answered itself.
var responded = new(refusal)

// pipeline lists the stages before a request goes to the upstream. Their order matters for security: moving a line
// changes what an attacker can reach.
var pipeline = [...]stage{
	{"client", (*Gateway).resolveClient},      // finds the client behind trusted proxies
	{"challenge", (*Gateway).serveChallenge},  // before bans, because a CA asks from any address and country
	{"ban", (*Gateway).checkBans},             // early, so that banned clients cost little and learn little
	{"endpoint", (*Gateway).serveHealthCheck}, // health checks, which need no tenant and no limit
	{"redirect", (*Gateway).redirectToHTTPS},  // for listeners that only redirect to HTTPS
	{"route", (*Gateway).matchRoute},          // finds the candidate routes, and so the policies that may apply
	{"cors", (*Gateway).servePreflight},       // a preflight has no credentials; without a policy the service answers it
	{"shield", (*Gateway).limitAddress},       // before credentials are checked, to limit guessing
	{"login", (*Gateway).serveLogin},          // the endpoints by which browsers log in and out
	{"auth", (*Gateway).authorize},            // finds tenant, tier and the final route, and refuses banned identities
	{"capture", (*Gateway).beginCapture},      // decides whether the payload is logged; refuses nothing
	{"size", (*Gateway).checkSize},            // before the quota, which a body that is too large must not cost
	{"waf", (*Gateway).inspect},               // the most expensive check, but a refused request must not cost quota
	{"decide", (*Gateway).decide},             // the route's authorizer and rule, about the request as the client sent it
	{"transform", (*Gateway).transform},       // what the service gets in place of what the client sent
	{"validate", (*Gateway).validate},         // against the service's document; after the firewall, which finds attacks
	{"concurrency", (*Gateway).limitInFlight}, // may wait for the service; before the quotas, which a refusal must not cost
	{"limit", (*Gateway).chargeLimits},        // last, so that a refused request costs nothing
	{"answer", (*Gateway).respondDirectly},    // for routes that need no service
	{"rewrite", (*Gateway).prepareRequest},    // builds a new request to the upstream
}

// ServeHTTP takes one request through the pipeline, forwards it, and writes its record.
func (l *listenerHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g := l.gateway
	req := g.begin(l, w, r)
	defer g.end(req)
	defer req.endInspection()
	for i := range pipeline {
		ref := pipeline[i].run(g, req)
		if req.spansWanted {
			req.stageEnds[i], req.stagesDone = time.Since(req.start), i+1
		}
		if ref != nil {
			if ref != responded {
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
