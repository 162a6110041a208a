package body

import (
	"bytes"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/header"
	"sluice/waf/crs"
)

// Codings is what the header says about the codings of a request body.
type Codings struct {
	Compression coding.Coding // never coding.Unknown
	Chunked     bool          // in the chunks of Amazon S3
	Unknown     bool          // it has a coding that is not known here
}

// DeclaredCodings returns the codings that a request's header names.
func DeclaredCodings(h http.Header) (c Codings) {
	c.Chunked = strings.HasPrefix(header.Single(h["X-Amz-Content-Sha256"]), "STREAMING-")
	for _, line := range h["Content-Encoding"] {
		for name := range strings.SplitSeq(line, ",") {
			switch one := coding.Named(name); {
			case one == coding.Identity:
			case one == coding.Unknown && h1.HasToken([]string{name}, "aws-chunked"):
				c.Chunked = true
			case one == coding.Unknown:
				c.Unknown = true
			case c.Compression == coding.Identity:
				c.Compression = one
			default:
				c.Compression = coding.Undecodable
			}
		}
	}
	return c
}

// DecodedCodings returns the codings that Decode removes.
//
// Most services ignore Content-Encoding. To them, compressed JSON or XML is an error, but a compressed form is not:
// an attack could be hidden in the frame of its coding. So forms stay as they are, and a rule of the firewall rejects a
// compressed one because of its header.
func DecodedCodings(h http.Header) Codings {
	hasCodings := h["Content-Encoding"] != nil || h["X-Amz-Content-Sha256"] != nil
	if !hasCodings || len(h["Content-Type"]) > 1 {
		return Codings{}
	}
	if kind := crs.KindOf(header.Single(h["Content-Type"])); kind == crs.KindForm || kind == crs.KindMultipart {
		return Codings{}
	}
	c := DeclaredCodings(h)
	if !c.Compression.CanDecode() {
		c.Compression = coding.Identity
	}
	return c
}

// Decode returns a whole request body without its DecodedCodings. It returns nil if there are none, or if the body does
// not match them. The error is [coding.ErrTooLarge] or [memory.ErrShort].
func Decode(h http.Header, body []byte, limit int, room coding.Room) ([]byte, error) {
	c := DecodedCodings(h)
	body, unchunked, err := c.removeChunks(body, room)
	if err != nil || c.Compression == coding.Identity || len(body) == 0 {
		return unchunked, err
	}
	if isAmbiguous(c.Compression, body) {
		return nil, nil
	}
	plain, err := c.Compression.Decompress(body, limit, room)
	if errors.Is(err, coding.ErrMalformed) {
		return nil, nil
	}
	return plain, err
}

// DecodePrefix is Decode for a body that may be cut off or too large. It decompresses up to limit bytes.
func DecodePrefix(h http.Header, body []byte, limit int, room coding.Room) ([]byte, error) {
	c := DecodedCodings(h)
	body, unchunked, err := c.removeChunks(body, room)
	if err != nil || c.Compression == coding.Identity {
		return unchunked, err
	}
	if isAmbiguous(c.Compression, body) {
		return nil, nil
	}
	return c.Compression.DecompressPrefix(body, limit, room)
}

// removeChunks returns the body without chunks. unchunked is the same, or nil if the body had none.
func (c Codings) removeChunks(body []byte, room coding.Room) (content, unchunked []byte, err error) {
	if c.Chunked {
		if err := room.Memory.Await(int64(len(body)), room.Use); err != nil {
			return nil, nil, err
		}
		unchunked = withoutChunks(body)
	}
	if unchunked == nil {
		return body, nil, nil
	}
	return unchunked, unchunked, nil
}

// isAmbiguous reports whether services may read a body in this coding in different ways. Only gzip and zstd begin with
// a mark that no text has. Deflate has two forms, of which only that of the RFC is decoded here.
func isAmbiguous(c coding.Coding, body []byte) bool {
	switch c {
	case coding.Deflate:
		return !coding.HasZlibHeader(body)
	case coding.Brotli:
		return crs.IsDocument(body)
	}
	return false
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
		plain = append(plain, rest[:n]...)
		body = bytes.TrimPrefix(rest[n:], []byte("\r\n"))
	}
}

// beforeJSON has the bytes of white space and byte-order marks, in any of the encodings of Unicode.
const beforeJSON = " \t\r\n\x00\xef\xbb\xbf\xfe\xff"

// FirstJSONByte returns the first byte that may not stand before a JSON text, or false if there is none yet.
func FirstJSONByte(begin []byte) (byte, bool) {
	for _, c := range begin {
		if strings.IndexByte(beforeJSON, c) < 0 {
			return c, true
		}
	}
	return 0, false
}

// MayBeJSONObject reports whether a body begins like a JSON object or array, or whether it is too early to tell.
func MayBeJSONObject(begin []byte) bool {
	c, found := FirstJSONByte(begin)
	return !found || c == '{' || c == '['
}
