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
func (w *response) composeFields() {
	f := &w.fields
	for _, line := range w.beginHead(w.status) {
		name, values := line.Name, line.Values
		if values == nil {
			continue
		}
		switch name {
		case "Content-Length":
			w.setLength(values)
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
			if w.status == http.StatusNotModified && !w.relayed {
				continue
			}
		case "Date":
			f.date = true
		case "Upgrade":
			f.upgrade = true
		case "Trailer":
			f.trailer = true
			w.trailers = h1.AppendTrailerNames(w.trailers, values)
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
			w.out = h1.AppendField(w.out, line.Spelling, value)
		}
	}
}

// setLength reads the handler's Content-Length.
func (w *response) setLength(values []string) {
	if len(values) == 0 || values[0] == "" {
		return
	}
	n, err := strconv.ParseInt(values[0], 10, 64)
	if err != nil || n < 0 {
		w.x.conn.server.logf("invalid Content-Length of %q", values[0])
		delete(w.header, "Content-Length")
		return
	}
	w.declared = n
}

// composeHead completes the head. more is the number of body bytes that are not in w.body.
func (w *response) composeHead(more int) {
	w.headDone = true
	f := &w.fields
	closing := w.x.conn.server.closing.Load()
	allowed := h1.StatusAllowsBody(w.status)
	length := w.declared

	// When the handler has returned and all of its output is buffered, the length is known. For HEAD, no output
	// may mean that the handler left out the body.
	if w.done && length < 0 && !f.coding && !f.trailer && allowed && (!w.isHead || len(w.body) > 0) {
		length = int64(len(w.body) + more)
	}

	keep10 := w.keepAlive10 && (w.isHead || length >= 0 || !allowed)
	switch {
	case w.minor == 0 && !keep10, closing, w.handlerCloses():
		w.closeAfter = true
	}
	tooLarge := !w.finishRequestBody()

	if w.declared >= 0 && f.coding && !f.identity {
		w.x.conn.server.logf("both Transfer-Encoding and a Content-Length of %d are set", w.declared)
		length, w.declared = -1, -1
	}
	switch {
	case w.status == http.StatusNotModified && w.relayed:
	case !allowed:
		length = -1
	case w.isHead || length >= 0:
	case w.minor == 0 || f.identity:
		w.closeAfter = true
	default:
		w.chunking = true
		w.out = append(w.out, "Transfer-Encoding: chunked\r\n"...)
	}
	if length >= 0 {
		w.out = h1.AppendLength(w.out, length)
	}
	if !f.date {
		w.out = append(w.out, w.x.conn.server.date.Load().line...)
	}
	w.composeConnection(keep10, closing || tooLarge)
	w.out = append(w.out, "\r\n"...)
}

// handlerCloses reports whether the handler has set Connection: close.
func (w *response) handlerCloses() bool {
	return len(w.fields.connection) > 0 && w.fields.connection[0] == "close"
}

// composeConnection writes the Connection field. It is the handler's, unless the connection closes and the
// handler's field does not say so. A protocol switch keeps the handler's.
func (w *response) composeConnection(keep10, override bool) {
	own := w.fields.connection
	switching := w.status == http.StatusSwitchingProtocols && w.fields.upgrade && h1.HasToken(own, "upgrade")
	if w.closeAfter && !switching && (override || len(own) == 0 || !h1.HasToken(own[:1], "close")) {
		if w.minor > 0 {
			w.out = append(w.out, "Connection: close\r\n"...)
		}
		return
	}
	if keep10 && own == nil && !w.closeAfter {
		w.out = append(w.out, "Connection: keep-alive\r\n"...)
	}
	for _, value := range own {
		w.out = h1.AppendField(w.out, "Connection", value)
	}
}

// finishRequestBody reads the rest of the request's body, within limits, before the response begins. Otherwise
// a client that reads only after sending everything would wait for the server, and the server for the client.
// It returns false when the body is too large, and the connection has to end.
func (w *response) finishRequestBody() bool {
	x := w.x
	if x.handle == nil {
		return true
	}
	if w.fullDuplex {
		// A client that was not told to go on may leave its body out, and its next request would be read as that.
		w.closeAfter = w.closeAfter || w.expects && !w.continued
		return true
	}
	if !x.handle.mu.TryLock() {
		return true // another goroutine reads it: full duplex, declared or not
	}
	defer x.handle.mu.Unlock()
	if x.body.Done() {
		return true
	}
	if w.closeAfter || w.expects {
		w.closeAfter = true
		return true
	}
	if x.drain() {
		// As in net/http, the handler cannot read a body that was drained.
		x.handle.closed = true
		x.takeTrailer()
		return true
	}
	w.closeAfter = true
	return false
}

// finalTrailers returns the trailer fields of a chunked body, or nil.
func (w *response) finalTrailers() http.Header {
	var trailer http.Header
	add := func(name string, values []string) {
		if trailer == nil {
			trailer = make(http.Header)
		}
		trailer[name] = append(trailer[name], values...)
	}
	for name, values := range w.header {
		if name, found := strings.CutPrefix(name, http.TrailerPrefix); found {
			add(name, values)
		}
	}
	slices.Sort(w.trailers)
	for _, name := range slices.Compact(w.trailers) {
		if values := w.header[name]; len(values) > 0 {
			add(name, values)
		}
	}
	return trailer
}
