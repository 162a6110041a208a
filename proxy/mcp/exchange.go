package mcp

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"sluice/proxy/body"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/quota"
	"sluice/proxy/reject"
	"sluice/proxy/rewrite"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

// Request has the parts of a request that the guard uses.
type Request struct {
	Head           *inbound.Head
	Body           *body.Request
	Caller         *caller.Caller
	Quota          *quota.Admission
	Payment        *quota.Payment
	Record         *telemetry.Record
	ResponseHeader http.Header
}

// Exchange is one request to an MCP server. It belongs to the request's goroutine.
type Exchange struct {
	Request

	guard *Guard

	checked   bool // Admit was called
	message   message
	session   session
	sealedID  string // of the session, as the client has it
	rule      *rule  // of a call's target; nil: there is none
	answer    answer
	countedAs string // see Operation

	usedID     CallID // 0: the id of the message is not noted
	releasedID bool
}

// Begin begins the exchange of a request.
func (g *Guard) Begin(r Request) *Exchange { return &Exchange{Request: r, guard: g} }

// Admit checks the request. It returns the limits and the cost that apply to it, also with a rejection if the message
// was understood, and else nil.
func (x *Exchange) Admit() (*quota.Route, *reject.Rejection) {
	x.checked = true
	if rej := x.guard.checkHead(x.Head, x.ResponseHeader); rej != nil || x.Head.Preflight {
		return nil, rej
	}
	if rej := x.readMessage(); rej != nil {
		return nil, rej
	}
	m, counted := &x.message, x.guard.free
	switch {
	case m.method.extension:
		counted = x.guard.plain
	case m.method.call:
		x.rule = x.guard.find(m.targets[0])
		counted = cmp.Or(x.rule.quota, x.guard.plain)
	}
	if m.method.call {
		x.Quota.UseTerms(quota.Returnable)
	} else if x.countSetUp() {
		x.Quota.UseTerms(quota.Waived)
	}
	x.Record.Operation = x.operation()
	if rej := x.openSession(); rej != nil {
		return counted, rej
	}
	for _, t := range m.targets {
		r := x.rule
		if r == nil {
			r = x.guard.find(t)
		}
		if rej := x.checkRights(t, r); rej != nil {
			return counted, rej
		}
	}
	return counted, nil
}

func (g *Guard) find(t target) *rule { return g.tables[t.kind].find(t.name) }

func (x *Exchange) readMessage() *reject.Rejection {
	r, m := x.Head.HTTP, &x.message
	switch r.Method {
	case http.MethodGet:
		m.method = openStream
		return nil
	case http.MethodDelete:
		m.method = endSession
		return nil
	}
	if body.Exists(r) {
		result, err := x.Body.ReadAll(x.guard.maxBody)
		if err != nil {
			return reject.UnreadBody(err)
		}
		if result != body.Complete || len(x.Body.Bytes()) > x.guard.maxBody {
			return reject.OverMaxBody(int64(x.guard.maxBody))
		}
	}
	f := m.read(x.Body.Bytes(), x.guard.extensions)
	if m.method == subscribe && isStateless(r.Header) { // whatever its params are
		f = &fault{codeNoMethod, "subscriptions/listen has replaced this method"}
	}
	if f == nil {
		f = m.checkMirrors(r.Header)
	}
	if f == nil {
		return nil
	}
	rej := &reject.Rejection{Code: reject.BadRequest, Detail: "The MCP message is rejected: " + f.text + ".", Cause: f}
	if f.code == codeNoMethod && m.id != "" {
		rej.Code = reject.NoOperation
	}
	return rej
}

var (
	foreignSession = reject.Because(reject.NoSession, errors.New("mcp: the session id was not sealed for this caller"))
	// EndpointGone rejects a request whose session is at an endpoint that the service no longer has.
	EndpointGone = reject.Because(reject.NoSession, errors.New("mcp: the endpoint of the session is gone"))
)

func (x *Exchange) openSession() *reject.Rejection {
	ids := x.Head.Field(sessionField)
	if len(ids) == 0 || slices.Equal(ids, []string{""}) {
		return nil
	}
	x.sealedID = header.Single(ids)
	var ok bool
	x.session, ok = x.guard.node.open(x.sealedID, x.Caller)
	if !ok {
		return foreignSession
	}
	return nil
}

// Endpoint returns the id of the endpoint that has the request's session. ok is false without a session.
func (x *Exchange) Endpoint() (id uint64, ok bool) { return x.session.endpoint, x.session.id != "" }

// InOpenAPI returns false, because a service's OpenAPI document describes only its other routes.
func (*Exchange) InOpenAPI() bool { return false }

// Listens reports whether the client waits for whatever the server may have to report. Such a stream can be quiet for
// hours, because keep-alives are optional. The Go client gives up its session if the stream keeps ending.
func (x *Exchange) Listens() bool {
	return x.message.method == openStream || x.message.method == listen
}

// checkRights rejects a caller who may not use the target, which has the rule r.
func (x *Exchange) checkRights(t target, r *rule) *reject.Rejection {
	v := r.judge(x.Caller)
	if v == allowed {
		return nil
	}
	what := "The " + kinds[t.kind].word + " " + t.name
	rej := &reject.Rejection{Code: reject.Unavailable}
	switch v {
	case denied:
		rej.Detail = what + " is not available to this caller."
	case outsidePlan:
		rej.Detail = what + " is not in this caller's tier. It needs the tier " + strings.Join(r.Tiers, " or ") + "."
	case needsLogin:
		rej.Code, rej.Detail = reject.Unauthenticated, what+" needs a credential."
		rej.Challenge = auth.Challenge(nil) + scopeParameter(scopesOf(x.guard.scopes, r.Require))
	case lacksPermission:
		rej.Code = reject.Forbidden
		rej.Detail = what + " needs these permissions: " + strings.Join(r.Require, ", ") + "."
		missing := auth.Insufficient(scopesOf(x.guard.require, r.Require)).For(x.Caller.Identity)
		rej.Cause = missing
		if canStepUp(x.Caller) {
			rej.Challenge = auth.Challenge(missing)
		}
	}
	if r == unclear {
		rej.Cause = errUnclear
	}
	return rej
}

var errUnclear = errors.New("mcp: in another case or spelling, the name has another rule")

// canStepUp reports whether the caller could come back with more permissions by logging in again.
func canStepUp(who *caller.Caller) bool {
	return who.Identity != nil && who.Identity.Method == auth.MethodJWT
}

// SetFields completes the request to the service, which all stages have admitted.
func (x *Exchange) SetFields(out *rewrite.Request) {
	m := &x.message
	if m.method == nil { // a preflight
		out.Set(sessionField, "")
		return
	}
	if x.session.id != "" {
		out.Set(sessionField, x.session.id)
	}
	if m.method.call || m.id != "" || x.filtersLists() {
		out.Set("Accept-Encoding", "identity")
	}
	x.useID()
	if m.cancels != "" || (m.method == endSession && x.session.id != "") {
		x.announce(m.cancels)
	}
}

// Response changes the response that an endpoint has sent. The error is an [*UnreadableList], or that of reading.
func (x *Exchange) Response(status int, h http.Header, b *body.Response, endpoint uint64) error {
	switch id := header.Single(h[sessionField]); id {
	case "":
		delete(h, sessionField)
	case x.session.id:
		h[sessionField] = []string{x.sealedID}
	default:
		h[sessionField] = []string{x.guard.node.seal(session{endpoint, id}, x.Caller)}
	}
	if status/100 != 2 || b.DeclaredEmpty() || !x.filtersLists() {
		return nil
	}
	return x.filterResponse(h, b)
}
