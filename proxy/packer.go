package proxy

import (
	"io"
	"net/http"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"sluice/internal/must"
)

// packer compresses the body of one answer on its way to the client.
type packer struct {
	http.ResponseWriter
	coding  coding
	encoder encoder
	pending bool  // the encoder has something that was not flushed
	sent    int64 // bytes of the compressed body
}

type encoder interface {
	io.WriteCloser
	Flush() error
	Reset(io.Writer)
}

// maxPackers bounds the answers that are compressed at the same time, because each holds an encoder until the client
// has read it: 0.8 MiB for gzip, 0.6 MiB for zstd. Further answers are sent as they are.
const maxPackers = 256

// zstdWindow bounds the memory of both sides. Browsers accept up to 8 MiB (RFC 9659).
const zstdWindow = 128 << 10

var packers = [...]sync.Pool{
	gzipCoding: {New: func() any {
		return &packer{coding: gzipCoding, encoder: must.Get(gzip.NewWriterLevel(nil, gzip.BestSpeed))}
	}},
	zstdCoding: {New: func() any {
		e := must.Get(zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithLowerEncoderMem(true), zstd.WithWindowSize(zstdWindow)))
		return &packer{coding: zstdCoding, encoder: e}
	}},
}

// newPacker returns nil if too many answers are being compressed.
func (g *Gateway) newPacker(c coding, w http.ResponseWriter) *packer {
	if !g.packers.take(1, maxPackers) {
		return nil
	}
	p := packers[c].Get().(*packer)
	p.ResponseWriter, p.pending, p.sent = w, false, 0
	p.encoder.Reset((*packerOutput)(p))
	return p
}

// releasePacker makes the encoder available for other answers.
func (req *request) releasePacker() {
	p := req.packer
	req.packer = nil
	p.ResponseWriter = nil
	p.encoder.Reset(nil)
	packers[p.coding].Put(p)
	req.handler.gateway.packers.Add(-1)
}

// packerOutput takes what the encoder of a packer writes.
type packerOutput packer

func (p *packerOutput) Write(b []byte) (int, error) {
	n, err := p.ResponseWriter.Write(b)
	p.sent += int64(n)
	return n, err
}

func (p *packer) Write(b []byte) (int, error) {
	p.pending = true
	return p.encoder.Write(b)
}

// FlushError sends what the service has sent so far.
func (p *packer) FlushError() error {
	if p.pending {
		if err := p.encoder.Flush(); err != nil {
			return err
		}
		p.pending = false
	}
	return http.NewResponseController(p.ResponseWriter).Flush()
}

// Header is that of the body which is written to p, before it is compressed.
func (p *packer) Header() http.Header {
	return http.Header{"Content-Type": p.ResponseWriter.Header()["Content-Type"]}
}
