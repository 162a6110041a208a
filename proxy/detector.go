package proxy

import (
	"cmp"
	"io"
	"net/http"
	"net/netip"
	"time"

	"sluice/telemetry"
	"sluice/waf/bans"
	"sluice/waf/detector"
	"sluice/waf/event"
	"sluice/wire/header"
)

// originUpstream is the origin of responses that come from the service.
const originUpstream = "upstream"

// detectorSignals returns what a finished request says about its sender. A request that a ban refused says nothing
// new. A request that the firewall would refuse is an attack, even if the firewall only detects.
func (req *request) detectorSignals() (s detector.Signal) {
	if req.record.WAF != nil && req.record.WAF.Attack {
		s = detector.Attack
	}
	return s | req.responseSignals()
}

// responseSignals returns what the response says about the sender.
func (req *request) responseSignals() detector.Signal {
	rec := &req.record
	switch rec.Origin {
	case codeBlocked.word, codeAbnormalUsage.word:
		return 0
	case codeQuotaExceeded.word:
		return detector.Limited
	case codeBadRequest.word:
		return detector.Malformed
	}
	if req.preflight && rec.Status != http.StatusNotFound {
		return 0 // it has no credential, and services refuse it in many ways
	}
	if req.isFailedLogin() {
		return detector.AuthFailure | detector.Refused
	}
	switch rec.Status {
	case http.StatusUnauthorized:
		// A login at the service fails without a credential for the gateway. A request without any credential
		// guesses nothing, but may be part of a scan.
		if rec.Origin == originUpstream || req.hadCredential() {
			return detector.AuthFailure | detector.Refused
		}
		return detector.Refused
	case http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed:
		return detector.Refused
	}
	return 0
}

// isFailedLogin reports whether a service's own log-in has rejected the request.
func (req *request) isFailedLogin() bool {
	if req.r.Method != http.MethodPost || req.record.Origin != originUpstream {
		return false
	}
	if !req.snapshot.detector.IsFailedLogin(req.path, req.record.Status, !req.identity.Authenticated()) {
		return false
	}
	b := req.tokenRequest
	whole := b != nil && int64(len(b.copied)) == req.r.ContentLength
	return !whole || !detector.IsPoll(header.MediaType(req.r.Header), b.copied)
}

// copyTokenRequest keeps the small body of a request to a token endpoint, for isFailedLogin.
func (req *request) copyTokenRequest() {
	small := req.r.ContentLength > 0 && req.r.ContentLength <= detector.MaxPollBytes
	if small && req.r.URL.RawQuery == "" && req.snapshot.detector.MayBePolled(req.path) {
		req.tokenRequest = new(copiedBody)
		req.body.Filter(req.tokenRequest)
	}
}

// copiedBody is a body.Filter that copies a body.
type copiedBody struct {
	source io.Reader
	copied []byte
}

func (b *copiedBody) SetSource(r io.Reader) { b.source = r }

func (b *copiedBody) Read(p []byte) (int, error) {
	n, err := b.source.Read(p)
	b.copied = append(b.copied, p[:n]...)
	return n, err
}

// feedDetector reports a finished request to the detector.
func (g *Gateway) feedDetector(req *request) {
	if g.deps.Detector != nil {
		o := g.detectorObservation(req)
		g.deps.Detector.Observe(&o)
	}
}

