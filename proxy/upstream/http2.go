package upstream

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/wire/h1"
)

// http2Client sends requests over HTTP/2, by client connections of net/http. They are not in the pool, because each
// carries many exchanges.
type http2Client struct {
	mu      sync.Mutex // guards the following
	conns   []*http2Conn
	retired bool
}

// retire closes idle connections now, and busy ones when they become idle.
func (h *http2Client) retire() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.retired = true
	h.closeIdle()
}

func (h *http2Client) reinstate() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.retired = false
}

// end is called at the end of each exchange. It closes idle connections of a retired client.
func (h *http2Client) end(s *stream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.conns {
		if c.upload == s {
			c.upload = nil
		}
	}
	if h.retired {
		h.closeIdle()
	}
}

// stream is an exchange over HTTP/2.
type stream struct {
	cancel    context.CancelCauseFunc
	timeouts  Timeouts    // for a new connection
	body      *streamBody // nil: the request has no body
	large     bool        // the body is not buffered, and not gRPC's, whose servers read every stream
	probe     bool        // a health check
	exclusive bool        // it needs a connection for itself: see hasLargeHead
	response  *http.Response
	closeBody sync.Once     // of response; each Close returns the unread bytes to the connection's window
	unwatch   func() bool   // undoes closeOnAbort; nil: not needed
	sent      chan struct{} // closed when the transport has written the request, or given up; nil without a body
	closeSent sync.Once
	hooks     httptrace.ClientTrace

	// Only for a call that has a body or outlasts its client.
	progress atomic.Uint32 // streamUnwritten, streamWritten or streamAbandoned
	err      error         // of roundTrip

	account memory.Account
	conn    atomic.Pointer[pinglessConn] // of the current try; nil: none
	window  window                       // on conn

	interim sync.Mutex // held while On1xx runs, in a goroutine of the transport
	over    bool       // guarded by interim; On1xx is not called any more
}

// errAborted is the cause of a stream's context when the watchdog ended it.
var errAborted = errors.New("the exchange was aborted")

// doHTTP2 makes one try over HTTP/2.
func (in *Response) doHTTP2(ctx context.Context, out *Request) *Error {
	e := in.e
	if err := out.bufferBody(ctx, in); err != nil {
		return err
	}
	if out.bodyRead && !out.rewind() { // an earlier try over HTTP/1.1 has read it
		return &Error{Kind: ClientBody, Cause: errBodyGone}
	}
	if _, err := e.compose(nil, out); err != nil { // refuses what HTTP/1.1 cannot express
		return &Error{Kind: Invalid, Cause: err}
	}
	s := &stream{timeouts: out.Timeouts, account: out.Memory, probe: in.probe}
	if out.BodyLength != 0 {
		s.body = newStreamBody(out, &in.watchdog)
		s.large = out.isStreamed() && !out.isCall()
	}
	client := ctx
	var interrupted chan struct{}
	outlasts := out.outlastsClient()
	if outlasts {
		ctx = context.Background() // only the watchdog looks at the client
		interrupted = in.signalInterruption()
	}
	ctx, s.cancel = context.WithCancelCause(ctx)
	in.h2 = s
	in.watchdog.abort = func() {
		s.cancel(errAborted)
		if s.body != nil {
			s.body.cut() // the transport does not notice the context's end while it reads the body
		}
	}
	ctx = httptrace.WithClientTrace(ctx, s.trace(in.On1xx, outlasts))
	r := e.http2Request(ctx, out, s.body)
	s.exclusive = hasLargeHead(r)
	e.ensureActive()
	state := awaiting
	if out.isStreamed() {
		state = sending
	}
	in.watchdog.begin(client, out, state)
	e.watchdogs.add(&in.watchdog)
	var response *http.Response
	var err error
	if outlasts {
		response, err = in.roundTripApart(r, interrupted)
	} else {
		response, err = e.h2.roundTrip(e, r, s)
	}
	s.interim.Lock() // after a cancellation, RoundTrip returns while that goroutine still runs
	s.over = true
	s.interim.Unlock()
	if abandoned, ok := err.(*Error); ok {
		return abandoned
	}
	if err != nil {
		return in.http2Failed(err)
	}
	s.response = response
	s.window.length.Store(response.ContentLength)
	if s.body != nil {
		s.body.commit()
		s.closeOnAbort(ctx)
	}
	in.watchdog.enter(receiving)
	in.Status = response.StatusCode
	if in.Header == nil {
		in.Header = make(http.Header, len(response.Header))
	}
	clear(in.Header)
	maps.Copy(in.Header, response.Header)
	for name := range response.Trailer {
		in.Header["Trailer"] = append(in.Header["Trailer"], name)
	}
	announced := in.Header["Trailer"]
	h1.RemoveHopByHop(in.Header)
	if announced != nil {
		in.Header["Trailer"] = announced
	}
	in.BodyLength = response.ContentLength
	if out.Method == http.MethodHead || !h1.StatusAllowsBody(in.Status) {
		in.BodyLength, in.err = 0, io.EOF // the transport would miss the bytes that Content-Length describes
	}
	in.accepted = s.body != nil && !out.Expect && in.acceptsRest(out)
	in.judgeStatus()
	return nil
}

