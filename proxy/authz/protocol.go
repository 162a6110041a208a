package authz

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/fieldname"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

// Protocol is how one authorizer is asked and understood. It is safe for concurrent use.
type Protocol struct{ conf.Authorizer }

// IsOPA reports whether the authorizer gets the request as JSON, with the content of its body.
func (p *Protocol) IsOPA() bool { return p.Protocol == conf.OPA }

// Request is what an authorizer decides about.
type Request struct {
	Method, Scheme, Host string
	Path, Query          string // escaped
	Client               string // address
	Body                 []byte
	Caller               *Caller // nil: the gateway has verified none

	Start    time.Time
	Affinity uint64   // chooses the endpoint of an authorizer with balance: hash
	CacheKey []string // identifies the route and the caller's credentials
}

// Caller is what a credential has proved.
type Caller struct {
	Tenant      string         `json:"tenant,omitempty"`
	Tier        string         `json:"tier,omitempty"`
	Subject     string         `json:"subject,omitempty"`
	Permissions []string       `json:"permissions,omitempty"`
	Claims      map[string]any `json:"claims,omitempty"`
}

func (r *Request) target() string {
	if r.Query == "" {
		return r.Path
	}
	return r.Path + "?" + r.Query
}

// Subrequest is a request to an authorizer.
type Subrequest struct {
	Method, Target string
	Header         http.Header
	Body           []byte
}

// describing are the fields from which some authorizer learns what it is asked about. Each reads another choice of
// them, so a client may send none.
var describing = fieldname.Patterns{
	"X-Forwarded-Method", "X-Forwarded-Uri", "X-Forwarded-Url", "X-Forwarded-Path", "X-Forwarded-Query",
	"X-Forwarded-Scheme", "X-Forwarded-Ssl", "X-Forwarded-Server", "X-Forwarded-Port", "X-Forwarded-Tls-*",
	"X-Forwarded-Client-Cert", "X-Original-*", "X-Envoy-*", "X-Scheme", "X-Auth-Request-Redirect", "X-Authelia-Url",
}

// framing are the fields of a message that do not hold for another one with the same content.
var framing = fieldname.Patterns{
	"Connection", "Content-Length", "Expect", "Http2-Settings", "Keep-Alive", "Proxy-Connection", "Te", "Trailer",
	"Transfer-Encoding", "Upgrade",
}

// Sends reports whether the authorizer gets a field of the client.
func (p *Protocol) Sends(name string) bool {
	return !describing.Has(name) && !framing.Has(name) &&
		(p.SendHeaders == nil || fieldname.Patterns(p.SendHeaders).Has(name))
}

// Describe adds to h the fields that tell the authorizer about r.
func (p *Protocol) Describe(h http.Header, r *Request) {
	set := func(name, value string) { h[name] = []string{value} }
	// One address and no list, because authorizers take the first, which the client may have written.
	set("X-Forwarded-For", r.Client)
	set("X-Real-Ip", r.Client)
	set("X-Forwarded-Proto", r.Scheme)
	set("X-Forwarded-Host", r.Host)
	switch p.Protocol {
	case conf.AuthRequest:
		set("X-Original-Method", r.Method)
		set("X-Original-Uri", r.target())
		set("X-Original-Url", r.Scheme+"://"+r.Host+r.target())
		fallthrough
	case conf.ForwardAuth:
		set("X-Forwarded-Method", r.Method)
		set("X-Forwarded-Uri", r.target())
		set("X-Forwarded-Port", portOf(r))
	}
}

func portOf(r *Request) string {
	if i := strings.LastIndexByte(r.Host, ':'); i > strings.LastIndexByte(r.Host, ']') {
		return r.Host[i+1:]
	}
	if r.Scheme == "https" {
		return "443"
	}
	return "80"
}

// Subrequest returns the subrequest about r, whose header for the authorizer is h.
func (p *Protocol) Subrequest(r *Request, h http.Header) (Subrequest, error) {
	q := Subrequest{Method: http.MethodGet, Target: p.Path, Header: h, Body: r.Body}
	switch {
	case p.Protocol == conf.OPA:
		return p.opaSubrequest(r, h)
	case p.Protocol == conf.ExtAuthz:
		q.Method, q.Target = r.Method, strings.TrimSuffix(p.Path, "/")+r.target()
	case p.KeepMethod:
		q.Method = r.Method
	}
	return q, nil
}

