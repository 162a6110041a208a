package proxy

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net/http"
	"runtime/debug"
	"time"

	"sluice/proxy/ban"
	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/rewrite"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

// begin prepares the state and the record of a request.
func (g *Gateway) begin(l *listenerHandler, w http.ResponseWriter, r *http.Request) *request {
	req, snap := g.requests.Get().(*request), g.current.Load()
	req.gateway, req.handler = g, l
	req.snapshot, req.cors = snap, snap.cors
	req.listener = snap.listeners[l.address]
	req.protocol = plainHTTP{req}
	req.tls = r.TLS

	head, rec := &req.head, &req.record
	head.Open(w, r, time.Now())
	head.CertificateFields = req.listener.certificate
	req.body.Open(r)
	req.response.Open(w, rec)
	req.caller.Open(&snap.callers, head, &req.match, &req.login)
	req.bans.Open(&snap.bans, head, &req.caller, rec, req)
	req.quota.Open(&snap.limits, &req.caller.Caller, rec, head)
	req.rewrite.Source = rewrite.Source{
		Head: head, Caller: &req.caller.Caller, Record: rec, Router: snap.router, Match: &req.match,
	}

	rec.Time = head.Start
	rec.Method = telemetry.MethodName(r.Method)
	rec.Protocol = r.Proto
	if r.TLS != nil {
		rec.TLS = tls.VersionName(r.TLS.Version)
	}
	rec.UserAgent = header.Single(head.Field("User-Agent"))
	if id := header.Single(head.Field("X-Request-Id")); telemetry.ValidRequestID(id) {
		rec.RequestID = id
	} else {
		rec.RequestID = telemetry.NewRequestID(head.Start)
	}
	return req
}

// end ends the server's part of a request. It recovers from a panic in a stage, so that this ends only the one request.
func (g *Gateway) end(req *request) {
	if cause := recover(); cause != nil {
		g.recoverFrom(req, cause)
	}
	if req.tunnel != nil {
		go g.serveTunnel(req)
		return
	}
	abort := req.response.Aborted
	g.finish(req)
	if abort {
		// The server breaks the connection off, which is the only way left to show that the response is incomplete.
		panic(http.ErrAbortHandler)
	}
}

// finish completes the record, settles the cost, and leaves the request to be reported.
func (g *Gateway) finish(req *request) {
	req.rejoinSnapshot()
	req.endInFlight()
	rec, who := &req.record, &req.caller
	rec.Duration = time.Since(req.head.Start)
	rec.Wait = req.exchange.Waited
	rec.Overhead = max(0, rec.Duration-rec.Wait-req.waitedForOthers())
	rec.BytesIn, rec.BytesOut = req.body.Received()+req.exchange.Tunneled, req.response.BodyBytes
	req.settle()
	req.restoreStreamStatus()
	// The server has taken back the response header of a tunnel.
	if req.response.Relayed && req.tunnel == nil && req.protocol.InOpenAPI() {
		req.service().openAPI.Observe(req.head.HTTP, rec.Path, req.operation != nil, rec.Status, req.response.Header())
	}
	if rec.KeyID == "" { // only for the log, by which its tenant can look the request up
		rec.KeyID = who.ExpiredKeyID()
	}
	if rec.KeyID == "" {
		rec.RejectedKeyID = who.RejectedKeyID()
	}
	if rec.Origin != response.FromEndpoint { // a proxy sends health checks for no client
		req.listener.mismatches.Observe(&req.head, rec.ProxyMismatch, req.handler.address, g.deps.Log)
	}
	if g.deps.Detector != nil {
		req.observation = req.bans.Observation(&req.listener.proxies, req.decision)
	}
	req.fate = req.findFate()
	req.endCapture()
	if who.Tenant != "" && g.deps.LastSeen != nil {
		limited := rec.Status == http.StatusTooManyRequests
		switch who.Identity.Method {
		case auth.MethodJWT, auth.MethodSession, auth.MethodAuthorizer:
			g.deps.LastSeen.NoteJWT(who.Tenant, who.Identity.Tier, req.head.Start, limited)
		default:
			g.deps.LastSeen.Note(who.Tenant, who.Identity.Tier, req.head.Start, limited)
		}
	}
	mayWait := req.isSmall()
	req.release()

	// A detector that bans learns of each request at once. A client could make many more attempts while its fault
	// waits, and a shared address could be banned while the successes of its users wait.
	switch {
	case req.pendingVerdict != nil && req.verdictMayBan:
		mayWait = false
	case g.detectorBans():
		g.doStep((*Gateway).informDetector, req)
		mayWait = mayWait && req.observation.Signals == 0
	}
	if mayWait && g.backlog.add(req) {
		return
	}
	if !req.takeVerdict() {
		return
	}
	if mayWait && g.addToBatch(req) {
		return
	}
	req.Report()
}

