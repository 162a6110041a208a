package httpserver

import (
	"net/http"
	"sync"

	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/serving"
)

// exchange is one request and its response. Exchanges are reused: a connection takes one from a pool when a
// head arrives, and returns it after the response.
type exchange struct {
	conn   *conn
	coding [1]string    // backs the request's TransferEncoding
	handle *requestBody // the handler's access to body; nil without a body

	held bool // after a panic or a hijack, other code may still hold parts of the exchange, so it is not reused

	*storage
}

// storage is all that a pooled exchange keeps for the next request.
type storage struct {
	serving.Request
	body h1.Body
	w    response
}

var exchanges = sync.Pool{New: func() any {
	x := &exchange{storage: new(storage)}
	x.w.x = x
	x.wipe()
	return x
}}

// wipe overwrites everything but the storage, so that no field can carry one request's data into another.
func (e *exchange) wipe() {
	e.Request.Reset()
	e.body.Reset(nil, h1.Framing{})
	e.w.reset()
	*e = exchange{storage: e.storage}
}

// serve responds to the request in e.Head. It reports whether another request may follow on the connection.
func (e *exchange) serve(c *conn) (keep bool) {
	e.begin(c)
	// HTTP/1.0 has no interim responses. Other expectations are ignored, as RFC 9110 §10.1.1 allows.
	if e.handle != nil && e.Head.Minor > 0 && h1.HasToken(e.HTTP.Header["Expect"], "100-continue") {
		e.w.expects, e.w.continues = true, true
	}
	if !c.Call(c.Handler, &e.w, &e.HTTP) || c.hijacked {
		e.held = true
		e.detachBody()
		if !c.hijacked {
			c.resets = e.w.endsWithConnection()
			c.lingers = !c.resets && e.w.headDone && e.w.err == nil && e.handle != nil && !e.body.Done()
		}
		e.Ctx.Cancel()
		e.Ctx.End()
		return false
	}
	e.detachBody() // from here on only this goroutine uses the body
	e.w.finish()
	keep = e.w.canReuse() && e.drain()
	c.lingers = !keep && e.w.err == nil && e.handle != nil && !e.body.Done()
	e.end()
	return keep
}

// begin builds the request from the head.
func (e *exchange) begin(c *conn) {
	e.conn = c
	m, r := &e.Head, e.Build(&c.Conn)
	r.ProtoMajor, r.ProtoMinor = 1, m.Minor
	r.Proto = "HTTP/1.1"
	if m.Minor == 0 {
		r.Proto = "HTTP/1.0"
	}
	r.Close = m.Close
	r.ContentLength = m.Framing.Length
	if m.Framing.Kind != h1.NoBody {
		e.beginBody()
	}
	e.w.minor = m.Minor
	e.w.IsHead = m.Method == http.MethodHead
	e.w.closeAfter = m.Close
	e.w.keepAlive10 = m.Minor == 0 && !m.Close
	e.Ctx.Begin(&c.Conn)
	c.request.Store(e.Ctx)
}

// beginBody sets the request's body.
func (e *exchange) beginBody() {
	r := &e.HTTP
	if e.Head.Framing.Kind == h1.Chunked {
		e.coding[0] = "chunked"
		r.TransferEncoding = e.coding[:]
	}
	c := e.conn
	c.received.Store(0)
	c.bodyRead.Store(false)
	e.body.Reset(&c.in, e.Head.Framing)
	e.handle = &requestBody{x: e}
	r.Body = e.handle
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
	e.End()
	c := e.conn
	if c.ownRead.Load() || c.ownWrite.Load() || c.noRate.Load() {
		c.restoreDeadlines()
	}
}
