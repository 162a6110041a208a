package h2

import (
	"net/http"
	"strconv"
	"strings"

	"sluice/proxy/wire/h1"
)

// headBuilder turns the fields of a header block into the head of an HTTP/1.1 request. Package h1 then checks and
// parses it, so requests of both versions pass the same rules, with the same storage.
type headBuilder struct {
	head    []byte // the request line and the fields so far
	cookies []byte // the Cookie fields, joined (RFC 9113 §8.2.3)

	method, scheme, path, authority string

	trailer http.Header // not nil: the block is a trailer section
	length  int64       // Content-Length; -1: none
	size    int         // as SETTINGS_MAX_HEADER_LIST_SIZE counts it
	limit   int         // of size
	started bool        // the request line is written
	bad     string      // why the block is malformed, "" if it is not
}

// begin prepares b for a request, or for its trailer section.
func (b *headBuilder) begin(limit int, trailer http.Header) {
	*b = headBuilder{head: b.head[:0], cookies: b.cookies[:0], limit: limit, trailer: trailer, length: -1}
}

func (b *headBuilder) tooLarge() bool { return b.size > b.limit }

// malformed notes the first fault. The rest of the block must still be decoded, because it changes the dynamic
// table.
func (b *headBuilder) malformed(reason string) {
	if b.bad == "" {
		b.bad = reason
	}
}

// add takes the next field of the block.
func (b *headBuilder) add(name, value string) {
	b.size += len(name) + len(value) + 32
	if b.tooLarge() || b.bad != "" {
		return
	}
	if strings.HasPrefix(name, ":") {
		b.addPseudo(name, value)
		return
	}
	switch name {
	case "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade":
		b.malformed("a field belongs to HTTP/1.1 connections") // RFC 9113 §8.2.2
		return
	case "te":
		if value != "trailers" {
			b.malformed("te has another value than trailers")
			return
		}
	}
	for i := range len(name) {
		if c := name[i]; 'A' <= c && c <= 'Z' {
			b.malformed("a field name has capital letters")
			return
		}
	}
	if b.trailer != nil {
		b.addTrailer(name, value)
		return
	}
	b.start()
	switch name {
	case "cookie":
		if len(b.cookies) > 0 {
			b.cookies = append(b.cookies, "; "...)
		}
		b.cookies = append(b.cookies, value...)
		return
	case "host":
		if b.authority != "" {
			if !h1.SameAuthority(b.scheme, value, b.authority) {
				b.malformed("host and :authority differ") // RFC 9113 §8.3.1
			}
			return
		}
	case "content-length":
		if n, err := strconv.ParseInt(value, 10, 64); err == nil && n >= 0 { // h1 refuses others
			b.length = n
		}
	}
	b.field(name, value)
}

// field writes a field line. A value that could end its line is malformed.
func (b *headBuilder) field(name, value string) {
	if !h1.IsToken(name) {
		b.malformed("a field name is malformed")
		return
	}
	start := len(b.head)
	b.head = append(append(append(b.head, name...), ": "...), value...)
	b.endField(start)
}

// endField checks the field line that begins at start, and ends it.
func (b *headBuilder) endField(start int) {
	if !h1.ValidValue(b.head[start:]) {
		b.malformed("a field value has a control character")
	}
	b.head = append(b.head, "\r\n"...)
}

// addPseudo takes a pseudo-header field (RFC 9113 §8.3).
func (b *headBuilder) addPseudo(name, value string) {
	var into *string
	switch name {
	case ":method":
		into = &b.method
	case ":scheme":
		into = &b.scheme
	case ":path":
		into = &b.path
	case ":authority":
		into = &b.authority
	}
	switch {
	case into == nil:
		b.malformed("a pseudo-header field is unknown")
	case b.started || b.trailer != nil:
		b.malformed("a pseudo-header field comes after other fields")
	case *into != "":
		b.malformed("a pseudo-header field is repeated")
	case value == "" && into != &b.authority:
		b.malformed("a pseudo-header field is empty")
	default:
		*into = value
	}
}

func (b *headBuilder) addTrailer(name, value string) {
	name = http.CanonicalHeaderKey(name)
	if h1.TrailerAllowed(name) && h1.IsToken(name) && h1.ValidValue([]byte(value)) {
		b.trailer[name] = append(b.trailer[name], h1.TrimValue(value))
	}
}

// start writes the request line, when all pseudo-header fields are known.
func (b *headBuilder) start() {
	if b.started || b.bad != "" {
		return
	}
	b.started = true
	switch {
	case b.method == "":
		b.malformed("there is no :method")
	case b.method == http.MethodConnect: // has neither scheme nor path; h1 refuses it
		b.path += "*"
	case b.scheme == "":
		b.malformed("there is no :scheme")
	case b.path == "":
		b.malformed("there is no :path")
	case b.path[0] != '/' && b.path != "*":
		b.malformed(":path does not begin with a slash")
	}
	b.head = append(append(append(b.head, b.method...), ' '), b.path...)
	if !h1.ValidValue(b.head) {
		b.malformed("the method or path has a control character")
	}
	b.head = append(b.head, " HTTP/1.1\r\n"...)
	if b.authority != "" {
		b.field("host", b.authority)
	}
}

// finish ends the head. It returns what is wrong, or "".
func (b *headBuilder) finish() string {
	if b.trailer != nil || b.tooLarge() {
		return b.bad
	}
	b.start()
	if len(b.cookies) > 0 {
		start := len(b.head)
		b.head = append(append(b.head, "cookie: "...), b.cookies...)
		b.endField(start)
	}
	b.head = append(b.head, "\r\n"...)
	return b.bad
}
