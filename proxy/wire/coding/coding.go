// Package coding reads and writes the content codings of HTTP (RFC 9110 §8.4.1): gzip, deflate, zstd and brotli.
// The firewall, transformations, authorizers and the meter all decompress through it, so they read a body alike.
//
// The sender chooses how much a decoder allocates, so that is bounded for the whole node. Decoders of bodies in memory
// take turns, and their content counts against the memory budget. The decoder of a stream counts against it itself.
package coding

import (
	"net/http"
	"strings"
)

// Coding is how a body is compressed.
type Coding uint8

// The codings, and two classes of others.
const (
	Identity Coding = iota
	Gzip
	Deflate
	Zstd
	Brotli
	Undecodable // a compression without a decoder here, several at once, or a malformed name
	Unknown     // a name that is not known to be a compression
)

// CanDecode reports whether the coding is a compression that has a decoder.
func (c Coding) CanDecode() bool { return c >= Gzip && c <= Brotli }

// Named returns the coding of one element of Content-Encoding.
func Named(name string) Coding {
	name = strings.ToLower(strings.TrimSpace(name))
	switch name {
	case "", "identity":
		return Identity
	case "gzip", "x-gzip":
		return Gzip
	case "deflate":
		return Deflate
	case "zstd":
		return Zstd
	case "br":
		return Brotli
	case "compress", "x-compress":
		return Undecodable
	}
	if strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" { // not a name
		return Undecodable
	}
	return Unknown
}

// Of returns the coding of a response, or of a body that is to be changed: Identity, Gzip, Deflate, Zstd, or
// Undecodable for everything else.
func Of(h http.Header) Coding {
	values := h["Content-Encoding"]
	if len(values) == 0 {
		return Identity
	}
	c := Named(values[0])
	if len(values) > 1 || c == Brotli || c == Unknown {
		return Undecodable
	}
	return c
}
