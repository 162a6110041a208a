package proxy

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"

	"sluice/conf"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/plan"
)

// DryRun takes requests that are not sent through the stages of the pipeline. It counts nothing, logs nothing, learns
// no tier and calls nobody.
//
// It has a gateway of its own, with a copy of a snapshot and without logs. That gateway has no listener, so no request
// from the network reaches a place where callers are believed without a credential.
type DryRun struct {
	gateway  *Gateway
	snapshot *snapshot
}

// DryRun returns a dry run of the configuration in force, with the tiers, suspensions and domains of the database.
func (g *Gateway) DryRun() *DryRun { return newDryRun(*g.live()) }

// DryRun returns a dry run of the revision's document alone.
func (r *Revision) DryRun() *DryRun {
	snap := *r.snapshot
	snap.router = snap.router.WithoutDeclaredRoots() // or a service could make the tests of the file fail
	snap.ignoresDrains = true
	snap.callers.UseOnlyFile(snap.limits.TierNames(), snap.doc.Limits.DefaultTier)
	snap.bans.SetLists(snap.doc, snap.router, nil)
	return newDryRun(snap)
}

// unreadMetrics take what the stages of dry runs count.
var unreadMetrics = sync.OnceValue(func() *telemetry.Metrics { return telemetry.NewMetrics(telemetry.MetricsOptions{}) })

func newDryRun(snap snapshot) *DryRun {
	snap.callers.CountIn(unreadMetrics())
	snap.bans = snap.bans.ForDryRun()
	silent := func(http.ResponseWriter, *http.Request, Customer) {}
	g := New(Deps{Metrics: unreadMetrics(), Health: new(telemetry.Health), SelfService: silent})
	g.memory.SetMaxSize(RequestMemory(new(conf.Document)))
	g.current.Store(&snap)
	return &DryRun{g, &snap}
}

// Document returns the configuration of the dry run, with the routes that [Prediction.Route] counts. It is nil before
// the first configuration.
func (d *DryRun) Document() *conf.Document { return d.snapshot.doc }

// DryRequest describes a request that is not sent. It has no body.
type DryRequest struct {
	Method, Host string // without a host, only routes for any host match
	Path, Query  string // escaped
	Header       http.Header
	Caller       conf.TestCaller // without an address, it is on no address list
	Listener     string          // its address; "": the first that has a route for the request
	Plain        bool            // the client does not use HTTPS
}

// Prediction is what would happen to a request.
type Prediction struct {
	Status   int // 200 also for a request that is forwarded; 0 with Unknown
	Rejected bool
	Reason   string // of a rejection
	Unknown  string // on what the result depends, if the dry run cannot tell it
	Admitted bool   // the route has accepted the caller, so Route and Service hold even with Unknown

	Route             int    // its index; -1: none
	Path              string // normalised, as it is matched
	Tier, MissingTier string // that applies; that the caller names, and that does not exist
	Service           string // that the route has chosen, also if a later stage rejects the request
	ServiceReason     string // if the route has several

	ServicePath string        // "": the request is not forwarded
	Limits      []*plan.Limit // that count the request
	Shadows     []*plan.Limit // the shadow limits that count it
}

// Predict returns what would happen to a request.
func (d *DryRun) Predict(q *DryRequest) Prediction { return d.run(q, "", func(*request) {}) }

// run takes a request through the pipeline, up to the stage with the name last if there is one. It shows the request to
// inspect before it is released.
func (d *DryRun) run(q *DryRequest, last string, inspect func(*request)) (p Prediction) {
	if d.snapshot.doc == nil {
		const reason = "No configuration is in force yet."
		return Prediction{Status: http.StatusServiceUnavailable, Rejected: true, Reason: reason, Route: -1}
	}
	defer func() {
		if cause := recover(); cause != nil { // it must neither block a reload nor be written as a test
			p = Prediction{Unknown: fmt.Sprint("a bug in sluice (panic: ", cause, ")"), Route: -1}
		}
	}()
	r := q.httpRequest()
	listener := q.Listener
	if listener == "" {
		listener = d.snapshot.listenerFor(r)
	}
	req := d.gateway.begin(d.gateway.listenerHandler(listener), discard{}, r)
	req.dry = true
	req.caller.Assume(&q.Caller)
	var rej *reject.Rejection
	admitted := false
	for _, s := range dryPipeline() {
		rej = s.run(req)
		admitted = admitted || (s.name == "auth" && rej == nil)
		if rej != nil || s.name == last {
			break
		}
	}
	p = req.prediction(rej)
	p.Admitted = admitted
	inspect(req)
	req.release()
	req.reset()
	d.gateway.requests.Put(req)
	return p
}

