package proxy

import (
	"net/http"
	"time"

	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/wire/httpserver"
	"sluice/telemetry"
	"sluice/telemetry/outage"
)

// This file decides whether a request was answered, for the alert rule outage. docs/reference/alerts.md has the rules,
// under "Endings that count".

// leastWait is how long a client must have waited before its leaving counts. One that leaves earlier has changed its
// mind.
const leastWait = 1500 * time.Millisecond

// findFate returns what has become of a finished request. It reads the head only after an error, because a tunnel has
// dropped its own.
func (req *request) findFate() outage.Fate {
	rec := &req.record
	isExcused := rec.Outcome == telemetry.OutcomeOwnQueue || rec.Outcome == telemetry.OutcomeStopped ||
		rec.Origin == reject.Maintenance.Word || rec.Origin == reject.Suspended.Word || req.bans.IsBanned()
	hasLeft := rec.Status == reject.ClientGone.Status || rec.Outcome == telemetry.OutcomeCancelled
	switch {
	case isExcused:
		return outage.Uncounted
	case hasLeft && rec.BytesOut == 0 && req.waitedAfterUpload() >= leastWait:
		return outage.GaveUp
	case rec.Status >= http.StatusInternalServerError || rec.Outcome == telemetry.OutcomeFailed:
		return req.fateOfFailure()
	case rec.Status >= http.StatusBadRequest && !hasLeft:
		return req.fateOfClientError()
	case req.isRelayed():
		return outage.Answered
	}
	return outage.Uncounted
}

// isRelayed reports whether the response is that of a service.
func (req *request) isRelayed() bool {
	return req.record.Origin == response.FromUpstream || req.response.Relayed
}

func (req *request) waitedAfterUpload() time.Duration {
	return req.record.Duration - req.body.Waited() - req.exchange.UploadTime()
}

// fateOfFailure tells the failures of a service from those that the gateway has without asking one.
func (req *request) fateOfFailure() outage.Fate {
	if req.caller.Identity.Anonymous() && !req.isOfCustomer() { // it must not count for the customer at its address
		return outage.Uncounted
	}
	switch req.record.Origin {
	case reject.NoUpstream.Word, reject.ServiceBusy.Word:
		return outage.Failed
	case reject.Internal.Word, reject.Overloaded.Word, reject.Withheld.Word:
		return outage.Rejected
	}
	if req.record.Attempts == 0 {
		return outage.Rejected
	}
	return outage.Failed
}

// fateOfClientError returns the fate of a request with a 4xx.
func (req *request) fateOfClientError() outage.Fate {
	rec := &req.record
	isDenial := rec.Status == http.StatusUnauthorized || rec.Status == http.StatusForbidden
	isOverLimit := rec.Origin == reject.QuotaExceeded.Word || rec.Origin == reject.Concurrency.Word
	isOverOwnLimit := isOverLimit && !req.quota.IsOverSharedLimit()
	isOfSelfService := rec.Origin == response.FromRoute && req.route.selfService
	switch {
	case req.isRelayed() && !isDenial: // jobs that poll for a result get 404 together
		return outage.Answered
	case isOverOwnLimit, isOfSelfService, !req.isOfCustomer():
		return outage.Uncounted
	case req.isRelayed():
		return outage.Denied
	}
	return outage.Rejected
}

// isOfCustomer reports whether a customer can expect an answer to the request. Any web page can make its visitors send
// requests without a credential, and forgotten tabs send expired ones.
func (req *request) isOfCustomer() bool {
	end := req.head.Start.Add(req.record.Duration)
	var access *caller.Route
	if req.route != nil {
		access = req.route.access
	}
	return req.caller.HadCurrentCredential(end) && !req.caller.MayBeForged(access)
}

// countCustomer counts a finished request for its customer.
func (g *Gateway) countCustomer(req *request) {
	if g.deps.Customers == nil || req.fate == outage.Uncounted {
		return
	}
	rec, who := &req.record, &req.caller
	e := outage.Ending{Address: req.head.Origin.Client}
	e.Tenant, _ = who.Proven()
	if e.Tenant == "" && who.Identity.Authenticated() {
		e.Subject = who.Subject()
	}
	if state := req.tls; state != nil {
		e.TLS = outage.TLS{
			Listener: req.handler.address, Name: state.ServerName, HasCertificate: len(state.PeerCertificates) > 0,
		}
	}
	e.Fate = req.fate
	switch req.fate {
	case outage.GaveUp:
		if rec.Attempts > 0 || rec.Wait > 0 { // else it has waited for an authorizer or the firewall
			e.Service = rec.Service
		}
	case outage.Failed:
		e.Service = rec.Service
		if rec.Origin != response.FromUpstream {
			e.Error = rec.Origin
		}
	case outage.Denied:
		e.Service, e.Status = rec.Service, rec.Status
	case outage.Rejected:
		e.Status, e.Error, e.Reason = rec.Status, rec.Origin, who.FailureReason()
		if req.quota.IsOverSharedLimit() {
			e.Limit = rec.Limit
		}
	}
	g.deps.Customers.Observe(&e)
}

// countHandshake counts a rejected handshake for the customer at its address.
func (g *Gateway) countHandshake(listener string, h *httpserver.Handshake) {
	if g.deps.Customers == nil {
		return
	}
	g.deps.Customers.ObserveHandshake(&outage.Handshake{
		Address: inbound.ParsePeer(h.Remote), Reason: h.Failure.String(),
		TLS: outage.TLS{Listener: listener, Name: h.ServerName, HasCertificate: !h.LacksCertificate()},
	}, time.Now())
}
