package segment

import (
	"bytes"
	"io"
	"math"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// Write compresses the lines of src into dst and returns the encoded index.
func Write(dst io.Writer, src io.Reader) (encodedIndex []byte, err error) {
	// Use one goroutine and the fastest level: access logs still shrink to a tenth, and requests need the
	// processor more.
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return nil, err
	}
	defer z.Close()
	w := writer{dst: dst, z: z}
	blocks := newScanner(src, BlockSize)
	for blocks.Scan() {
		if err := w.block(blocks.Bytes()); err != nil {
			return nil, err
		}
	}
	return w.x.encode(), blocks.Err()
}

type writer struct {
	dst  io.Writer
	z    *zstd.Encoder
	x    index
	at   int64
	out  []byte
	keys []uint64
}

func (w *writer) block(lines []byte) error {
	if len(w.x.blocks) == 0 {
		w.x.key = textKey(lines)
	}
	k := block{offset: w.at, rawOffset: w.x.raw, rawSize: int64(len(lines)), minTime: math.MaxInt64, maxTime: math.MinInt64}
	w.keys = w.keys[:0]
	for line := range bytes.Lines(lines) {
		ms, ok := Time(line)
		if !ok { // the line may have any time
			k.minTime, k.maxTime = math.MinInt64, math.MaxInt64
		}
		k.minTime, k.maxTime = min(k.minTime, ms), max(k.maxTime, ms)
		w.keys = keysOf(w.keys, line)
	}
	slices.Sort(w.keys)
	w.keys = slices.Compact(w.keys)
	k.filter = newFilter(w.keys)
	w.out = w.z.EncodeAll(lines, w.out[:0])
	if _, err := w.dst.Write(w.out); err != nil {
		return err
	}
	k.size = int64(len(w.out))
	w.at += k.size
	w.x.raw += k.rawSize
	w.x.blocks = append(w.x.blocks, k)
	return nil
}
