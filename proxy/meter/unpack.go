package meter

import (
	"bufio"
	"errors"
	"io"
	"iter"
	"strings"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
)

// maxUnpacked bounds the work for one compressed answer, in bytes.
const maxUnpacked = 1 << 30

// unpacker decompresses a body whose parts are written to it. Decoders read their input, so each runs in a coroutine,
// which pauses when a part is used up.
type unpacker struct {
	part  []byte
	pause func(struct{}) bool
	goOn  func() (struct{}, bool)
	end   func() // lets the decoder write what it has left, and ends the coroutine
}

func newUnpacker(coding string, to io.Writer) *unpacker {
	u := new(unpacker)
	u.goOn, u.end = iter.Pull(func(pause func(struct{}) bool) {
		u.pause = pause
		r, err := decoder(coding, u)
		if err != nil {
			return
		}
		defer r.Close()
		// What could be read counts. After an error, the answer is one that did not say its cost.
		_, _ = io.CopyBuffer(to, io.LimitReader(r, maxUnpacked), make([]byte, 4<<10))
	})
	return u
}

var errCoding = errors.New("unknown content coding")

func decoder(coding string, from io.Reader) (io.ReadCloser, error) {
	switch strings.ToLower(coding) {
	case "gzip", "x-gzip":
		return gzip.NewReader(from)
	case "deflate":
		b := bufio.NewReader(from)
		if h, _ := b.Peek(2); len(h) == 2 && h[0]&0x0f == 8 && (int(h[0])<<8|int(h[1]))%31 == 0 {
			return zlib.NewReader(b)
		}
		return flate.NewReader(b), nil // some senders omit the frame of RFC 1950
	case "br":
		return io.NopCloser(brotli.NewReader(from)), nil
	case "zstd":
		z, err := zstd.NewReader(from,
			zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(8<<20))
		if err != nil {
			return nil, err
		}
		return z.IOReadCloser(), nil
	}
	return nil, errCoding
}

// Write implements io.Writer. It never fails.
func (u *unpacker) Write(p []byte) (int, error) {
	u.part = p
	u.goOn()
	u.part = nil
	return len(p), nil
}

// Read is for the decoder.
func (u *unpacker) Read(p []byte) (int, error) {
	for len(u.part) == 0 {
		if !u.pause(struct{}{}) {
			return 0, io.EOF
		}
	}
	n := copy(p, u.part)
	u.part = u.part[n:]
	return n, nil
}
