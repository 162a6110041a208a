package httpserver

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sluice/wire/h1"
)

// composeFields writes the status line and the handler's fields to out. This happens in WriteHeader, so later
// changes by the handler are not sent. composeHead adds the fields that frame the message.
func (r *response) composeFields() {
	f := &r.fields
	for _, line := range r.beginHead(r.status) {
		name, values := line.Name, line.Values
		if values == nil {
			continue
		}
		switch name {
		case "Content-Length":
			r.setLength(values)
			continue
		case "Transfer-Encoding":
			if len(values) > 0 && values[0] != "" {
				f.coding, f.identity = true, values[0] == "identity"
			}
			continue
		case "Connection":
			f.connection = values
			continue
		case "Content-Type":
			if r.status == http.StatusNotModified && !r.relayed {
				continue
			}
		case "Date":
			f.date = true
		case "Upgrade":
			f.upgrade = true
		case "Trailer":
			f.trailer = true
			r.trailers = h1.AppendTrailerNames(r.trailers, values)
		default:
			if strings.HasPrefix(name, http.TrailerPrefix) {
				f.trailer = true
				continue
			}
			if !h1.ValidName(name) {
				continue
			}
		}
		for _, value := range values {
			r.out = h1.AppendField(r.out, line.Spelling, value)
		}
	}
}

// setLength reads the handler's Content-Length.
func (r *response) setLength(values []string) {
	if len(values) == 0 || values[0] == "" {
		return
	}
	n, err := strconv.ParseInt(values[0], 10, 64)
	if err != nil || n < 0 {
		r.x.conn.server.logf("invalid Content-Length of %q", values[0])
		delete(r.header, "Content-Length")
		return
	}
	r.declared = n
}

// composeHead completes the head. more is the number of body bytes that are not in r.body.
func (r *response) composeHead(more int) {
	r.headDone = true
	f := &r.fields
	closing := r.x.conn.server.closing.Load()
	allowed := h1.StatusAllowsBody(r.status)
	length := r.declared

	// When the handler has returned and all of its output is buffered, the length is known. For HEAD, no output
	// may mean that the handler left out the body.
	if r.done && length < 0 && !f.coding && !f.trailer && allowed && (!r.isHead || len(r.body) > 0) {
		length = int64(len(r.body) + more)
	}

	keep10 := r.keepAlive10 && (r.isHead || length >= 0 || !allowed)
	switch {
	case r.minor == 0 && !keep10, closing, r.handlerCloses():
		r.closeAfter = true
	}
	tooLarge := !r.finishRequestBody()

	if r.declared >= 0 && f.coding && !f.identity {
		r.x.conn.server.logf("both Transfer-Encoding and a Content-Length of %d are set", r.declared)
		length, r.declared = -1, -1
	}
	switch {
	case r.status == http.StatusNotModified && r.relayed:
	case !allowed:
		length = -1
	case r.isHead || length >= 0:
	case r.minor == 0 || f.identity:
		r.closeAfter = true
	default:
		r.chunking = true
		r.out = append(r.out, "Transfer-Encoding: chunked\r\n"...)
	}
	if length >= 0 {
		r.out = h1.AppendLength(r.out, length)
	}
	if !f.date {
		r.out = append(r.out, r.x.conn.server.date.Load().line...)
	}
	r.composeConnection(keep10, closing || tooLarge)
	r.out = append(r.out, "\r\n"...)
}

// handlerCloses reports whether the handler has set Connection: close.
func (r *response) handlerCloses() bool {
	return len(r.fields.connection) > 0 && r.fields.connection[0] == "close"
}

// composeConnection writes the Connection field. It is the handler's, unless the connection closes and the
// handler's field does not say so. A protocol switch keeps the handler's.
func (r *response) composeConnection(keep10, override bool) {
	own := r.fields.connection
	switching := r.status == http.StatusSwitchingProtocols && r.fields.upgrade && h1.HasToken(own, "upgrade")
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
		r.closeAfter = r.closeAfter || r.expects && !r.continued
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

// finalTrailers returns the trailer fields of a chunked body, or nil.
func (r *response) finalTrailers() http.Header {
	var trailer http.Header
	add := func(name string, values []string) {
		if trailer == nil {
			trailer = make(http.Header)
		}
		trailer[name] = append(trailer[name], values...)
	}
	for name, values := range r.header {
		if name, found := strings.CutPrefix(name, http.TrailerPrefix); found {
			add(name, values)
		}
	}
	slices.Sort(r.trailers)
	for _, name := range slices.Compact(r.trailers) {
		if values := r.header[name]; len(values) > 0 {
			add(name, values)
		}
	}
	return trailer
}
