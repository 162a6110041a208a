package ban

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"slices"

	"sluice/proxy/body"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/waf/detector"
)

// Authorizer is the part that an authorizer had in a request. The request's own goroutine calls it.
type Authorizer interface {
	// Presented returns all that the authorizer may have taken for a credential besides Authorization, and for the
	// name of an account. Both are nil if none was asked.
	Presented() (credential, account []string)
	// PresentedOnlyJWTs reports whether one was asked, and each credential of the request is a JWT.
	PresentedOnlyJWTs() bool
}

// Observation returns the detector's view of a finished request. Clients on an allowlist do not count, nor does the
// address of a trusted proxy, because many clients share it.
func (c *Check) Observation(trust *inbound.Trust, authorizer Authorizer) detector.Observation {
	rec := c.record
	head := c.head
	who := c.caller
	o := detector.Observation{
		Time: head.Start, Route: rec.Route, RequestID: rec.RequestID, Path: head.Path,
		Spared: c.heldBack != nil, Blocked: c.blocked,
	}
	if rec.Origin != response.FromEndpoint { // the gateway's health checks show nothing about a caller or a service
		o.Good = rec.Status > 0 && rec.Status < http.StatusBadRequest
		o.Failed = rec.Status >= http.StatusInternalServerError
	}
	o.Signals, o.Guess = c.signals(authorizer)
	o.Attempt = c.attempt(o.Signals)
	o.ByMachine = o.Attempt != 0 && c.mentionsGrant("client_credentials")
	o.Tenant, _ = who.Proven() // visitors of a domain must not get its tenant banned
	allowlisted := c.allowlisted
	if o.Signals&detector.Malformed != 0 && !allowlisted { // rejected before the allowlists were checked
		view := c.rules.View()
		allowlisted = view.allowsAddress(head.Origin.Client, head.Start)
	}
	if !allowlisted && !c.identityAllowed {
		if !trust.IsProxy(head.Origin.Client) {
			o.Address = head.Origin.Client
		}
		if who.Identity.Authenticated() {
			o.Subject, o.Key = who.Identity.GlobalSubject(), who.KeyID()
			o.MemberOf, o.Maker = who.Identity.MemberOf(), who.PersonOfKey()
		}
	}
	if o.Signals&detector.AuthFailure != 0 {
		o.Agent = rec.UserAgent
		o.Credential = c.failedCredential()
		switch {
		case !c.isRejectedRead():
		case who.IsVerified():
			o.Guess = c.guessOfRead()
			o.ByService = true
		case c.wasAskedForPassword():
			o.Guess = c.guessOfRead()
		}
	}
	return o
}

// failedCredential returns the [detector.Observation.Credential]. All verified tokens of one account are one
// credential, because many clients renew theirs after each 401.
func (c *Check) failedCredential() string {
	who := c.caller
	if who.HadGenuineToken() && who.IsVerified() {
		return who.Tenant + "\n" + who.Identity.GlobalSubject()
	}
	return cmp.Or(who.Credential.Text, header.Single(c.head.Field("Authorization")))
}

// attempt returns what a finished request with these signals shows about a log-in. Forms go on with 302 or 303. Other
// redirects only correct the address, which a broken log-in does too.
func (c *Check) attempt(signals detector.Signal) detector.Attempt {
	rec := c.record
	accepted := rec.Status/100 == 2 || rec.Status == http.StatusFound || rec.Status == http.StatusSeeOther
	switch {
	case rec.Method != http.MethodPost || rec.Origin != response.FromUpstream:
	case signals == 0 && accepted && !c.mentionsGrant("refresh_token"): // that works without any password
		return detector.AttemptAccepted
	case signals&detector.AuthFailure != 0 && c.isLogin(c.head.Path):
		return detector.AttemptFailed
	}
	return 0
}

// mentionsGrant reports whether a request to a token endpoint has the name of a grant anywhere in its body. A guesser
// gains nothing by adding one.
func (c *Check) mentionsGrant(name string) bool {
	return c.tokenRequest != nil && bytes.Contains(c.tokenRequest.copied, []byte(name))
}

// AddVerdict adds the firewall's verdict, which may come after the observation. An attack counts even if it is only
// detected.
func AddVerdict(o *detector.Observation, rec *telemetry.Record) {
	if rec.WAF != nil && rec.WAF.Attack {
		o.Signals |= detector.Attack
	}
}

