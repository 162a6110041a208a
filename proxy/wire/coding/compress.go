package coding

import (
	"bytes"
	"io"
	"net/http"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"sluice/internal/must"
)

// Compressor compresses the body of one response on its way to the client. It holds 0.8 MiB for gzip, and 0.6 MiB for
// zstd.
type Compressor struct {
	http.ResponseWriter
	coding  Coding
	encoder encoder
	pending bool  // the encoder has something that was not flushed
	sent    int64 // bytes of the compressed body
}

type encoder interface {
	io.WriteCloser
	Flush() error
	Reset(io.Writer)
}

// zstdWindow bounds the memory of both sides. Browsers accept up to 8 MiB (RFC 9659).
const zstdWindow = 128 << 10

var compressors = [...]sync.Pool{
	Gzip: {New: func() any {
		return &Compressor{coding: Gzip, encoder: must.Get(gzip.NewWriterLevel(nil, gzip.BestSpeed))}
	}},
	Zstd: {New: func() any {
		e := must.Get(zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithLowerEncoderMem(true), zstd.WithWindowSize(zstdWindow)))
		return &Compressor{coding: Zstd, encoder: e}
	}},
}

// NewCompressor returns a compressor for Gzip or Zstd that writes to w. The caller must release it.
func NewCompressor(c Coding, w http.ResponseWriter) *Compressor {
	z := compressors[c].Get().(*Compressor)
	z.ResponseWriter = w
	z.pending = false
	z.sent = 0
	z.encoder.Reset((*compressorOutput)(z))
	return z
}

// Release makes the compressor available for other responses.
func (z *Compressor) Release() {
	z.ResponseWriter = nil
	z.encoder.Reset(nil)
	compressors[z.coding].Put(z)
}

// compressorOutput takes what the encoder of a compressor writes.
type compressorOutput Compressor

func (o *compressorOutput) Write(b []byte) (int, error) {
	n, err := o.ResponseWriter.Write(b)
	o.sent += int64(n)
	return n, err
}

// Write implements [io.Writer].
func (z *Compressor) Write(b []byte) (int, error) {
	z.pending = true
	return z.encoder.Write(b)
}

// FlushError sends what has been written so far. [http.ResponseController] calls it.
func (z *Compressor) FlushError() error {
	if z.pending {
		if err := z.encoder.Flush(); err != nil {
			return err
		}
		z.pending = false
	}
	return http.NewResponseController(z.ResponseWriter).Flush()
}

// Close writes the end of the compressed body.
func (z *Compressor) Close() error { return z.encoder.Close() }

// Sent returns the number of compressed bytes that have been written.
func (z *Compressor) Sent() int64 { return z.sent }

// Header is that of the body which is written to z, before it is compressed.
func (z *Compressor) Header() http.Header {
	return http.Header{"Content-Type": z.ResponseWriter.Header()["Content-Type"]}
}

// CompressGzip compresses a whole body.
func CompressGzip(plain []byte) []byte {
	z := compressors[Gzip].Get().(*Compressor)
	defer z.Release()
	var out bytes.Buffer
	z.encoder.Reset(&out)
	_, _ = z.encoder.Write(plain) // a buffer takes everything
	_ = z.encoder.Close()
	return out.Bytes()
}