// takeVerdict completes the record of a finished request with the firewall's verdict. It returns false if that needs
// the engine: the request then belongs to the firewall, which reports it later.
func (req *request) takeVerdict() bool {
	if req.pendingVerdict == nil || req.pendingVerdict.TryRecord(req) {
		return true
	}
	req.pendingVerdict.Then(req)
	return false
}

// reportSteps report a request whose record is complete. The last one returns it to the pool.
var reportSteps = [...]func(*Gateway, *request){
	(*Gateway).writeAccessLine,
	(*Gateway).informDetector,
	(*Gateway).storeTrace,
	(*Gateway).countMetrics,
	(*Gateway).countCustomer,
	(*Gateway).recycle,
}

// Report implements [firewall.Finished].
func (req *request) Report() {
	for _, step := range reportSteps {
		req.gateway.doStep(step, req)
	}
}

// doStep does one step of a report. A panic in it costs neither the other steps nor other requests.
func (g *Gateway) doStep(step func(*Gateway, *request), req *request) {
	defer g.survivePanic(req.record.RequestID)
	step(g, req)
}

func (g *Gateway) writeAccessLine(req *request) { g.deps.AccessLog.Write(&req.record) }

func (g *Gateway) detectorBans() bool { return g.deps.Detector != nil && g.deps.Detector.Enforces() }

func (g *Gateway) informDetector(req *request) {
	if g.deps.Detector == nil || req.observed {
		return
	}
	req.observed = true
	ban.AddVerdict(&req.observation, &req.record)
	g.deps.Detector.Observe(&req.observation)
}

func (g *Gateway) recycle(req *request) {
	if req.inBacklog {
		g.backlog.reported.Add(1)
	}
	req.reset()
	g.requests.Put(req)
}

// countMetrics counts a finished request.
func (g *Gateway) countMetrics(req *request) {
	rec, served := &req.record, req.record.Duration
	if req.exchange.IsStream { // it counts as served when its response begins, however long it lasts
		served = max(0, served-req.waitedForOthers())
	}
	o := telemetry.Observation{
		Listener: req.listener.metrics,
		Method:   rec.Method, Status: rec.Status, Outcome: rec.Outcome,
		Duration: served, Upstream: rec.Wait, Overhead: rec.Overhead,
		BytesIn: rec.BytesIn, BytesOut: rec.BytesOut,
	}
	if req.route != nil {
		// The request may be rejected before a service is chosen.
		o.Route = req.route.metrics.of(cmp.Or(req.service(), req.route.service))
		if rec.Attempts > 0 {
			o.Service = req.service().Metrics
		}
	} else {
		o.HealthCheck = telemetry.IsHealthCheck(rec.Origin, rec.Path)
	}
	if req.caller.Tenant != "" {
		o.Tenant, o.Tier = g.deps.Metrics.Tenant(req.caller.Tenant), req.quota.TierName()
		o.TenantID = req.caller.Tenant
	}
	g.deps.Metrics.Observe(&o)
	if req.operation != nil {
		req.operation.Observe(&o)
	}
}

// recoverFrom turns a panic into a 500 where that is still possible.
func (g *Gateway) recoverFrom(req *request, cause any) {
	if cause != http.ErrAbortHandler { // the server compares it by identity, too
		g.logPanic(req.record.RequestID, cause)
	}
	req.rejoinSnapshot()
	req.exchange.In.Close()
	req.endBy(outcome.Failure)
	req.response.Aborted = req.response.WroteHead || cause == http.ErrAbortHandler
	if !req.response.Aborted {
		clear(req.response.Header())
		req.reject(reject.Because(reject.Internal, fmt.Errorf("panic: %v", cause)))
		return
	}
	req.record.Error = fmt.Sprintf("panic: %v", cause)
}

func (g *Gateway) logPanic(requestID string, cause any) {
	g.deps.Log.Error("panic while serving a request", telemetry.KeyRequestID, requestID,
		telemetry.KeyError, fmt.Sprint(cause), "stack", string(debug.Stack()))
}
