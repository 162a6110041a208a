package proxy

import (
	"io"
	"net/http"

	"sluice/proxy/body"
	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/proxy/rewrite"
)

// protocol is the part of an exchange that depends on the messages inside HTTP. It is plainHTTP, unless the guard of an
// MCP server has seen the request. The request's goroutine calls the methods in this order, and skips those that the
// exchange does not reach. A failure calls End early, and only its first call counts.
type protocol interface {
	// InOpenAPI reports whether the OpenAPI document of the service describes such requests.
	InOpenAPI() bool
	// EndsOtherCall reports whether a call in flight may wait for this message, which must then not queue behind it.
	EndsOtherCall() bool
	// SetFields completes the request to the service.
	SetFields(*rewrite.Request)
	// CancelsByLeaving reports whether a client cancels its call by disconnecting, so the service must notice that.
	CancelsByLeaving() bool
	// Watch looks at the head of the response. It returns the writer for a copy of the body, or nil.
	Watch(status int, h http.Header) io.Writer
	// Response changes the response of an endpoint, and may wait for its body.
	Response(status int, h http.Header, b *body.Response, endpoint uint64) error
	// IsCall reports whether a stream is the response to one call, which may outlast the caller's token.
	IsCall() bool
	// Listens reports whether a stream of events may be quiet for any time.
	Listens() bool
	// EndBody says that no more of the body comes.
	EndBody()
	// End ends the payment.
	End(outcome.Outcome)
	// LastEvent returns an event that tells the client of a broken stream, or nil.
	LastEvent() []byte
	// Operation returns the name of the request in metrics, or "" if the messages give it none.
	Operation() string

	// Translate returns a rejection in the form that the client needs. It may be called at any step.
	Translate(rej *reject.Rejection, explanationURL string) *reject.Rejection
}

// plainHTTP is the protocol of a request whose messages pass unchanged.
type plainHTTP struct{ req *request }

func (p plainHTTP) Watch(status int, h http.Header) io.Writer {
	req := p.req
	tap := req.payment.MeterResponse(status, h)
	if body.StreamOf(h) == body.NoStream {
		return tap
	}
	req.stream.Begin(h, req.body.Account(), &req.body, tap)
	req.checkCallStatus()
	return &req.stream
}

// Translate changes the protocol of a request to an MCP server that is rejected before the guard has seen it.
func (p plainHTTP) Translate(rej *reject.Rejection, explanationURL string) *reject.Rejection {
	if guard := p.req.mcpGuard(); guard != nil {
		return p.req.beginMCP(guard).Translate(rej, explanationURL)
	}
	return rej
}

func (p plainHTTP) EndBody()              { p.req.stream.End() }
func (p plainHTTP) End(o outcome.Outcome) { p.req.payment.End(o) }

func (plainHTTP) InOpenAPI() bool                                         { return true }
func (plainHTTP) EndsOtherCall() bool                                     { return false }
func (plainHTTP) CancelsByLeaving() bool                                  { return false }
func (plainHTTP) SetFields(*rewrite.Request)                              {}
func (plainHTTP) Response(int, http.Header, *body.Response, uint64) error { return nil }
func (plainHTTP) IsCall() bool                                            { return false }
func (plainHTTP) Listens() bool                                           { return false }
func (plainHTTP) LastEvent() []byte                                       { return nil }
func (plainHTTP) Operation() string                                       { return "" }
