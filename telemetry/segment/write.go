package segment

import (
	"bytes"
	"io"
	"math"
	"slices"

	"github.com/klauspost/compress/zstd"

	"sluice/internal/must"
	"sluice/internal/wait"
)

// Write compresses the lines of src into dst and returns the encoded index. It gives way to requests at this pace.
func Write(dst io.Writer, src io.Reader, pace wait.Pacer) (encodedIndex []byte, err error) {
	// Use one goroutine and the fastest level: access logs still shrink to a tenth, and requests need the
	// processor more.
	z, err := zstd.NewWriter(nil, zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(BlockSize))
	if err != nil {
		return nil, err
	}
	defer z.Close()
	w := writer{dst: dst, z: z, keys: map[uint64]bool{}, pace: pace}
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
	out  bytes.Buffer
	keys map[uint64]bool // of the current block
	pace wait.Pacer
}

func (w *writer) block(lines []byte) (err error) {
	if len(w.x.blocks) == 0 {
		w.x.key = textKey(lines)
	}
	k := block{offset: w.at, rawOffset: w.x.raw, rawSize: int64(len(lines))}
	k.minTime, k.maxTime = math.MaxInt64, math.MinInt64
	clear(w.keys)
	for line := range bytes.Lines(lines) {
		w.pace.Step()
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
	// A frame is compressed in pieces, so that requests need not wait for all of it.
	w.z.ResetContentSize(&w.out, k.rawSize)
	for piece := range slices.Chunk(lines, 16<<10) {
		w.pace.Step()
		must.Get(w.z.Write(piece)) // to memory
		must.Do(w.z.Flush())
	}
	must.Do(w.z.Close())
	if k.size, err = w.out.WriteTo(w.dst); err != nil {
		return err
	}
	w.at += k.size
	w.x.raw += k.rawSize
	w.x.blocks = append(w.x.blocks, k)
	return nil
}
