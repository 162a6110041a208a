package httpserver

import (
	"net/http"
	"sync"

	"sluice/wire/h1"
	"sluice/wire/reqctx"
)

// exchange is one request and its response. Exchanges are reused: a connection takes one from a pool when a
// head arrives, and returns it after the response.
type exchange struct {
	conn *conn
	head h1.Request
	// request is what the handler gets. template is an empty request with ctx in it. Assigning it before each
	// use also resets net/http's private fields (path values), without the allocation of WithContext.
	request  http.Request
	template http.Request
	ctx      *reqctx.Context
	coding   [1]string // backs request.TransferEncoding

	body   h1.Body
	handle *requestBody // the handler's access to body; nil without a body
	w      response

	// reusable says that no other code can still hold a part of x.
	reusable bool
	poisoned bool
}

var exchanges = sync.Pool{New: func() any {
	x := new(exchange)
	x.head.Reset()
	x.w.init(x)
	x.renewContext()
	return x
}}

func getExchange() *exchange {
	x := exchanges.Get().(*exchange)
	if x.poisoned {
		x.wipe()
	}
	return x
}

// putExchange clears x and returns it to the pool, so that no data of a request stays in memory there.
func putExchange(x *exchange, poison bool) {
	x.wipe()
	if poison {
		x.poison()
	}
	exchanges.Put(x)
}

func (e *exchange) wipe() {
	e.head.Reset()
	e.request = http.Request{}
	e.body.Reset(nil, h1.Framing{}, h1.Limits{})
	e.w.reset()
	e.conn, e.handle, e.reusable, e.poisoned = nil, nil, false, false
}

// renewContext gives e a new context that no other code holds.
func (e *exchange) renewContext() {
	e.ctx = new(reqctx.Context)
	e.template = *new(http.Request).WithContext(e.ctx)
}

// serve answers the request in e.head. It reports whether another request may follow on the connection.
func (e *exchange) serve(c *conn) (keep bool) {
	e.begin(c)
	// HTTP/1.0 has no interim responses. Other expectations are ignored, as RFC 9110 §10.1.1 allows.
	if e.handle != nil && e.head.Minor > 0 && h1.HasToken(e.request.Header["Expect"], "100-continue") {
		e.w.expects, e.w.continues = true, true
	}
	if !e.call(c.server.Handler) || e.w.hijacked {
		// Other code may still hold parts of x, so it is not reused.
		e.detachBody()
		if !e.w.hijacked {
			c.resets = e.w.endsWithConnection()
			c.lingers = !c.resets && e.w.headDone && e.w.err == nil && e.handle != nil && !e.body.Done()
		}
		e.ctx.Cancel()
		e.ctx.End()
		return false
	}
	e.detachBody() // from here on only this goroutine uses the body
	e.w.finish()
	keep = e.w.canReuse() && e.drain()
	c.lingers = !keep && e.w.err == nil && e.handle != nil && !e.body.Done()
	e.reusable = true
	e.end()
	return keep
}

// begin builds the request from the head.
func (e *exchange) begin(c *conn) {
	e.conn = c
	e.request = e.template
	m, r := &e.head, &e.request
	r.Method = m.Method
	r.URL = &m.URL
	r.Proto, r.ProtoMajor, r.ProtoMinor = "HTTP/1.1", 1, 1
	if m.Minor == 0 {
		r.Proto, r.ProtoMinor = "HTTP/1.0", 0
	}
	r.Header = m.Header
	r.Host = m.Host
	r.RequestURI = m.Target
	r.RemoteAddr = c.remote
	r.TLS = c.tls
	r.Close = m.Close
	r.ContentLength = m.Framing.Length
	r.Body = http.NoBody
	if m.Framing.Kind != h1.NoBody {
		e.beginBody()
	}
	e.w.begin(m.Minor, m.Method == http.MethodHead)
	e.w.closeAfter = m.Close
	e.w.keepAlive10 = m.Minor == 0 && !m.Close
	e.ctx.Begin(c)
	c.request.Store(e.ctx)
}

// beginBody sets the request's body.
func (e *exchange) beginBody() {
	r := &e.request
	if e.head.Framing.Kind == h1.Chunked {
		e.coding[0] = "chunked"
		r.TransferEncoding = e.coding[:]
	}
	c := e.conn
	c.received.Store(0)
	c.bodyRead.Store(false)
	e.body.Reset(&c.in, e.head.Framing, c.server.Limits)
	e.handle = &requestBody{x: e}
	r.Body = e.handle
}

// call calls the handler. It reports whether the handler returned normally.
func (e *exchange) call(h http.Handler) (returned bool) {
	return reqctx.Call(h, &e.w, &e.request, e.conn)
}

// refuse answers a request that does not reach the handler. It reports whether the response was written.
func (e *exchange) refuse(c *conn, status int, reason string) bool {
	e.conn = c
	e.w.begin(1, false)
	e.w.closeAfter = true
	if !e.call(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		c.server.BadRequest(w, "HTTP/1.1", c.remote, status, reason)
	})) || e.w.hijacked {
		e.reusable = false
		return false
	}
	e.reusable = true
	e.w.finish()
	return e.w.err == nil
}

// detachBody ends the handler's access to the body without waiting. A goroutine that is still reading is
// interrupted.
func (e *exchange) detachBody() {
	if e.handle != nil {
		e.handle.detach()
	}
}

// end ends the request, after the handler has returned and everything is written.
func (e *exchange) end() {
	e.detachBody()
	if e.request.MultipartForm != nil {
		_ = e.request.MultipartForm.RemoveAll() // failure only leaves temporary files behind
	}
	if !e.ctx.End() {
		e.renewContext()
	}
	c := e.conn
	if c.ownRead.Load() || c.ownWrite.Load() || c.noRate.Load() {
		c.restoreDeadlines()
	}
}

// poison overwrites the request, so that code that kept it reads wrong data. The race detector then also
// reports such code.
func (e *exchange) poison() {
	const word = "poisoned: the handler has returned"
	e.poisoned = true
	for _, h := range []http.Header{e.head.Header, e.w.header} {
		h["Poisoned"] = []string{word}
	}
	e.head.URL.Host, e.head.URL.Path, e.head.URL.RawPath, e.head.URL.RawQuery = word, word, word, word
	e.request = http.Request{Method: word, RequestURI: word, Host: word, RemoteAddr: word, ContentLength: -2,
		URL: &e.head.URL, Header: e.head.Header}
}
