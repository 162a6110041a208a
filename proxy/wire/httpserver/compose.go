package httpserver

import (
	"net/http"

	"sluice/proxy/wire/h1"
)

// composeFields writes the status line and the handler's fields to out. This happens in WriteHeader, so later
// changes by the handler are not sent. composeHead adds the fields that frame the message.
func (r *response) composeFields(status int) {
	var reason string
	if r.Source != nil && r.Source.Status == status {
		reason = r.Source.Reason
	} else {
		reason = h1.Reason(status)
	}
	if r.buffers == nil {
		r.buffers = bufferPool.Get().(*buffers)
	}
	r.out, r.body = h1.AppendStatusLine(r.buffers.out[:0], r.minor, status, reason), r.buffers.body[:0]
	for _, line := range r.Fields(&r.x.conn.Conn) {
		for _, value := range line.Values {
			r.out = h1.AppendField(r.out, line.Spelling, value)
		}
	}
}

// composeHead completes the head. more is the number of body bytes that are not in r.body.
func (r *response) composeHead(more int) {
	r.headDone = true
	coding := r.Coding != ""
	identity := r.Coding == "identity"
	closing := r.x.conn.server.closing.Load()
	allowed := h1.StatusAllowsBody(r.Status)
	length := r.Declared

	// When the handler has returned and all of its output is buffered, the length is known. For HEAD, no output
	// may mean that the handler left out the body.
	mayOmitBody := r.IsHead && len(r.body) == 0
	if r.Done && length < 0 && !coding && !r.HasTrailer && allowed && !mayOmitBody {
		length = int64(len(r.body) + more)
	}

	keep10 := r.keepAlive10 && (r.IsHead || length >= 0 || !allowed)
	switch {
	case r.minor == 0 && !keep10, closing, len(r.Connection) > 0 && r.Connection[0] == "close":
		r.closeAfter = true
	}
	tooLarge := !r.finishRequestBody()

	if r.Declared >= 0 && coding && !identity {
		r.x.conn.Logf("both Transfer-Encoding and a Content-Length of %d are set", r.Declared)
		length, r.Declared = -1, -1
	}
	switch {
	case r.Status == http.StatusNotModified && r.Relayed:
	case !allowed:
		length = -1
	case r.IsHead || length >= 0:
	case r.minor == 0 || identity:
		r.closeAfter = true
	default:
		r.chunking = true
		r.out = append(r.out, "Transfer-Encoding: chunked\r\n"...)
	}
	if length >= 0 {
		r.out = h1.AppendLength(r.out, length)
	}
	if !r.Dated {
		r.out = append(append(append(r.out, "Date: "...), r.x.conn.Date()...), "\r\n"...)
	}
	r.composeConnection(keep10, closing || tooLarge)
	r.out = append(r.out, "\r\n"...)
}

// composeConnection writes the Connection field. It is the handler's, unless the connection closes and the
// handler's field does not say so. A protocol switch keeps the handler's.
func (r *response) composeConnection(keep10, override bool) {
	own := r.Connection
	switching := r.Status == http.StatusSwitchingProtocols && r.Upgrade && h1.HasToken(own, "upgrade")
	if r.closeAfter && !switching && (override || len(own) == 0 || !h1.HasToken(own[:1], "close")) {
		if r.minor > 0 {
			r.out = append(r.out, "Connection: close\r\n"...)
		}
		return
	}
	if keep10 && own == nil && !r.closeAfter {
		r.out = append(r.out, "Connection: keep-alive\r\n"...)
	}
	for _, value := range own {
		r.out = h1.AppendField(r.out, "Connection", value)
	}
}

// finishRequestBody reads the rest of the request's body, within limits, before the response begins. Otherwise
// a client that reads only after sending everything would wait for the server, and the server for the client.
// It returns false when the body is too large, and the connection has to end.
func (r *response) finishRequestBody() bool {
	x := r.x
	if x.handle == nil {
		return true
	}
	if r.fullDuplex {
		// A client that was not told to go on may leave its body out, and its next request would be read as that.
		if r.expects && !r.continued {
			r.closeAfter = true
		}
		return true
	}
	if !x.handle.mu.TryLock() {
		return true // another goroutine reads it: full duplex, declared or not
	}
	defer x.handle.mu.Unlock()
	if x.body.Done() {
		return true
	}
	if r.closeAfter || r.expects {
		r.closeAfter = true
		return true
	}
	if x.drain() {
		// As in net/http, the handler cannot read a body that was drained.
		x.handle.closed = true
		x.takeTrailer()
		return true
	}
	r.closeAfter = true
	return false
}
