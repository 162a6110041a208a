package h1

import (
	"bytes"
	"strings"
)

// Response is the head of one response. The zero value is ready to use, and Reset makes it reusable. It is not
// safe for concurrent use.
type Response struct {
	Status int    // 100 to 999
	Reason string // may be empty; only for people
	Minor  int    // minor version: 0 or 1

	Framing Framing

	// Close says that the connection ends with this response, by request or because that ends the body.
	Close bool

	Fields
}

// Reset empties the response for the next head and keeps its storage.
func (r *Response) Reset() {
	r.Fields.Reset()
	*r = Response{Fields: r.Fields}
}

// ParseResponse parses a complete head, from the first byte of the status line to the empty line, into m. m
// must be new or Reset. method is that of the request. The error is an *[Error]; m must then be Reset.
//
// An interim response (1xx) is a head like any other. The caller then reads the next head, or passes the
// connection on after a 101.
//
// The parser is as lenient as other clients, and repairs what RFC 9112 allows. Unlike a client, a service gains
// nothing from an ambiguous message. If the end of the response is ambiguous, Close is set.
//
// Repairs are made in head itself. Nothing in m points into it.
func ParseResponse(head []byte, method string, m *Response, limits Limits) error {
	lf, err := m.begin(head, limits)
	if err != nil {
		return err
	}
	end := lf
	if lf > 0 && head[lf-1] == '\r' {
		end--
	}
	reasonAt, err := m.statusLine(head[:end])
	if err != nil {
		return err
	}
	if err := m.scan(head, lf+1, responseHead); err != nil {
		return err
	}
	s := m.fill(head)
	m.Reason = s[reasonAt:end]
	ambiguous := m.codings > 0 && (m.lengths > 0 || m.Minor == 0)
	switch {
	case ambiguous:
		delete(m.Header, "Content-Length")
	case m.lengths > 1, m.lengths == 1 && strings.IndexByte(m.length, ',') >= 0:
		m.mergeLengths()
	}
	m.Framing, err = responseFraming(method, m.Status, m.Minor, m.codings, m.coding, m.lengths, m.length)
	if err != nil {
		return err
	}
	m.Close = m.Connection.closes(m.Minor) || m.Framing.Kind == UntilClose || ambiguous
	return nil
}

// mergeLengths merges several equal lengths into one (RFC 9110 §8.6).
func (r *Response) mergeLengths() {
	one := ""
	for _, line := range r.Header["Content-Length"] {
		for value := range Tokens(line) {
			if one != "" && value != one {
				return // different lengths stay, and are refused later
			}
			one = value
		}
	}
	r.lengths, r.length = 1, one
	r.Header["Content-Length"] = []string{one}
}

// statusLine parses "version SP status SP [reason]" (RFC 9112 §4), and returns where the reason begins. Like nginx and
// HAProxy, it accepts more spaces, none before a missing reason, and a later version, as stubs and old proxies do.
func (r *Response) statusLine(line []byte) (reasonAt int, err error) {
	named, rest, _ := bytes.Cut(line, []byte{' '})
	r.Minor, err = version(named)
	if err == errVersionNot && string(named) > "HTTP/1.1" {
		r.Minor = 1
	} else if err != nil {
		return 0, errStatusLine
	}
	status, reason, _ := bytes.Cut(bytes.TrimLeft(rest, " "), []byte{' '})
	if len(status) != 3 || !allOf(status, classDigit) || status[0] == '0' {
		return 0, errStatus // 600 and above are also invalid (RFC 9110 §15), but in use
	}
	r.Status = int(status[0]-'0')*100 + int(status[1]-'0')*10 + int(status[2]-'0')
	if !ValidValue(reason) {
		replaceControls(reason)
	}
	return len(line) - len(reason), nil
}
