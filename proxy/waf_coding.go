package proxy

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"strings"

	"sluice/waf/crs"
	"sluice/wire/h1"
)

// bodyCodings is what the header says about the codings of a request body.
type bodyCodings struct {
	compression coding // unknownCoding: one that cannot be read, or several
	chunked     bool   // in the chunks of Amazon S3
	foreign     bool   // has a coding that says nothing here
}

func bodyCodingsOf(h http.Header) (c bodyCodings) {
	c.chunked = strings.HasPrefix(single(h["X-Amz-Content-Sha256"]), "STREAMING-")
	for _, line := range h["Content-Encoding"] {
		for name := range strings.SplitSeq(line, ",") {
			switch one := codingNamed(name); {
			case one == noCoding:
			case one == foreignCoding && h1.HasToken([]string{name}, "aws-chunked"):
				c.chunked = true
			case one == foreignCoding:
				c.foreign = true
			case c.compression == noCoding:
				c.compression = one
			default:
				c.compression = unknownCoding
			}
		}
	}
	return c
}

// inspectedCodings returns the codings that are undone for inspection.
//
// Most services ignore Content-Encoding. To them, compressed JSON or XML is an error, but a compressed form is not:
// an attack could be hidden in the frame of its coding. So forms stay as they are, and a rule refuses a compressed
// one because of its header.
func inspectedCodings(h http.Header) (c bodyCodings) {
	if h["Content-Encoding"] == nil && h["X-Amz-Content-Sha256"] == nil || len(h["Content-Type"]) > 1 {
		return c
	}
	if kind := crs.KindOf(single(h["Content-Type"])); kind == crs.KindForm || kind == crs.KindMultipart {
		return c
	}
	if c = bodyCodingsOf(h); !c.compression.isReadable() {
		c.compression = noCoding
	}
	return c
}

// decodeBody returns a request body without its codings. It returns nil if the body is not decoded for inspection or
// does not match its coding.
func decodeBody(h http.Header, body []byte, limit int) (plain []byte, err error) {
	c := inspectedCodings(h)
	if c.chunked {
		if plain = withoutChunks(body); plain != nil {
			body = plain
		}
	}
	if c.compression == noCoding || len(body) == 0 {
		return plain, nil
	}
	if c.compression.isAmbiguous(body) {
		return nil, nil
	}
	return c.compression.unpack(body, limit)
}

// decodeBeginning is decodeBody for a body that may be cut off or too large. The result is completed like a whole one.
func decodeBeginning(h http.Header, body []byte, limit int) (plain []byte) {
	c := inspectedCodings(h)
	if c.chunked {
		if plain = withoutChunks(body); plain != nil {
			body = plain
		}
	}
	if c.compression != noCoding {
		if c.compression.isAmbiguous(body) {
			return nil
		}
		plain = c.compression.unpackBeginning(body, limit)
	}
	if plain == nil {
		return nil
	}
	first := crs.NewCopy(h, limit)
	_, _ = first.Write(plain)
	return first.Text(false)
}

// isAmbiguous reports whether services may read a body in this coding in different ways. Only gzip and zstd begin with
// a mark that no text has. Deflate has two forms, of which only that of the RFC is decoded here.
func (c coding) isAmbiguous(body []byte) bool {
	switch c {
	case deflateCoding:
		return len(body) < 2 || body[0]&0x0f != 8 || (uint(body[0])<<8|uint(body[1]))%31 != 0 // RFC 1950, section 2.2
	case brotliCoding:
		return crs.IsDocument(body)
	}
	return false
}

// unpackBeginning decompresses up to limit bytes of a body that may be cut off. It returns nil if there are none.
func (c coding) unpackBeginning(body []byte, limit int) []byte {
	var plain bytes.Buffer
	_, _ = c.decode(body, func(r io.Reader) error { // the body may end before its text
		_, err := plain.ReadFrom(io.LimitReader(r, int64(limit)))
		return err
	})
	if plain.Len() == 0 {
		return nil
	}
	return plain.Bytes()
}

// withoutChunks returns the content of a body in the chunks of Amazon S3, as far as it goes, or nil if it has none.
// Each chunk has a line with its size and perhaps a signature, as in HTTP/1.1.
func withoutChunks(body []byte) (plain []byte) {
	for {
		line, rest, found := bytes.Cut(body, []byte("\r\n"))
		digits, _, _ := bytes.Cut(line, []byte(";"))
		size, err := strconv.ParseUint(string(digits[:min(len(digits), 17)]), 16, 63)
		if !found || err != nil {
			return plain
		}
		if plain == nil {
			plain = make([]byte, 0, len(rest))
		}
		n := min(size, uint64(len(rest)))
		plain, body = append(plain, rest[:n]...), bytes.TrimPrefix(rest[n:], []byte("\r\n"))
	}
}
