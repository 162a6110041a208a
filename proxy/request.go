package proxy

import (
	"crypto/tls"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/ban"
	"sluice/proxy/body"
	"sluice/proxy/caller"
	"sluice/proxy/cors"
	"sluice/proxy/decide"
	"sluice/proxy/firewall"
	"sluice/proxy/forward"
	"sluice/proxy/inbound"
	"sluice/proxy/outcome"
	"sluice/proxy/quota"
	"sluice/proxy/response"
	"sluice/proxy/rewrite"
	"sluice/proxy/router"
	"sluice/proxy/split"
	"sluice/proxy/stream"
	"sluice/proxy/weblogin"
	"sluice/telemetry"
	"sluice/telemetry/outage"
	"sluice/waf/detector"
	"sluice/waf/event"
)

// request is the state of one request: its head, its response, and the result of each feature. It belongs to one
// goroutine at a time: the server's, that of its tunnel, and the one that reports it. Then it is reused, so nothing may
// keep it.
type request struct {
	gateway  *Gateway
	handler  *listenerHandler
	snapshot *snapshot // loaded once, so that a request sees one configuration
	listener *listenerSettings

	head     inbound.Head
	body     body.Request // stages read ahead in it, and it is forwarded from there
	response response.Writer
	record   telemetry.Record

	responseBody body.Response  // of the service
	stream       outcome.Stream // follows that response, if it is a stream

	cors            *cors.Policy // of all routes, then of the first candidate, then of the route; nil: none
	ownPreflight    bool         // the gateway responds to the preflight, not the service
	onlyAsPreflight bool         // it passes only because a preflight needs no credential and no quota
	route           *route
	otherRoute      *route // that of another reading of the request, whose rules route has; nil: none
	choice          split.Choice[*service]

	tracing        tracing
	bans           ban.Check
	caller         caller.Identification
	permit         memory.Permit
	payment        quota.Payment
	captureDecided bool
	verdictMayBan  bool // the detector would ban for attacks that the firewall finds
	captureMemory  memory.Reservation
	inspection     firewall.Inspection     // nil: the firewall has done its work
	pendingVerdict firewall.PendingVerdict // nil: the record is complete when the request ends
	decision       *decide.Decision        // nil: the route has neither an authorizer nor a rule
	protocol       protocol
	operation      *telemetry.OperationMetrics // nil: no OpenAPI document mentions the request
	tunnel         *stream.Tunnel              // nil: the service has not switched protocols
	delay          time.Duration               // time of waiting for authorizers and for self-service

	observation detector.Observation // of a finished request
	observed    bool                 // the detector has it
	fate        outage.Fate          // of a finished request
	tls         *tls.ConnectionState // of its connection, also after the head is detached; nil: it has no TLS
	inBacklog   bool
	dry         bool // it is of a [DryRun]

	*storage
}

// storage has the parts of a request that keep memory for the next one. reset clears them.
type storage struct {
	match    router.Match
	quota    quota.Admission
	rewrite  rewrite.Request
	exchange forward.Exchange
	login    weblogin.State

	stageEnds []time.Duration // of the stages that are done, if their spans are wanted
}

// release gives back what a finished request has borrowed: its memory, and the server's request and response.
func (req *request) release() {
	req.permit.Release()
	req.captureMemory.Release()
	req.response.Release()
	req.response.HTTP = nil
	req.body.Free()
	req.body.Detach()
	req.responseBody = body.Response{}
	req.stream = outcome.Stream{}
	req.head.Detach()
}

// reset overwrites the state of a released request. So no field can carry one tenant's data into another's request, or
// keep a retired snapshot alive.
func (req *request) reset() {
	if req.caller.Login != nil {
		req.login = weblogin.State{}
	}
	req.rewrite.Reset()
	req.exchange.Reset()
	req.match.Reset()
	req.quota.Reset()
	req.stageEnds = req.stageEnds[:0]
	*req = request{storage: req.storage}
}

// useRoute sets the selected route.
func (req *request) useRoute(rt *route) {
	req.route = rt
	req.record.Route = rt.name // also for a rejection
	changes := rt.rewrite
	if req.otherRoute != nil && req.match.IsByAlias() {
		changes = req.otherRoute.rewrite // the same, but for the path that the client has sent
	}
	req.rewrite.UseRoute(changes)
	req.useQuota(rt.quota)
}

// useQuota sets the limits and the cost of the request.
func (req *request) useQuota(counted *quota.Route) {
	var other *quota.Route
	if req.otherRoute != nil {
		other = req.otherRoute.quota
	}
	req.quota.UseRoute(counted, other)
}

// chooseService chooses among the services of the route.
func (req *request) chooseService() split.Choice[*service] {
	choice := req.route.services.Choose(&req.caller.Caller, req.head.HTTP.Header, req.dry)
	if req.snapshot.ignoresDrains {
		return choice
	}
	return req.route.services.AroundDrains(choice)
}

// useService sets the chosen service, and records it with the caller.
func (req *request) useService(choice split.Choice[*service]) {
	req.choice = choice
	req.record.Service = choice.Service.Name()
	req.caller.Record(&req.record)
	req.gateway.deps.Metrics.Authenticated(req.record.Auth)
	if choice.Service == nil {
		return
	}
	req.exchange.Open(req.gateway.forwarding, req.route.forward, choice.Service.Service, forward.Client{
		Head: &req.head, Body: &req.body, Caller: &req.caller.Caller,
		Request: &req.rewrite, Response: &req.response, Record: &req.record,
	})
}

// service returns the chosen service; nil if none is chosen yet, or the route responds itself.
func (req *request) service() *service { return req.choice.Service }

// waitedForOthers returns the time that is neither the gateway's own nor the wait for the service: that of transferring
// bodies, at the pace of the client and the upstream, and that of authorizers.
func (req *request) waitedForOthers() time.Duration {
	return req.delay + req.exchange.Transfer + req.body.Waited()
}

// AccessRecord implements [firewall.Exchange].
func (req *request) AccessRecord() *telemetry.Record { return &req.record }

// Challenges implements [ban.Events].
func (req *request) Challenges() []string { return req.response.Header()["Www-Authenticate"] }

// SecurityEvent describes the request for the security log. Early events have no route yet.
func (req *request) SecurityEvent(kind, action string, status int) event.Event {
	rec := &req.record
	return event.Event{
		Time: req.head.Start, RequestID: rec.RequestID, Tenant: req.caller.Tenant, Route: rec.Route, Status: status,
		Client: req.head.Origin.Client, Kind: kind, Action: action,
		Method: rec.Method, Path: req.head.Path, Agent: rec.UserAgent,
	}
}
