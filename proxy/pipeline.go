package proxy

import (
	"net/http"
	"time"

	"sluice/proxy/reject"
)

// stage is one step of the pipeline. It returns nil to let the request pass, or a rejection. A stage that has sent the
// response itself returns responded. Stages do not call each other and write only to the request.
type stage struct {
	name string // as request traces show it
	run  func(*request) *reject.Rejection
}

// responded ends the pipeline for a request whose response a stage has sent.
var responded = new(reject.Rejection)

// pipeline lists the stages before a request goes to the upstream. Their order matters for security: moving a line
// changes which features an attacker can reach. A stage that charges a limit or calls somebody needs an entry in
// dryPipeline.
var pipeline = [...]stage{
	{"client", (*request).findClient},         // finds the client behind trusted proxies
	{"challenge", (*request).serveChallenge},  // before bans, because a CA asks from any address and country
	{"endpoint", (*request).serveHealthCheck}, // before bans, which would take every node out of its load balancer
	{"ban", (*request).checkBans},             // early, so that banned clients cost little and learn little
	{"redirect", (*request).redirectToHTTPS},  // for listeners that only redirect to HTTPS
	{"route", (*request).matchRoute},          // finds the candidate routes, and so the policies that may apply
	{"cors", (*request).servePreflight},       // a preflight has no credentials; without a policy the service gets it
	{"shield", (*request).limitAddress},       // before credentials are checked, to limit guessing
	{"login", (*request).serveLogin},          // the endpoints by which browsers log in and out
	{"auth", (*request).authorize},            // finds tenant, tier and the final route, and rejects banned identities
	{"memory", (*request).admit},              // sheds load; after auth, so that each tenant gets a fair share
	{"capture", (*request).beginCapture},      // decides whether the payload is logged; rejects nothing
	{"size", (*request).checkSize},            // before the quota, which a body that is too large must not cost
	{"waf", (*request).inspect},               // the most expensive check, but a rejected request must not cost quota
	{"mcp", (*request).guardMCP},              // before the stages whose rejections need the id of the message
	{"decide", (*request).decide},             // the route's authorizer and rule, on the request as the client sent it
	{"transform", (*request).transform},       // after the firewall, which inspects the client's own request
	{"validate", (*request).validate},         // the transformed request, which the service's document describes
	{"concurrency", (*request).limitInFlight}, // may pay the burst and wait; before the quotas, as it may reject
	{"limit", (*request).chargeQuotas},        // last, so that a rejected request costs nothing
	{"answer", (*request).respondDirectly},    // for routes that need no service
	{"rewrite", (*request).buildRequest},      // builds a new request to the upstream
}

// ServeHTTP takes one request through the pipeline, forwards it, and writes its record.
func (l *listenerHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g := l.gateway
	req := g.begin(l, w, r)
	defer g.end(req)
	defer req.endInspection()
	for i := range pipeline {
		rej := pipeline[i].run(req)
		if req.tracing.spansWanted {
			req.stageEnds = append(req.stageEnds, time.Since(req.head.Start))
		}
		if rej != nil {
			if rej != responded {
				req.reject(rej)
			}
			return
		}
	}
	req.forward()
}