// detectorObservation returns what the detector learns of a finished request. Clients on an allowlist do not count,
// nor does the address of a trusted proxy, because many clients share it.
func (g *Gateway) detectorObservation(req *request) detector.Observation {
	o := detector.Observation{
		Time: req.start, Tenant: req.tenant, Route: req.record.Route, RequestID: req.record.RequestID, Path: req.path,
		Signals: req.detectorSignals(), Good: req.record.Status > 0 && req.record.Status < http.StatusBadRequest,
		Failed: req.record.Status >= http.StatusInternalServerError,
	}
	if req.identity.Anonymous() { // visitors of a domain must not get its tenant banned
		o.Tenant = ""
	}
	allowlisted := req.banCheck.allowlisted
	if o.Signals&detector.Malformed != 0 && !allowlisted { // refused before the allowlists were checked
		allowlisted = g.isAllowlisted(req.snapshot, req.origin.client, req.start)
	}
	if !allowlisted && !req.banCheck.identityAllowed {
		if !req.listener.proxies.networks.Contains(req.origin.client) {
			o.Address = req.origin.client
		}
		if req.identity.Authenticated() {
			o.Subject, o.Key = req.identity.Subject, req.record.KeyID
		}
	}
	if o.Signals&detector.AuthFailure != 0 {
		o.Agent = req.record.UserAgent
		o.Credential = cmp.Or(req.credential.Text, header.Single(req.field("Authorization")))
	}
	return o
}

// servedTime returns how long the request took, for metrics. A stream counts as served when its response begins,
// however long it lasts.
func (req *request) servedTime() time.Duration {
	if req.isStream {
		return max(0, req.record.Duration-req.waitedForOthers())
	}
	return req.record.Duration
}

// feedDetectorUnparsed reports a request that the server refused to the detector. A request that came too slowly
// or is too large is not malformed. If it came through a trusted proxy, its client is unknown, and it is not
// reported.
func (g *Gateway) feedDetectorUnparsed(l *listenerHandler, rec *telemetry.Record, c *code) {
	if g.deps.Detector == nil || c != codeBadRequest {
		return
	}
	snap := g.current.Load()
	if snap.listeners[l.address].proxies.networks.Contains(rec.Client) || g.isAllowlisted(snap, rec.Client, rec.Time) {
		return
	}
	g.deps.Detector.Observe(&detector.Observation{
		Time: rec.Time, Address: rec.Client, RequestID: rec.RequestID, Signals: detector.Malformed,
	})
}

// isAllowlisted reports whether an allowlist has the address now, for requests that were refused before the ban check.
func (g *Gateway) isAllowlisted(snap *snapshot, client netip.Addr, now time.Time) bool {
	v := bans.NewView(g.deps.Bans, snap.bans)
	return snap.isAllowlisted(&v, client, now)
}

// logBanHit writes an event for a request to which a ban applies.
func (g *Gateway) logBanHit(req *request, ban *bans.Entry) {
	statuses := [...]int{bans.Block: http.StatusForbidden, bans.Challenge: http.StatusTooManyRequests, bans.Tarpit: 0}
	ev := req.SecurityEvent(event.Ban, ban.Action.String(), statuses[ban.Action])
	ev.Reason, ev.By = ban.Reason, ban.By
	if ban.Value != "" {
		ev.Target = ban.Target.String()
	}
	g.deps.SecurityLog.Write(&ev)
}

// DetectorEvents returns a function that writes the detector's findings to the security log.
func DetectorEvents(log *event.Log) func(*detector.Finding) {
	return func(f *detector.Finding) {
		log.Write(&event.Event{
			Time: f.Time, RequestID: f.RequestID, Tenant: f.Tenant, Route: f.Route, Client: f.Address,
			Kind: event.Suspicion, Action: f.Action, Rule: f.Rule.String(), Target: f.Target.String(), Reason: f.Reason,
			Until: f.Until, Strikes: f.Strikes, Count: f.Count, Limit: f.Limit,
		})
	}
}

// BanEvents returns a function that writes an event for each ban or allowlist entry that begins or ends, whoever
// made it.
func BanEvents(log *event.Log) func(e *bans.Entry, gone bool) {
	return func(e *bans.Entry, gone bool) {
		if e.List == bans.RecentlyBanned {
			return
		}
		ev := event.Event{
			Time: time.Now(), Kind: event.BanMade, Action: e.Action.String(), Target: e.Target.String(),
			Reason: e.Reason, By: e.By, Until: e.Until, Strikes: e.Strikes,
		}
		if e.List == bans.Allowed {
			ev.Action = "allow"
		}
		if gone {
			ev.Kind = event.BanOver
		}
		log.Write(&ev)
	}
}
