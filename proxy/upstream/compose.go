package upstream

import (
	"bytes"
	"errors"
	"net/http"
	"slices"

	"sluice/internal/fieldname"
	"sluice/proxy/wire/h1"
)

var (
	errMethod  = errors.New("the method cannot be forwarded")
	errTarget  = errors.New("the request target cannot be forwarded")
	errField   = errors.New("a header field has a line break or a NUL")
	errNoBytes = errors.New("a body length is set without a body")
)

// hopNames are the client's fields that are valid for one hop only (RFC 9110 §7.6.1), or are written by the gateway
// itself. The most frequent ones come first.
var hopNames = []string{
	"Connection", "Content-Length", "Te", "Keep-Alive", "Proxy-Connection", "Proxy-Authenticate", "Proxy-Authorization",
	"Trailer", "Transfer-Encoding", "Upgrade", "Http2-Settings", "Host", "Expect",
}

var hopFilter = NewNameSet(hopNames...).filter

// headerFilter decides which of the client's fields are forwarded.
type headerFilter struct {
	filter    uint64 // a name whose bit is not set here is forwarded
	out       *Request
	nominated h1.NameList // the fields that Connection names
}

func newHeaderFilter(out *Request) headerFilter {
	p := headerFilter{filter: hopFilter, out: out}
	if out.Drop != nil {
		p.filter |= out.Drop.filter
	}
	for i := range out.Set {
		p.filter |= h1.NameBit(out.Set[i].Name)
	}
	for _, v := range out.field("Connection") {
		switch v {
		case "close", "keep-alive", "Keep-Alive", "Upgrade", "upgrade":
		default:
			p.nominated = h1.NewNameList(out.Header["Connection"], out.Header)
			p.filter = ^uint64(0)
			return p
		}
	}
	return p
}

func (f *headerFilter) passes(name string) bool {
	if f.filter&h1.NameBit(name) == 0 {
		return true
	}
	if f.nominated.Has(name) {
		return false
	}
	name = hyphened(name)
	if slices.Contains(hopNames, name) || f.out.Drop.Has(name) {
		return false
	}
	for i := range f.out.Set {
		if fieldname.Same(f.out.Set[i].Name, name) {
			return false
		}
	}
	return true
}

// targetOf returns the two parts of the request-target.
func (e *Endpoint) targetOf(out *Request) (prefix, rest string) {
	switch {
	case out.Target == "*":
		return "", out.Target
	case out.Bare && e.prefix != "":
		return e.prefix, out.Target[1:]
	}
	return e.prefix, out.Target
}

// message returns what compose makes, in a pooled buffer.
func (e *Endpoint) message(out *Request) (_ *buffer, err error) {
	buf := newBuffer(size4K/2 + out.bufferedSize)
	buf.filled, err = e.compose(buf.b[:0], out)
	return buf, err
}

// compose appends the head of the HTTP/1.1 request, and the body when it is buffered.
func (e *Endpoint) compose(b []byte, out *Request) ([]byte, error) {
	if !h1.IsToken(out.Method) || out.Method == http.MethodConnect {
		return nil, errMethod
	}
	if !h1.ValidTarget(out.Target) {
		return nil, errTarget
	}
	if out.BodyLength != 0 && out.Body == nil {
		return nil, errNoBytes
	}
	start := len(b)
	b = append(b, out.Method...)
	b = append(b, ' ')
	prefix, rest := e.targetOf(out)
	b = append(b, prefix...)
	b = append(b, rest...)
	b = append(b, " HTTP/1.1\r\nHost: "...)
	b = append(b, e.hostOf(out)...)
	b = append(b, "\r\n"...)
	lines := 2

	pass := newHeaderFilter(out)
	for _, line := range out.Layout.Arrange(out.Header) {
		if !pass.passes(line.Name) {
			continue
		}
		for _, value := range line.Values {
			b = appendField(b, line.Spelling, value)
			lines++
		}
	}
	for i := range out.Set {
		if f := &out.Set[i]; f.Value != "" {
			b = appendField(b, h1.Spelling(f.Name), f.Value)
			lines++
		}
	}
	b, more := appendFraming(b, out)
	lines += more
	b = append(b, "\r\n"...)
	lines++

	// A line that was not written here is an injected one. Counting handles 32 bytes at a time, so one count of
	// the whole head is cheaper than a check of each value.
	head := b[start:]
	injected := bytes.Count(head, []byte{'\n'}) != lines || bytes.Count(head, []byte{'\r'}) != lines
	if injected || bytes.IndexByte(head, 0) >= 0 {
		return nil, errField
	}
	if out.buffered != nil {
		b = append(b, out.buffered.b[:out.bufferedSize]...)
	}
	return b, nil
}

func appendField(b []byte, name, value string) []byte {
	b = append(b, name...)
	b = append(b, ": "...)
	b = append(b, value...)
	return append(b, "\r\n"...)
}

// appendFraming appends the fields that delimit the body and those for this hop, such as Upgrade and TE. It
// returns the number of lines.
func appendFraming(b []byte, out *Request) (_ []byte, lines int) {
	switch {
	case out.BodyLength > 0:
		b = h1.AppendLength(b, out.BodyLength)
		lines++
	case out.BodyLength < 0:
		b = append(b, "Transfer-Encoding: chunked\r\n"...)
		lines++
	case expectsContent(out.Method), out.field("Content-Length") != nil:
		b = append(b, "Content-Length: 0\r\n"...)
		lines++
	}
	if out.Trailer != nil {
		for _, value := range out.Header["Trailer"] {
			b = appendField(b, "Trailer", value)
			lines++
		}
	}
	if out.Expect && out.BodyLength != 0 {
		b = append(b, "Expect: 100-continue\r\n"...)
		lines++
	}
	switch trailers := out.wantsTrailers(); { // RFC 9110 §10.1.4: Connection must name TE
	case out.Upgrade != "" && trailers:
		b = append(b, "Connection: Upgrade, TE\r\nTE: trailers\r\n"...)
		return appendField(b, "Upgrade", out.Upgrade), lines + 3
	case out.Upgrade != "":
		return appendField(append(b, "Connection: Upgrade\r\n"...), "Upgrade", out.Upgrade), lines + 2
	case trailers:
		return append(b, "Connection: TE\r\nTE: trailers\r\n"...), lines + 2
	}
	return b, lines
}

// expectsContent reports whether a request with this method has a Content-Length even if it is empty (RFC 9110 §8.6).
func expectsContent(method string) bool {
	return method == http.MethodPost || method == http.MethodPut || method == http.MethodPatch
}

// wantsTrailers reports whether the client accepts trailers.
func (r *Request) wantsTrailers() bool { return h1.HasToken(r.field("Te"), "trailers") }

// Idempotent reports whether a request with this method may be repeated automatically (RFC 9110 §9.2.2).
func Idempotent(method string) bool {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, http.MethodPut, http.MethodDelete:
		return true
	}
	return false
}
