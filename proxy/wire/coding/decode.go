package coding

import (
	"bufio"
	"bytes"
	"io"
	"sync"
	"weak"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"

	"sluice/internal/must"
)

var gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}

// idleZstdReaders keeps decoders with their windows until the next garbage collection. A sync.Pool would keep one for
// each core, however few are in use at once.
var idleZstdReaders = make(chan weak.Pointer[zstd.Decoder], 16)

func takeZstdReader() *zstd.Decoder {
	for {
		select {
		case idle := <-idleZstdReaders:
			if z := idle.Value(); z != nil {
				return z
			}
		default:
			return must.Get(zstd.NewReader(nil,
				zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxZstdWindow)))
		}
	}
}

func putZstdReader(z *zstd.Decoder) {
	_ = z.Reset(nil) // releases the body; with nil it never fails
	select {
	case idleZstdReaders <- weak.Make(z):
	default:
	}
}

// HasZlibHeader reports whether deflate data begins with the frame that HTTP requires (RFC 1950 §2.2). Some senders
// omit it.
func HasZlibHeader(b []byte) bool {
	if len(b) < 2 {
		return false
	}
	method := b[0] & 0x0f
	check := uint(b[0])<<8 | uint(b[1])
	return method == 8 && check%31 == 0
}

// DecodeStream calls read with a reader of the decompressed stream. read must limit how much it takes. The decoder takes
// no turn, because it waits for the network, so the caller reserves [Coding.DecoderBytes] for it.
func (c Coding) DecodeStream(compressed io.Reader, read func(io.Reader) error) error {
	if c != Deflate {
		return c.decode(compressed, false, read)
	}
	buffered := bufio.NewReader(compressed)
	begin, _ := buffered.Peek(2) // the decoder gets the error again
	return c.decode(buffered, HasZlibHeader(begin), read)
}

// decodeInTurn calls read with a reader of up to limit bytes of the content of a body in memory. read must not wait for
// anything. The error is ErrMalformed if input is left over.
func (c Coding) decodeInTurn(compressed []byte, limit int, w waiter, read func(io.Reader) error) error {
	if !c.CanDecode() {
		return ErrMalformed
	}
	rest := bytes.NewReader(compressed) // an io.ByteReader, so a decoder reads no more than it needs
	var from io.Reader = rest
	begin := compressed
	if c == Brotli && len(compressed) > 0 {
		begin = []byte{narrowBrotliWindow(compressed[0], limit)}
		rest.Reset(compressed[1:])
		from = io.MultiReader(bytes.NewReader(begin), rest)
	}
	t, err := w.takeTurn(c, c.DecoderBytes(begin)+int64(w.contentBytes))
	if err != nil {
		return err
	}
	defer t.end()
	err = c.decode(from, HasZlibHeader(compressed), func(r io.Reader) error {
		return read(io.LimitReader(r, int64(limit)))
	})
	if err != nil || rest.Len() > 0 {
		return ErrMalformed
	}
	return nil
}

func (c Coding) decode(from io.Reader, zlibHeader bool, read func(io.Reader) error) error {
	switch c {
	case Gzip:
		z := gzipReaders.Get().(*gzip.Reader)
		defer gzipReaders.Put(z)
		if err := z.Reset(from); err != nil {
			return err
		}
		return read(z)
	case Deflate:
		if !zlibHeader {
			return read(flate.NewReader(from))
		}
		z, err := zlib.NewReader(from)
		if err != nil {
			return err
		}
		return read(z)
	case Zstd:
		z := takeZstdReader()
		defer putZstdReader(z)
		if err := z.Reset(from); err != nil {
			return err
		}
		return read(z)
	case Brotli:
		return read(brotli.NewReader(from))
	}
	return ErrMalformed
}
