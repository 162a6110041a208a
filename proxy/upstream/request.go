package upstream

import (
	"io"
	"net/http"
	"net/textproto"
	"time"

	"sluice/internal/fieldname"
	"sluice/internal/memory"
	"sluice/proxy/wire/h1"
)

// Field is one header field line. Name is in canonical form.
type Field struct{ Name, Value string }

// Timeouts bound the stages of one try; 0 means no bound. The registry's ticker enforces them, so an exchange
// ends up to two ticks late and never early.
type Timeouts struct {
	// Connect bounds the wait for a free connection, and then the making of one: TCP and TLS.
	Connect time.Duration
	// Reach is a shorter bound for the same without TLS, for a request that can go to another endpoint.
	Reach time.Duration
	// Header bounds the time from the last byte of the request that the upstream accepted to the end of the
	// response head.
	Header time.Duration
	// Idle is how long no byte of a body, or of a tunnel in either direction, may move. Time in which the
	// client reads the response does not count.
	Idle time.Duration
}

// reach returns the bound for a free connection, and for TCP.
func (t *Timeouts) reach() time.Duration {
	if t.Reach > 0 && (t.Connect == 0 || t.Reach < t.Connect) {
		return t.Reach
	}
	return t.Connect
}

// Client is the one for whom a request is sent. The goroutine of the exchange asks it after a failure.
type Client interface {
	// GaveUp reports whether the client has disconnected, or a deadline has passed that it gave the service. It must
	// not block.
	GaveUp() bool
}

// Rewinder is a body that keeps what was read of it, so that it can be sent again.
type Rewinder interface {
	// CanRewind reports whether all of the body is in memory. It may be called during a Read.
	CanRewind() bool
	// Rewind makes the next Read start at the beginning.
	Rewind()
}

// Request is one request to an upstream. For another try, the same value is given to Do again. It must not be
// changed during an exchange: from Do to its error, or to the end of Response.Close.
type Request struct {
	Method string
	Target string // origin-form, or *; the endpoint's path prefix is added in front
	Bare   bool   // the path of Target is empty, and has its slash only where the endpoint has no prefix
	Host   string // Host field; empty: the endpoint's own

	// Header is what the client sent. It is only read. Host, Content-Length, Transfer-Encoding, Expect and
	// fields for one hop (RFC 9110 §7.6.1, with those that Connection names) are not forwarded; "TE: trailers"
	// is.
	Header http.Header
	// Layout, if not nil, is that of Header: the order and spelling in which HTTP/1.1 writes its fields.
	Layout *h1.Layout
	// Drop has further fields of Header that are not forwarded. It may be nil.
	Drop *NameSet
	// Set is written after Header and replaces fields of the same names there. An entry with an empty value
	// only removes the field. A name may occur several times.
	Set []Field

	// Body is read once, from start to end, and not closed; nil: none. A body that is not small is read by
	// another goroutine than that of Do, until the exchange ends.
	Body io.Reader
	// BodyLength is the Content-Length: 0 for no body, -1 when it is unknown.
	BodyLength int64
	// Interrupt makes a blocked Read of Body return soon; what Body returns afterwards does not matter. It is
	// called when the exchange ends before Body does. Without it, the end of the exchange waits for the Read.
	Interrupt func()
	// Completes lets the body outlast a successful response: see [Response.Uploading].
	Completes bool
	// Trailer, if not nil, points to the trailer fields. It is read after Body has ended.
	Trailer *http.Header

	// Expect sends Expect: 100-continue. Body is then not read before the upstream sends 100 or a second has
	// passed.
	Expect bool
	// Upgrade is the protocol of an Upgrade request, such as "websocket"; empty: none. It is requested only
	// without a body, or with a small one of a single line.
	Upgrade string

	// PinnedConns, if not nil, has the connections on which Caller has logged in, and keeps that of a request which
	// [Request.LogsIn]. Without it, such a connection is closed.
	PinnedConns *PinnedConns
	Caller      string

	// MayRetry says that an idempotent request is tried again if the connection breaks and the [Budget] allows it.
	MayRetry bool
	// NewConn avoids the idle connections of HTTP/1.1. It is for the try after an [Error] with MaybeStale.
	NewConn bool

	// Client, if not nil, tells which failures are not held against the endpoint.
	Client Client

	// OutlastsClient keeps the call open if the context ends between the request's last byte and the response. Do
	// returns as usual, and the caller must await [Error.Abandoned].
	OutlastsClient bool

	// Memory is the account for large buffers, windows and copies of the exchange.
	Memory memory.Account

	Timeouts Timeouts
	// Deadline is when the response head must have arrived, over all tries; zero: none. The time that the
	// client needs to send a small body is added to it. It does not apply to a larger body, which is sent only
	// once and bounded by Timeouts.Header.
	Deadline time.Time

	buffered     *buffer // the small body, kept so that it can be sent again
	bufferedSize int
	logsIn       bool
	bodyRead     bool // Body was read and is not buffered
}

// field returns the values of one of the client's fields.
func (r *Request) field(name string) []string { return r.Layout.Values(r.Header, name) }

// CanResend reports whether another try can send the whole body. It may be called during an exchange.
func (r *Request) CanResend() bool { return !r.isStreamed() || r.canRewind() }

// expectsRetry reports whether another try may follow if the connection breaks, provided that the body allows it.
func (r *Request) expectsRetry() bool { return r.MayRetry && Idempotent(r.Method) }

func (r *Request) canRewind() bool {
	body, ok := r.Body.(Rewinder)
	return ok && body.CanRewind()
}

// rewind makes a body that was read unread, and reports whether it could.
func (r *Request) rewind() bool {
	if !r.canRewind() {
		return false
	}
	r.Body.(Rewinder).Rewind()
	r.bodyRead = false
	return true
}

// Release frees the request's buffer and clears the request for another use. No further try may follow.
func (r *Request) Release() {
	if r.buffered != nil {
		r.buffered.release()
	}
	*r = Request{}
}

// NameSet is an immutable set of canonical field names. Other spellings count, too: X_Tenant_Id and X.Tenant.Id
// are in the set when X-Tenant-Id is.
type NameSet struct {
	filter uint64
	names  map[string]struct{}
}

// NewNameSet returns the set of the names in canonical form.
func NewNameSet(names ...string) *NameSet {
	s := &NameSet{names: make(map[string]struct{}, len(names))}
	for _, name := range names {
		name = hyphened(textproto.CanonicalMIMEHeaderKey(name))
		s.names[name] = struct{}{}
		s.filter |= h1.NameBit(name)
	}
	return s
}

// Has reports whether the canonical name is in the set. A nil set is empty.
func (s *NameSet) Has(name string) bool {
	if s == nil || s.filter&h1.NameBit(name) == 0 {
		return false
	}
	_, ok := s.names[hyphened(name)]
	return ok
}

// hyphened returns the spelling of a name with hyphens. Some services cannot tell spellings apart, because they turn
// each field name into a variable (CGI, RFC 3875 §4.1.18; WSGI, PHP).
func hyphened(name string) string {
	if fieldname.IsPlain(name) {
		return name
	}
	return textproto.CanonicalMIMEHeaderKey(fieldname.Fold(name))
}
