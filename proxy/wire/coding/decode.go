package coding

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"

	"sluice/internal/must"
)

// Errors of decoding.
var (
	ErrTooLarge  = errors.New("too large when decompressed")
	ErrMalformed = errors.New("not in its content coding")
)

// maxZstdWindow is the largest window that HTTP allows (RFC 9659).
const maxZstdWindow = 8 << 20

var (
	gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}
	zstdReaders = sync.Pool{New: func() any {
		return must.Get(zstd.NewReader(nil,
			zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxZstdWindow)))
	}}
)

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

// DecodeStream calls read with a reader of the decompressed stream. read must limit how much it takes.
func (c Coding) DecodeStream(compressed io.Reader, read func(io.Reader) error) error {
	if c != Deflate {
		return c.decode(compressed, false, read)
	}
	buffered := bufio.NewReader(compressed)
	begin, _ := buffered.Peek(2) // the decoder gets the error again
	return c.decode(buffered, HasZlibHeader(begin), read)
}

// Decode is DecodeStream for a body in memory. It returns ErrMalformed if bytes follow the compressed data.
func (c Coding) Decode(compressed []byte, read func(io.Reader) error) error {
	from := bytes.NewReader(compressed) // an io.ByteReader, so a decoder reads no more than it needs
	if err := c.decode(from, HasZlibHeader(compressed), read); err != nil {
		return err
	}
	if from.Len() > 0 {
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
		z := zstdReaders.Get().(*zstd.Decoder)
		defer func() {
			_ = z.Reset(nil) // releases the body; with nil it never fails
			zstdReaders.Put(z)
		}()
		if err := z.Reset(from); err != nil {
			return err
		}
		return read(z)
	case Brotli:
		return read(brotli.NewReader(from))
	}
	return ErrMalformed
}

// Decompress returns the content of a whole body, which is not nil. The error is ErrTooLarge if that has more than
// limit bytes, or ErrMalformed.
func (c Coding) Decompress(compressed []byte, limit int) ([]byte, error) {
	plain, err := c.decodeUpTo(compressed, limit+1)
	switch {
	case len(plain) > limit:
		return nil, ErrTooLarge
	case err != nil:
		return nil, ErrMalformed
	}
	return plain, nil
}

// DecodedSize returns the size of what Decompress would return, or an error, and needs no memory for the content.
func (c Coding) DecodedSize(compressed []byte, limit int) (int, error) {
	var size int64
	err := c.Decode(compressed, func(r io.Reader) (err error) {
		size, err = io.Copy(io.Discard, io.LimitReader(r, int64(limit)+1))
		return err
	})
	if size > int64(limit) {
		return 0, ErrTooLarge
	}
	return int(size), err
}

// DecompressPrefix returns up to limit bytes of the content of a body that may be cut off, or nil if there are none.
func (c Coding) DecompressPrefix(compressed []byte, limit int) []byte {
	plain, _ := c.decodeUpTo(compressed, limit) // the body may end before its content
	if len(plain) == 0 {
		return nil
	}
	return plain
}

func (c Coding) decodeUpTo(compressed []byte, limit int) ([]byte, error) {
	plain := bytes.NewBuffer([]byte{})
	err := c.Decode(compressed, func(r io.Reader) error {
		_, err := plain.ReadFrom(io.LimitReader(r, int64(limit)))
		return err
	})
	return plain.Bytes(), err
}
