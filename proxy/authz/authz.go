// Package authz speaks the protocols of authorizers, the services that decide whether a request may pass. It writes
// the question, reads the answer, and keeps answers. The caller sends the question.
//
//	protocol      question                                             allows  refuses with
//	forward_auth  GET; X-Forwarded-Method, X-Forwarded-Uri             2xx     its own response
//	auth_request  GET; those, X-Original-Method, -URI and -URL         2xx     401 or 403; the body is the gateway's
//	ext_authz     the client's method; its path after the authorizer's 200     its own response, below 500
//	opa           POST; the request as JSON                            true    false, or a response in the result
//
// # Invariants
//
//  1. Only an answer that the protocol defines as allowing allows. All else refuses or fails.
//  2. No field of a question that describes the request comes from the client.
//  3. An [Answer] is immutable and shares no memory with a request, so it can be kept.
//
// Sources: the manuals of Traefik's forwardAuth, ngx_http_auth_request_module, Envoy's ext_authz filter, and OPA's data
// API and plugin for Envoy.
package authz

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/fieldname"
	"sluice/telemetry"
)

// Protocol is how one authorizer is asked and understood. It is safe for concurrent use.
type Protocol struct{ conf.Authorizer }

// Request is what an authorizer decides about.
type Request struct {
	Method, Scheme, Host string
	Path, Query          string // escaped
	Client               string // address
	Body                 []byte
	Caller               *Caller // nil: the gateway has verified none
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

// Question is a request to an authorizer.
type Question struct {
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

// Question returns the question about r, whose header for the authorizer is h.
func (p *Protocol) Question(r *Request, h http.Header) (Question, error) {
	q := Question{Method: http.MethodGet, Target: p.Path, Header: h, Body: r.Body}
	switch {
	case p.Protocol == conf.OPA:
		return p.opaQuestion(r, h)
	case p.Protocol == conf.ExtAuthz:
		q.Method, q.Target = r.Method, strings.TrimSuffix(p.Path, "/")+r.target()
	case p.KeepMethod:
		q.Method = r.Method
	}
	return q, nil
}

// Answer is what an authorizer has said.
type Answer struct {
	Verdict telemetry.Verdict
	Status  int   // of the authorizer's response; 0: there was none
	Cause   error // why it failed, or more about a refusal; may be nil

	Copied  http.Header // for the service, if it allows
	Cookies []string    // lines of Set-Cookie for the client

	// Response is for the client. Without one, the gateway writes its own refusal: 401 if Unauthenticated is set.
	Response        *Response
	Unauthenticated bool
	Challenges      []string // lines of WWW-Authenticate
	Location        string   // where the authorizer wants a client to sign in

	private bool // it must not be kept
}

// Response is an authorizer's own refusal.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// Read returns the meaning of an authorizer's response. It may keep the texts in h, and body.
func (p *Protocol) Read(status int, h http.Header, body []byte) *Answer {
	a := &Answer{Status: status}
	switch {
	case p.Protocol == conf.OPA:
		p.readOPA(a, body)
	case status == http.StatusOK, status/100 == 2 && p.Protocol != conf.ExtAuthz:
		p.allow(a, h)
	case p.Protocol == conf.AuthRequest && (status == http.StatusUnauthorized || status == http.StatusForbidden):
		p.refuse(a, status, h)
	case p.Protocol == conf.AuthRequest:
		a.fail("it answered %d, but auth_request knows only 2xx, 401 and 403", status)
	case status >= http.StatusInternalServerError:
		if a.fail("it answered %d", status); p.Protocol == conf.ForwardAuth {
			a.Response = response(status, h, body)
		}
	default:
		p.refuse(a, status, h)
		a.Response = response(status, h, body)
	}
	a.private = a.private || h["Set-Cookie"] != nil || status == http.StatusTooManyRequests ||
		slices.ContainsFunc(h["Cache-Control"], func(v string) bool { return strings.Contains(v, "no-store") })
	return a
}

func (a *Answer) fail(format string, args ...any) {
	a.Verdict, a.Cause = telemetry.Failed, fmt.Errorf(format, args...)
}

func (p *Protocol) allow(a *Answer, h http.Header) {
	a.Verdict = telemetry.Allowed
	for name, values := range h {
		if fieldname.Patterns(p.CopyHeaders).Has(name) && !framing.Has(name) {
			if a.Copied == nil {
				a.Copied = http.Header{}
			}
			a.Copied[name] = slices.Clone(values)
		}
	}
	a.Cookies = p.cookies(h)
}

func (p *Protocol) refuse(a *Answer, status int, h http.Header) {
	a.Verdict, a.Cookies = telemetry.Refused, p.cookies(h)
	if a.Unauthenticated = status == http.StatusUnauthorized; a.Unauthenticated {
		a.Challenges, a.Location = slices.Clone(h["Www-Authenticate"]), h.Get("Location")
	}
}

// cookies returns the lines of Set-Cookie that the authorizer may send to the client.
func (p *Protocol) cookies(h http.Header) (lines []string) {
	for _, line := range h["Set-Cookie"] {
		name, _, _ := strings.Cut(line, "=")
		if slices.ContainsFunc(p.Cookies, func(pattern string) bool {
			prefix, open := strings.CutSuffix(pattern, "*")
			return name == pattern || open && strings.HasPrefix(name, prefix)
		}) {
			lines = append(lines, line)
		}
	}
	return lines
}

func response(status int, h http.Header, body []byte) *Response {
	r := &Response{Status: status, Header: make(http.Header, len(h)), Body: body}
	for name, values := range h {
		if !framing.Has(name) && name != "Date" { // it may be kept for a time
			r.Header[name] = slices.Clip(slices.Clone(values))
		}
	}
	return r
}
