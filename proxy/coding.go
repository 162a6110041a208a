package proxy

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"

	"sluice/internal/must"
)

// coding is how a body is compressed (RFC 9110 §8.4.1).
type coding uint8

const (
	noCoding coding = iota
	gzipCoding
	deflateCoding
	zstdCoding
	unknownCoding // for a request: a compression that cannot be read
	brotliCoding  // only for requests
	foreignCoding // only for requests: a name that says nothing here
)

// isReadable reports whether the coding is a compression that can be undone.
func (c coding) isReadable() bool { return c != noCoding && c != unknownCoding && c != foreignCoding }

// codingOf returns the coding of a body that is changed, or of an answer.
func codingOf(h http.Header) coding {
	values := h["Content-Encoding"]
	if len(values) == 0 {
		return noCoding
	}
	if len(values) > 1 {
		return unknownCoding
	}
	return min(codingNamed(values[0]), unknownCoding)
}

func codingNamed(name string) coding {
	switch name = strings.ToLower(strings.TrimSpace(name)); name {
	case "", "identity":
		return noCoding
	case "gzip", "x-gzip":
		return gzipCoding
	case "deflate":
		return deflateCoding
	case "zstd":
		return zstdCoding
	case "br":
		return brotliCoding
	case "compress", "x-compress":
		return unknownCoding
	}
	if strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" { // not a name
		return unknownCoding
	}
	return foreignCoding
}

var gzips, zstds sync.Pool // of *gzip.Reader, *zstd.Decoder

// decode calls read with a reader of the decompressed text; read itself must limit how much it takes. The error
// comes from read, or says that packed is not in this coding. whole reports whether all of packed was used.
func (c coding) decode(packed []byte, read func(io.Reader) error) (whole bool, err error) {
	from := bytes.NewReader(packed) // an io.ByteReader, so a decoder reads no more than it needs
	var r io.Reader
	switch c {
	case gzipCoding:
		z, ok := gzips.Get().(*gzip.Reader)
		if !ok {
			z = new(gzip.Reader)
		}
		defer gzips.Put(z)
		if err := z.Reset(from); err != nil {
			return false, err
		}
		r = z
	case deflateCoding:
		z, err := zlib.NewReader(from)
		if err != nil { // some senders omit the zlib frame that the RFC requires
			from.Reset(packed)
			z = flate.NewReader(from)
		}
		r = z
	case zstdCoding:
		z, ok := zstds.Get().(*zstd.Decoder)
		if !ok {
			z = must.Get(zstd.NewReader(nil,
				zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(8<<20)))
		}
		defer func() {
			_ = z.Reset(nil) // releases the body; with nil it never fails
			zstds.Put(z)
		}()
		if err := z.Reset(from); err != nil {
			return false, err
		}
		r = z
	case brotliCoding:
		r = brotli.NewReader(from)
	default:
		panic("BUG: unknown content coding")
	}
	err = read(r)
	return from.Len() == 0, err
}

// errTooLarge says that a decompressed body is larger than what is inspected.
var errTooLarge = errors.New("too large when unpacked")

// unpack decompresses a body, or returns nil if it does not match the coding.
func (c coding) unpack(body []byte, limit int) ([]byte, error) {
	plain := bytes.NewBuffer([]byte{})
	whole, err := c.decode(body, func(r io.Reader) error {
		_, err := plain.ReadFrom(io.LimitReader(r, int64(limit)+1))
		return err
	})
	switch {
	case plain.Len() > limit:
		return nil, errTooLarge
	case err != nil || !whole:
		return nil, nil
	}
	return plain.Bytes(), nil
}

// readableCoding returns the Accept-Encoding for a service whose answers are inspected: gzip if the client accepts
// it, else identity.
func readableCoding(accepted []string) string {
	if parseAccepted(accepted).gzip > 0 {
		return "gzip"
	}
	return "identity"
}
