package segment

import (
	"bytes"
	"io"
	"math"

	"github.com/klauspost/compress/zstd"
)

// Write compresses the lines of src into dst and returns the encoded index.
func Write(dst io.Writer, src io.Reader) (encodedIndex []byte, err error) {
	// Use one goroutine and the fastest level: access logs still shrink to a tenth, and requests need the
	// processor more.
	z, err := zstd.NewWriter(nil, zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(BlockSize))
	if err != nil {
		return nil, err
	}
	defer z.Close()
	w := writer{dst: dst, z: z, keys: map[uint64]bool{}}
	blocks := newScanner(src, BlockSize)
	for blocks.Scan() {
		if err := w.block(blocks.Bytes()); err != nil {
			return nil, err
		}
	}
	return w.x.encode(), blocks.Err()
}

type writer struct {
	dst   io.Writer
	z     *zstd.Encoder
	x     index
	at    int64
	frame []byte          // of the current block
	keys  map[uint64]bool // of the current block
}

func (w *writer) block(lines []byte) error {
	if len(w.x.blocks) == 0 {
		w.x.key = textKey(lines)
	}
	k := block{offset: w.at, rawOffset: w.x.raw, rawSize: int64(len(lines))}
	k.minTime, k.maxTime = math.MaxInt64, math.MinInt64
	clear(w.keys)
	for line := range bytes.Lines(lines) {
		ms, ok := Time(line)
		if !ok { // the line may have any time
			k.minTime, k.maxTime = math.MinInt64, math.MaxInt64
		}
		k.minTime, k.maxTime = min(k.minTime, ms), max(k.maxTime, ms)
		for _, key := range keysOf(make([]uint64, 0, 8), line) {
			w.keys[key] = true
		}
	}
	k.filter = newFilter(w.keys)
	w.frame = w.z.EncodeAll(lines, w.frame[:0])
	if _, err := w.dst.Write(w.frame); err != nil {
		return err
	}
	k.size = int64(len(w.frame))
	w.at += k.size
	w.x.raw += k.rawSize
	w.x.blocks = append(w.x.blocks, k)
	return nil
}
