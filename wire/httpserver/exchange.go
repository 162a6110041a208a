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

func (x *exchange) wipe() {
	x.head.Reset()
	x.request = http.Request{}
	x.body.Reset(nil, h1.Framing{}, h1.Limits{})
	x.w.reset()
	x.conn, x.handle, x.reusable, x.poisoned = nil, nil, false, false
}

// renewContext gives x a new context that no other code holds.
func (x *exchange) renewContext() {
	x.ctx = new(reqctx.Context)
	x.template = *new(http.Request).WithContext(x.ctx)
}

// serve answers the request in x.head. It reports whether another request may follow on the connection.
func (x *exchange) serve(c *conn) (keep bool) {
	x.begin(c)
	// HTTP/1.0 has no interim responses. Other expectations are ignored, as RFC 9110 §10.1.1 allows.
	if x.handle != nil && x.head.Minor > 0 && h1.HasToken(x.request.Header["Expect"], "100-continue") {
		x.w.expects, x.w.continues = true, true
	}
	if !x.call(c.server.Handler) || x.w.hijacked {
		// Other code may still hold parts of x, so it is not reused.
		x.detachBody()
		if !x.w.hijacked {
			c.resets = x.w.endsWithConnection()
			c.lingers = !c.resets && x.w.headDone && x.w.err == nil && x.handle != nil && !x.body.Done()
		}
		x.ctx.Cancel()
		x.ctx.End()
		return false
	}
	x.detachBody() // from here on only this goroutine uses the body
	x.w.finish()
	keep = x.w.canReuse() && x.drain()
	c.lingers = !keep && x.w.err == nil && x.handle != nil && !x.body.Done()
	x.reusable = true
	x.end()
	return keep
}

// begin builds the request from the head.
func (x *exchange) begin(c *conn) {
	x.conn = c
	x.request = x.template
	m, r := &x.head, &x.request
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
		x.beginBody()
	}
	x.w.begin(m.Minor, m.Method == http.MethodHead)
	x.w.closeAfter = m.Close
	x.w.keepAlive10 = m.Minor == 0 && !m.Close
	x.ctx.Begin(c)
	c.request.Store(x.ctx)
}

// beginBody sets the request's body.
func (x *exchange) beginBody() {
	r := &x.request
	if x.head.Framing.Kind == h1.Chunked {
		x.coding[0] = "chunked"
		r.TransferEncoding = x.coding[:]
	}
	c := x.conn
	c.received.Store(0)
	c.bodyRead.Store(false)
	x.body.Reset(&c.in, x.head.Framing, c.server.Limits)
	x.handle = &requestBody{x: x}
	r.Body = x.handle
}

// call calls the handler. It reports whether the handler returned normally.
func (x *exchange) call(h http.Handler) (returned bool) {
	return reqctx.Call(h, &x.w, &x.request, x.conn)
}

// refuse answers a request that does not reach the handler. It reports whether the response was written.
func (x *exchange) refuse(c *conn, status int, reason string) bool {
	x.conn = c
	x.w.begin(1, false)
	x.w.closeAfter = true
	if !x.call(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		c.server.BadRequest(w, "HTTP/1.1", c.remote, status, reason)
	})) || x.w.hijacked {
		x.reusable = false
		return false
	}
	x.reusable = true
	x.w.finish()
	return x.w.err == nil
}

// detachBody ends the handler's access to the body without waiting. A goroutine that is still reading is
// interrupted.
func (x *exchange) detachBody() {
	if x.handle != nil {
		x.handle.detach()
	}
}

// end ends the request, after the handler has returned and everything is written.
func (x *exchange) end() {
	x.detachBody()
	if x.request.MultipartForm != nil {
		_ = x.request.MultipartForm.RemoveAll() // failure only leaves temporary files behind
	}
	if !x.ctx.End() {
		x.renewContext()
	}
	c := x.conn
	if c.ownRead.Load() || c.ownWrite.Load() || c.noRate.Load() {
		c.restoreDeadlines()
	}
}

// poison overwrites the request, so that code that kept it reads wrong data. The race detector then also
// reports such code.
func (x *exchange) poison() {
	const word = "poisoned: the handler has returned"
	x.poisoned = true
	for _, h := range []http.Header{x.head.Header, x.w.header} {
		h["Poisoned"] = []string{word}
	}
	x.head.URL.Host, x.head.URL.Path, x.head.URL.RawPath, x.head.URL.RawQuery = word, word, word, word
	x.request = http.Request{Method: word, RequestURI: word, Host: word, RemoteAddr: word, ContentLength: -2,
		URL: &x.head.URL, Header: x.head.Header}
}