// ObserveMalformed reports to the detector a request whose head the server could not parse. If it came through a
// trusted proxy, its client is unknown, and it is not reported.
func (r *Rules) ObserveMalformed(rec *telemetry.Record, trust *inbound.Trust) {
	view := r.View()
	if r.node.Detector == nil || trust.IsProxy(rec.Client) || view.allowsAddress(rec.Client, rec.Time) {
		return
	}
	r.node.Detector.Observe(&detector.Observation{
		Time: rec.Time, Address: rec.Client, RequestID: rec.RequestID, Signals: detector.Malformed,
	})
}

// NotePathTooLong makes the request's 414 count as malformed, because its path was expensive to read, and no rate limit
// has seen it. A customer's query that only exceeds a route's limit does not count.
func (c *Check) NotePathTooLong() { c.pathTooLong = true }

// signals returns the signals of a finished request about its sender, and its [detector.Observation.Guess]. A request
// that a ban rejected has no new signals. The head of a tunnel is detached by now.
func (c *Check) signals(authorizer Authorizer) (detector.Signal, detector.Guess) {
	rec := c.record
	switch rec.Origin {
	case reject.Blocked.Word, reject.AbnormalUsage.Word:
		return 0, 0
	case reject.QuotaExceeded.Word:
		return detector.Limited, 0
	case reject.TargetTooLong.Word:
		if c.pathTooLong {
			return detector.Malformed, 0
		}
	case reject.BadRequest.Word:
		if c.caller.HadMalformedCredential() {
			return detector.Refused, 0 // a client's mistake, which guesses nothing
		}
		return detector.Malformed, 0
	}
	if c.head.Preflight && rec.Status != http.StatusNotFound {
		return 0, 0 // it has no credential, and services reject it in many ways
	}
	if c.isFailedLogin() {
		return detector.AuthFailure | detector.Refused, 0
	}
	switch rec.Status {
	case http.StatusUnauthorized:
		return c.signalsOf401(authorizer)
	case http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed:
		return detector.Refused, 0
	}
	return 0, 0
}

// signalsOf401 is signals for a request that the gateway or an authorizer has rejected with 401.
func (c *Check) signalsOf401(authorizer Authorizer) (detector.Signal, detector.Guess) {
	credential, account := authorizer.Presented()
	askedAuthorizer := account != nil
	switch {
	case !c.caller.HadCredential():
		return detector.Refused, 0 // it guesses nothing, but may be part of a scan
	case c.caller.HadGenuineToken() && (c.caller.HadFailure() || !askedAuthorizer):
		return 0, 0 // a customer with an old token, or a mistake in the configuration
	case authorizer.PresentedOnlyJWTs():
		return detector.Refused, 0 // nobody can guess a signature, but a scanner can send any token
	}
	guess := detector.GuessOf(slices.Concat(c.caller.Presented(), credential, account))
	return detector.AuthFailure | detector.Refused, guess
}

// isFailedLogin reports whether a service's own log-in has rejected the request. The gateway does not know where the
// password was, so the request's credentials do not tell whether it is a repeat.
func (c *Check) isFailedLogin() bool {
	rec := c.record
	switch {
	case rec.Origin != response.FromUpstream:
		return false
	case rec.Status == http.StatusUnauthorized:
		return true
	case rec.Method != http.MethodPost:
		return false
	case !c.hasStatusOfFailedLogin():
		return false
	}
	b := c.tokenRequest
	whole := b != nil && int64(len(b.copied)) == c.head.HTTP.ContentLength
	return !whole || !detector.IsPoll(header.MediaType(c.head.HTTP.Header), b.copied)
}

// hasStatusOfFailedLogin reports whether the status means a failed login at the path, in one of its known readings.
func (c *Check) hasStatusOfFailedLogin() bool {
	anonymous := !c.caller.Identity.Authenticated()
	failsAt := func(path string) bool { return c.rules.detector.IsFailedLogin(path, c.record.Status, anonymous) }
	return failsAt(c.head.Path) || slices.ContainsFunc(c.otherPaths, failsAt)
}

// CopyBody keeps a small body that the detector needs. That of a PROPFIND tells whether it is a repeat, and that of a
// request to a token endpoint tells what kind it is.
func (c *Check) CopyBody(b *body.Request) {
	r := c.head.HTTP
	switch {
	case r.ContentLength <= 0:
	case r.ContentLength <= maxPropfindBytes && r.Method == "PROPFIND" && c.beginsWebDAV():
		c.propfind = new(copiedBody)
		b.Filter(c.propfind)
	case r.ContentLength <= detector.MaxPollBytes && r.URL.RawQuery == "" && c.rules.detector.MayBePolled(c.head.Path):
		c.tokenRequest = new(copiedBody)
		b.Filter(c.tokenRequest)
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
