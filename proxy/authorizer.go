package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/fieldname"
	"sluice/proxy/authz"
	"sluice/telemetry"
)

// authorizer is a compiled service that decides about requests.
type authorizer struct {
	authz.Protocol
	name    string
	service *service
	set     []fieldTemplate
	signIn  *template    // nil: none, or the answer names the address
	kept    *authz.Cache // nil: answers are not kept
	trouble *authorizerTrouble
	metrics *telemetry.AuthorizerMetrics
}

// authorizerTrouble has the last failure of an authorizer. It outlives configurations.
type authorizerTrouble struct {
	last     atomic.Pointer[authorizerFailure]
	warnings telemetry.Throttle
}

type authorizerFailure struct {
	at    time.Time
	cause error
}

// authorizerTroubleTime is how long a failure is reported.
const authorizerTroubleTime = 30 * time.Second

func (c *compiler) authorizers() {
	if len(c.doc.Authorizers) == 0 {
		return
	}
	c.out.authorizers, c.reserved = map[string]*authorizer{}, map[string][]string{}
	for name, settings := range c.doc.Authorizers {
		a := &authorizer{
			Protocol: authz.Protocol{Authorizer: settings}, name: name, trouble: new(authorizerTrouble),
			service: c.serviceNamed("authorizers."+name+".service", settings.Service),
			set:     c.fieldChanges(&conf.FieldChanges{Set: settings.SetHeaders}, new(route), true).set,
			metrics: c.g.deps.Metrics.Authorizer(name),
		}
		if was := c.g.live().authorizers[name]; was != nil {
			a.trouble = was.trouble
		}
		if to := settings.SignIn; to != "" && to != conf.SignInAtLocation {
			a.signIn = c.template(to, inURL, "", nil)
			a.signIn.escapeQuery()
		}
		if settings.Cache != nil {
			a.kept = new(authz.Cache)
		}
		c.allClaims = c.allClaims || settings.Protocol == conf.OPA
		c.out.authorizers[name] = a
	}
	for _, r := range c.doc.Routes {
		// A service verifies credentials itself, so its other routes may bring those of clients.
		names := slices.DeleteFunc(slices.Clone(c.doc.Authorizers[r.Authorizer].CopyHeaders),
			fieldname.Patterns{"Authorization", "Cookie"}.Has)
		for _, service := range r.Services() {
			all := append(c.reserved[service], names...)
			slices.Sort(all)
			c.reserved[service] = slices.Compact(all)
		}
	}
}

// consult lets the authorizer decide about each reading of the request. The headers and cookies are those of the first
// answer, or of the one that refuses.
func (g *Gateway) consult(req *request, a *authorizer, readings []reading) *refusal {
	about := authz.Request{
		Scheme: req.origin.scheme, Host: req.origin.host, Query: req.r.URL.RawQuery, Client: req.origin.client.String(),
	}
	if id := req.identity; id.Authenticated() {
		about.Caller = &authz.Caller{
			Tenant: req.tenant, Tier: req.tierName(), Subject: id.Subject,
			Permissions: id.Permissions, Claims: id.Claims(),
		}
	}
	if a.Body > 0 && hasBody(req.r) {
		var ref *refusal
		if about.Body, ref = req.bodyFor(a); ref != nil {
			return ref
		}
	}
	var first *authz.Answer
	for _, r := range readings {
		about.Method, about.Path = r.method, r.path
		answer := g.answerOf(req, a, &about)
		if answer.Verdict != telemetry.Allowed {
			req.decided.answer = answer
			return g.refuseFor(req, a, answer)
		}
		first = cmp.Or(first, answer)
	}
	req.decided.answer = first
	return nil
}

// bodyFor returns the whole body, because an authorizer must not decide about a part. OPA gets it unpacked.
func (req *request) bodyFor(a *authorizer) ([]byte, *refusal) {
	held, limit := &req.buffered, int(a.Body)
	held.notInspected = "" // the limit of an earlier stage was another one
	if ref := req.readBody(limit); ref != nil {
		return nil, ref
	}
	held.notInspected = "" // and so is that of a later one
	if held.pooled == nil || held.rest != nil || len(held.buf) > limit {
		return nil, refusedSize
	}
	if a.Authorizer.Protocol != conf.OPA {
		return held.buf, nil
	}
	coding := req.field("Content-Encoding")
	switch text, err := decodeBody(req.r.Header, held.buf, limit); {
	case err != nil:
		return nil, &refusal{code: codeBodyTooLarge, cause: err,
			detail: "The request body cannot be unpacked within the size that this route accepts."}
	case text != nil:
		return text, nil
	case coding != nil && !strings.EqualFold(single(coding), "identity"):
		return nil, &refusal{code: codeMediaType, detail: "The Content-Encoding of the body cannot be read here."}
	}
	return held.buf, nil
}

