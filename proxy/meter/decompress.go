package meter

import (
	"io"

	"sluice/internal/memory"
	"sluice/proxy/wire/coding"
)

// maxDecompressed bounds the work for one compressed response, in bytes.
const maxDecompressed = 1 << 30

// maxKept is how many compressed bytes are kept before a response needs a decoder of its own.
const maxKept = 256 << 10

// decompressor decompresses a body whose parts are written to it, and charges the memory for that to the budget.
//
// A decoder of Brotli or zstd can hold megabytes, and most responses are much smaller. So these stay compressed, and are
// decoded at their end. Only a larger response gets a decoder while it passes, and is slowed down until there is room
// for that. Every byte is decoded in either case, so a shortage never changes a cost.
type decompressor struct {
	coding coding.Coding
	to     io.Writer
	eager  bool // a small response gets a decoder, too, while there is plenty of room
	memory memory.Reservation

	kept    []byte
	decoder *pushDecoder // nil: the parts are kept
}

// Write implements io.Writer. It never fails, but may wait some seconds for memory.
func (d *decompressor) Write(p []byte) (int, error) {
	if d.decoder != nil {
		return d.decoder.Write(p)
	}
	d.kept = append(d.kept, p...)
	d.memory.Set(int64(cap(d.kept)))
	if len(d.kept) > 0 && d.reserveDecoder() {
		d.decoder = newPushDecoder(d.coding.DecodeStream, d.to)
		_, _ = d.decoder.Write(d.kept)
		d.kept = nil
	}
	return len(p), nil
}

// reserveDecoder reports whether the body gets its decoder now.
func (d *decompressor) reserveDecoder() bool {
	// A budget that is smaller than a window must still let responses pass.
	size := min(d.coding.DecoderBytes(d.kept), d.memory.Account().Largest()/2)
	switch {
	case !d.coding.HasLargeWindow(), int64(len(d.kept)) >= size: // keeping the parts would save nothing
		d.memory.Set(size)
		return true
	case len(d.kept) > maxKept:
		return d.memory.Await(size, memory.Response) == nil
	}
	return d.eager && d.memory.Resize(size, memory.Transfer)
}

// failed reports whether the decoder has ended before its input.
func (d *decompressor) failed() bool { return d.decoder != nil && d.decoder.failed }

// end writes the rest of the content, and gives back the memory. It may be called again.
func (d *decompressor) end() {
	defer d.memory.Release()
	if d.decoder != nil {
		d.decoder.end()
	}
	if kept := d.kept; len(kept) > 0 {
		d.kept = nil
		d.coding.CopyResponse(d.to, kept, maxDecompressed)
	}
}