// Result is what an authorizer has decided.
type Result struct {
	Verdict telemetry.Verdict
	Status  int   // of the authorizer's response; 0: there was none
	Cause   error // why it failed, or more about a refusal; may be nil

	Copied   http.Header    // for the service, if it allows
	Cookies  []string       // lines of Set-Cookie for the client
	Identity *auth.Identity // whom it has named; nil: nobody

	// Denial is for the client. Without one, the gateway writes its own refusal: 401 if Unauthenticated is set.
	Denial          *Denial
	Unauthenticated bool
	Challenges      []string // lines of WWW-Authenticate
	Location        string   // where the authorizer wants a client to sign in

	uncacheable bool // it sets a cookie, or says that it must not be cached
}

// Denial is an authorizer's own response for the client.
type Denial struct {
	Status int
	Header http.Header
	Body   []byte
}

// Read returns the meaning of an authorizer's response. It may keep the texts in h, and body.
func (p *Protocol) Read(status int, h http.Header, body []byte) *Result {
	r := &Result{Status: status}
	switch {
	case p.Protocol == conf.OPA:
		p.readOPA(r, body)
	case status == http.StatusOK, status/100 == 2 && p.Protocol != conf.ExtAuthz:
		p.allow(r, h)
	case p.Protocol == conf.AuthRequest && (status == http.StatusUnauthorized || status == http.StatusForbidden):
		p.deny(r, status, h)
	case p.Protocol == conf.AuthRequest:
		r.fail("it answered %d, but auth_request knows only 2xx, 401 and 403", status)
	case status >= http.StatusInternalServerError:
		r.fail("it answered %d", status)
		if p.Protocol == conf.ForwardAuth {
			r.Denial = newDenial(status, h, body)
		}
	default:
		p.deny(r, status, h)
		r.Denial = newDenial(status, h, body)
	}
	noStore := slices.ContainsFunc(h["Cache-Control"], func(v string) bool { return strings.Contains(v, "no-store") })
	if noStore || h["Set-Cookie"] != nil || status == http.StatusTooManyRequests {
		r.uncacheable = true
	}
	return r
}

func (r *Result) fail(format string, args ...any) {
	r.Verdict, r.Cause = telemetry.Failed, fmt.Errorf(format, args...)
}

func (p *Protocol) allow(r *Result, h http.Header) {
	r.Verdict = telemetry.Allowed
	for name, values := range h {
		if fieldname.Patterns(p.CopyHeaders).Has(name) && !framing.Has(name) {
			if r.Copied == nil {
				r.Copied = http.Header{}
			}
			r.Copied[name] = slices.Clone(values)
		}
	}
	r.Cookies = p.cookies(h)
}

func (p *Protocol) deny(r *Result, status int, h http.Header) {
	r.Verdict = telemetry.Refused
	r.Cookies = p.cookies(h)
	if status == http.StatusUnauthorized {
		r.Unauthenticated = true
		r.Challenges = slices.Clone(h["Www-Authenticate"])
		r.Location = h.Get("Location")
	}
}

// cookies returns the lines of Set-Cookie that the authorizer may send to the client.
func (p *Protocol) cookies(h http.Header) (lines []string) {
	for _, line := range h["Set-Cookie"] {
		name, _, _ := strings.Cut(line, "=")
		matches := func(pattern string) bool {
			if prefix, wildcard := strings.CutSuffix(pattern, "*"); wildcard {
				return strings.HasPrefix(name, prefix)
			}
			return name == pattern
		}
		if slices.ContainsFunc(p.Cookies, matches) {
			lines = append(lines, line)
		}
	}
	return lines
}

func newDenial(status int, h http.Header, body []byte) *Denial {
	r := &Denial{Status: status, Header: make(http.Header, len(h)), Body: body}
	for name, values := range h {
		if !framing.Has(name) && name != "Date" { // it may be cached
			r.Header[name] = slices.Clip(slices.Clone(values))
		}
	}
	return r
}