func (q *DryRequest) httpRequest() *http.Request {
	r := &http.Request{
		Method: q.Method, Host: cmp.Or(q.Host, "unnamed.invalid"), RequestURI: inbound.WithQuery(q.Path, q.Query),
		URL:   &url.URL{RawPath: q.Path, RawQuery: q.Query},
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{"User-Agent": {"sluice"}, "Accept": {"*/*"}},
		Body: http.NoBody, RemoteAddr: netip.AddrPortFrom(q.Caller.Address.Addr(), 0).String(),
	}
	r.URL.Path, _ = url.PathUnescape(q.Path) // the pipeline rejects a malformed one
	if q.Method == http.MethodPost {         // the firewall misses it otherwise
		r.Header.Set("Content-Length", "0")
	}
	maps.Copy(r.Header, q.Header.Clone()) // stages change it
	delete(r.Header, explainHeader)
	if !q.Plain {
		r.TLS = new(tls.ConnectionState)
	}
	return r
}

// discard is the client of a dry run.
type discard http.Header

func (d discard) Header() http.Header         { return http.Header(d) }
func (d discard) WriteHeader(int)             {}
func (d discard) Write(p []byte) (int, error) { return len(p), nil }

// prediction returns the result of a dry run whose last stage has returned rej.
func (req *request) prediction(rej *reject.Rejection) Prediction {
	p := Prediction{Route: -1, Path: req.head.Path, Tier: req.caller.Tier}
	p.MissingTier, _ = req.snapshot.callers.UnusedTiers(&req.caller.Caller)
	if rt := req.route; rt != nil {
		p.Route = rt.index
		if rt.direct == nil && req.snapshot.routes[rt.index].backends == nil {
			choice := req.choice
			if choice.Service == nil { // the credential was rejected before
				choice = req.chooseService()
			}
			p.Service, p.ServiceReason = choice.Service.Name(), choice.Reason
		}
	}
	switch {
	case req.record.Origin == originLogin:
		p.Unknown = "the identity provider"
	case rej == nil:
		p.Status, p.ServicePath = http.StatusOK, req.rewrite.Path()
		p.Limits, p.Shadows = req.quota.Limits()
	case rej == responded && !req.response.WroteHead:
		p.Unknown = "the response of self-service"
	case rej == responded:
		p.Status = req.record.Status
		p.Limits, p.Shadows = req.quota.Limits()
	case rej.Code == undecided:
		p.Unknown = rej.Detail
	default:
		p.Status, p.Rejected = rej.Code.Status, true
		p.Reason = req.reasonOf(rej)
	}
	return p
}

// reasonOf explains a rejection to operators, who may know its cause.
func (req *request) reasonOf(rej *reject.Rejection) string {
	switch {
	case rej == wrongMethod:
		return "There are routes for this path, but for other methods: " + req.match.Allow() + "."
	case rej == noRoute && len(req.match.Candidates()) > 0:
		return "The routes for this request are for other tenants or tiers."
	case rej == noRoute:
		return "No route has this host, path and header."
	case rej.Code == reject.Unauthenticated && rej.Cause == nil:
		return "The route requires a credential; name a tenant to test with one."
	case rej.Cause == nil:
		return cmp.Or(rej.Detail, rej.Code.Detail)
	}
	if failed, ok := rej.Cause.(*auth.Error); ok {
		return strings.TrimPrefix(failed.Error(), "auth: "+failed.Reason+": ") + "."
	}
	return rej.Code.Title + ": " + rej.Cause.Error() + "."
}