// closeOnAbort lets the end of ctx end a stream whose response has begun before the request's body was sent. While the
// transport waits for the upstream's window, it notices nothing but the closing of the response.
func (s *stream) closeOnAbort(ctx context.Context) {
	if s.progress.Load() != streamUnwritten {
		return
	}
	s.unwatch = context.AfterFunc(ctx, func() {
		if !s.body.hasFailed() { // or else the transport does not wait, and the client may still read the response
			s.closeResponse()
		}
	})
}

// closeResponse closes the response's body, or waits for the call that does.
func (s *stream) closeResponse() { s.closeBody.Do(func() { s.response.Body.Close() }) }

// trace returns what the transport calls for the stream.
func (s *stream) trace(on1xx func(int, http.Header), outlasts bool) *httptrace.ClientTrace {
	t := &s.hooks
	t.WroteHeaders = s.openWindow
	t.Got1xxResponse = func(status int, header textproto.MIMEHeader) error {
		s.interim.Lock()
		defer s.interim.Unlock()
		if on1xx != nil && !s.over && status != http.StatusContinue && status != http.StatusSwitchingProtocols {
			on1xx(status, http.Header(header))
		}
		return nil
	}
	if s.body != nil {
		s.sent = make(chan struct{})
	}
	if s.body != nil || outlasts {
		t.WroteRequest = s.wroteRequest
	}
	return t
}

func (s *stream) wroteRequest(info httptrace.WroteRequestInfo) {
	if info.Err == nil {
		s.progress.CompareAndSwap(streamUnwritten, streamWritten)
	}
	if s.sent != nil {
		s.closeSent.Do(func() { close(s.sent) })
	}
}

// useConn prepares the stream for a try on c.
func (s *stream) useConn(c *http2Conn) {
	s.closeWindow()
	s.window = window{loan: s.account.Reservation()}
	s.conn.Store(c.frames)
}

func (s *stream) openWindow() {
	if c := s.conn.Load(); c != nil {
		c.windows.open(&s.window)
	}
}

func (s *stream) closeWindow() {
	if c := s.conn.Swap(nil); c != nil {
		c.windows.close(&s.window)
	}
}

// Sizes of a head from which servers may reject it. nginx takes 8 KiB for a field, and Node.js 16 KiB in all.
const (
	largeFieldBytes = 7 << 10
	largeHeadBytes  = 15 << 10
)

// hasLargeHead reports whether the upstream may reject the head of a request for its size. A server that stops decoding
// a head has lost the state of HPACK, and ends the connection with all its streams.
func hasLargeHead(r *http.Request) bool {
	largest := len(r.URL.Opaque)
	sum := largest
	for name, values := range r.Header {
		for _, value := range values {
			largest = max(largest, len(name)+len(value))
			sum += len(name) + len(value)
		}
	}
	return largest > largeFieldBytes || sum > largeHeadBytes
}