// answerOf returns the answer from the cache, or asks for it.
func (g *Gateway) answerOf(req *request, a *authorizer, about *authz.Request) (answer *authz.Answer) {
	x := questions.Get().(*question)
	defer x.release()
	req.describe(x.header, a, about)
	d := &req.decided.Decision
	defer func() { d.Authorizer, d.Answer, d.Status = a.name, answer.Verdict, answer.Status }()

	var key authz.Key
	keeps := a.kept != nil && about.Caller != nil
	if keeps {
		key = a.Key(about, x.header, req.route.name, req.credential.Text, single(req.field("Authorization")),
			req.clientCertificate(), req.identity.Issuer, req.identity.Subject, req.tenant, about.Caller.Tier)
		if answer = a.kept.Get(key, req.start); answer != nil {
			d.Kept = true
			a.metrics.Kept(answer.Verdict)
			return answer
		}
	}
	began := time.Now()
	answer, err := x.ask(req, a, about)
	took := time.Since(began)
	d.Kept, d.Took = false, d.Took+took
	req.transferTime += took // it is neither the gateway's time nor that of the route's service
	if err != nil {
		if answer = (&authz.Answer{Verdict: telemetry.Failed, Cause: err}); req.r.Context().Err() != nil {
			return answer // the client has gone, which says nothing about the authorizer
		}
	}
	a.metrics.Asked(answer.Verdict, took)
	if answer.Verdict == telemetry.Failed {
		a.trouble.last.Store(&authorizerFailure{time.Now(), answer.Cause})
		a.trouble.warnings.Warn(g.deps.Log, "an authorizer fails, so its routes refuse requests",
			slog.String(telemetry.KeyName, a.name), slog.String(telemetry.KeyError, answer.Cause.Error()))
	}
	if keeps {
		a.kept.Put(key, answer, began.Add(a.Cache.For.Std()))
	}
	return answer
}

// clientCertificate returns the certificate with which the connection was made, or "".
func (req *request) clientCertificate() string {
	if state := req.r.TLS; state != nil && len(state.PeerCertificates) > 0 {
		return string(state.PeerCertificates[0].Raw)
	}
	return ""
}

// describe writes the header from which the authorizer learns about the request.
func (req *request) describe(h http.Header, a *authorizer, about *authz.Request) {
	for name, values := range req.r.Header {
		if a.Sends(name) && !(*clientFields)(req).Hides(name) {
			h[name] = values
		}
	}
	a.Describe(h, about)
	req.out.Set = req.setFields[:0]
	req.setIdentity()
	req.setCertificate()
	for _, f := range a.set {
		req.setField(f.name, f.text.orEmpty(req))
	}
	for _, f := range req.out.Set {
		maps.DeleteFunc(h, func(name string, _ []string) bool { return fieldname.Same(name, f.Name) })
		if f.Value != "" {
			h[f.Name] = []string{f.Value}
		}
	}
	clear(req.out.Set)
	req.out.Set = nil
}

// refuseFor answers a request that the authorizer has not allowed.
func (g *Gateway) refuseFor(req *request, a *authorizer, answer *authz.Answer) *refusal {
	cause := fmt.Errorf("the authorizer %s refused", a.name)
	if answer.Cause != nil {
		cause = fmt.Errorf("the authorizer %s: %w", a.name, answer.Cause)
	}
	h, own := req.w.Header(), answer.Response
	ref := refuseCause(codeDenied, cause)
	switch location := req.signInAddress(a, answer); {
	case answer.Verdict == telemetry.Failed && req.r.Context().Err() != nil:
		req.recordClientGone(cause)
		return answered
	case answer.Verdict == telemetry.Failed:
		ref.code, ref.retry = codeNoDecision, time.Second
	case location != "":
		own = &authz.Response{Status: http.StatusFound, Header: http.Header{"Location": {location}}}
	case answer.Unauthenticated && own == nil:
		ref.code, ref.detail = codeUnauthenticated, "The route's authorizer asks for a credential."
		if answer.Challenges != nil {
			h["Www-Authenticate"] = slices.Clone(answer.Challenges)
		}
	}
	if own == nil {
		return ref
	}
	for name, values := range own.Header {
		h[name] = slices.Clone(values)
	}
	if h["Access-Control-Allow-Origin"] == nil {
		req.setRefusalCORS()
	}
	g.answer(req, own.Status, own.Body)
	req.record.Origin, req.record.Error = ref.code.word, cause.Error()
	return answered
}

// signInAddress returns where the client of a refused request can sign in, or "".
func (req *request) signInAddress(a *authorizer, answer *authz.Answer) string {
	switch {
	case !answer.Unauthenticated || a.SignIn == "":
		return ""
	case a.signIn == nil:
		return answer.Location
	}
	location, ok := a.signIn.text(req)
	if !ok {
		return ""
	}
	if !strings.Contains(strings.SplitN(a.SignIn, "?", 2)[0], "://") {
		location = localPath(location)
	}
	return location
}

// AuthorizerTrouble returns which authorizers have failed lately, or nil.
func (g *Gateway) AuthorizerTrouble(now time.Time) error {
	var texts []string
	for name, a := range g.live().authorizers {
		if f := a.trouble.last.Load(); f != nil && now.Sub(f.at) < authorizerTroubleTime {
			texts = append(texts, fmt.Sprintf("%s failed at %s: %v", name, f.at.Format(time.TimeOnly), f.cause))
		}
	}
	if texts == nil {
		return nil
	}
	slices.Sort(texts)
	return errors.New(strings.Join(texts, "; "))
}
