package h1

import (
	"bytes"
	"net/url"
)

// Request is the head of one request. The zero value is ready to use, and Reset makes it reusable. It is not
// safe for concurrent use.
type Request struct {
	Method string
	Target string // as it was received
	Minor  int    // minor version: 0 or 1

	// URL is Target as net/http parses it: Path, RawPath, RawQuery and ForceQuery, and in absolute-form also
	// Scheme and Host.
	URL url.URL

	// Host is the Host field, or else the authority of an absolute-form target. It can be empty only in HTTP/1.0.
	Host string

	Framing Framing

	// Close says that the client expects no further response on this connection (RFC 9112 §9.3).
	Close bool

	Fields
}

// Reset empties the request for the next head and keeps its storage.
func (r *Request) Reset() {
	r.Fields.Reset()
	*r = Request{Fields: r.Fields}
}

// ParseRequest parses a complete head, from the first byte of the request line to the empty line, into m. m
// must be new or Reset. The error is an *[Error]; m must then be Reset.
//
// head stays unchanged. Nothing in m points into it.
func ParseRequest(head []byte, m *Request, limits Limits) error {
	lf, err := m.begin(head, limits)
	if err != nil {
		return err
	}
	if lf == 0 || head[lf-1] != '\r' {
		return errBareLF
	}
	method, target, err := m.requestLine(head[:lf-1])
	if err != nil {
		if bytes.HasPrefix(head, []byte("PROXY ")) {
			return errProxyHeader
		}
		return err
	}
	if err := m.scan(head, lf+1, requestHead); err != nil {
		return err
	}
	s := m.fill(head)
	m.Method = s[:method]
	m.Target = s[method+1 : target]
	if m.Framing, err = requestFraming(m.Minor, m.codings, m.coding, m.lengths, m.length); err != nil {
		return err
	}
	if err := m.resolve(); err != nil {
		return err
	}
	m.Close = m.Connection.closes(m.Minor)
	return nil
}

// errProxyHeader helps the operator of a load balancer that sends version 1 of the PROXY protocol to a listener
// which does not expect it.
var errProxyHeader = bad("a PROXY protocol header came in place of a request: " +
	"the listener needs proxy_protocol and trusted_proxies")

// requestLine checks "method SP target SP version" (RFC 9112 §3), with exactly one space in each place. It
// returns where the method and the target end.
func (r *Request) requestLine(line []byte) (method, target int, err error) {
	method = bytes.IndexByte(line, ' ')
	if method < 0 {
		return 0, 0, errRequestLine
	}
	if !IsToken(line[:method]) {
		return 0, 0, errMethod
	}
	target = bytes.LastIndexByte(line, ' ')
	if target <= method+1 {
		return 0, 0, errRequestLine
	}
	if !allOf(line[method+1:target], classTarget) {
		return 0, 0, errTarget
	}
	r.Minor, err = version(line[target+1:])
	return method, target, err
}

// version parses an HTTP-version (RFC 9112 §2.3) and returns the minor version of 1.0 or 1.1.
func version(b []byte) (minor int, err error) {
	if string(b) == "HTTP/1.1" {
		return 1, nil
	}
	if len(b) != len("HTTP/1.1") || string(b[:5]) != "HTTP/" || b[6] != '.' ||
		classes[b[5]]&classes[b[7]]&classDigit == 0 {
		return 0, errVersion
	}
	if string(b[5:]) == "1.0" {
		return 0, nil
	}
	return 0, errVersionNot
}