// http2Request returns the request in the form that net/http's transport takes.
func (e *Endpoint) http2Request(ctx context.Context, out *Request, body *streamBody) *http.Request {
	prefix, rest := e.targetOf(out)
	u := &url.URL{Scheme: "http", Host: e.host, Opaque: prefix + rest}
	if e.secure {
		u.Scheme = "https"
	}
	if strings.HasPrefix(u.Opaque, "//") { // would be taken for a host; the transport removes this one again
		u.Opaque = "//" + e.hostOf(out) + u.Opaque
	}
	header := make(http.Header, len(out.Header)+len(out.Set))
	pass := newHeaderFilter(out)
	for name, values := range out.Header {
		if pass.passes(name) {
			header[name] = values
		}
	}
	for _, f := range out.Set {
		if f.Value != "" {
			header[f.Name] = append(header[f.Name], f.Value)
		}
	}
	if out.wantsTrailers() {
		header["Te"] = []string{"trailers"} // gRPC requires it
	}
	if _, ok := header["User-Agent"]; !ok {
		header["User-Agent"] = nil // else the transport adds its own
	}
	if out.Expect && out.BodyLength != 0 {
		header["Expect"] = []string{"100-continue"}
	}
	r := (&http.Request{
		Method: out.Method, URL: u, Host: e.hostOf(out), Header: header,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
	}).WithContext(ctx)
	if body != nil {
		r.ContentLength = out.BodyLength
		r.GetBody = body.open
		r.Trailer = body.trailer
		r.Body, _ = body.open() // fails only after something was read
	}
	return r
}

// http2Failed ends an exchange that got no response.
func (in *Response) http2Failed(err error) *Error {
	s := in.h2
	slow := s.body != nil && in.watchdog.awaitsClient()
	midUpload := s.isMidUpload()
	cause, why := in.http2End()
	clientErr := s.close(in)
	var dial errDial
	if cause == 0 && errors.As(err, &dial) {
		return connectFailure(context.Background(), dial.error)
	}
	f := failure(err, cause, why, slow)
	f.midUpload = midUpload
	f.Sent = cause != 0 || !errors.Is(err, errUnprocessed)
	if clientErr != nil && f.Kind != Canceled {
		f.Kind, f.Cause = ClientBody, clientErr
	}
	return f
}

// isMidUpload reports whether a streamed body has not been sent to its end. A call of gRPC is no upload.
func (s *stream) isMidUpload() bool { return s.large && s.progress.Load() == streamUnwritten }

// http2End removes the watchdog, and returns why the exchange was aborted, or 0.
func (in *Response) http2End() (Kind, error) {
	in.e.watchdogs.remove(&in.watchdog)
	in.watchdog.check(time.Now()) // the transport may notice the end of the context before the ticker does
	in.heldUp = in.watchdog.heldUp.Load()
	return in.watchdog.end()
}

func (s *stream) read(in *Response, p []byte) (int, error) {
	n, err := s.response.Body.Read(p)
	in.watchdog.progress()
	switch err {
	case nil:
	case io.EOF:
		if len(s.response.Trailer) > 0 {
			in.Trailer = s.response.Trailer
		}
		in.err = io.EOF
	default:
		// Only a client that has declared a length owes more. A bidirectional stream waits for its client nearly always.
		slow := s.body != nil && s.body.out.BodyLength > 0 && in.watchdog.awaitsClient()
		cause, why := in.http2End()
		f := failure(err, cause, why, slow)
		f.Sent, f.BodyRead = true, true
		f.midUpload = s.isMidUpload()
		if f.Kind == Reset {
			in.judgeFailure(f)
		}
		in.err = f
		err = f
	}
	return n, err
}

// close ends the exchange. It cuts off a request body that is still being sent: the response is complete or not
// wanted. It returns the error of the client's body, if that has failed.
func (s *stream) close(in *Response) (clientErr error) {
	in.http2End()
	s.reset()
	if s.body != nil {
		clientErr = s.body.stop()
	}
	in.h2 = nil
	in.e.h2.end(s)
	return clientErr
}

// reset ends the stream at the upstream, unless it is complete.
func (s *stream) reset() {
	if s.unwatch != nil {
		s.unwatch()
	}
	s.cancel(errAborted)
	if s.response != nil {
		s.closeResponse()
	}
	s.closeWindow()
}
