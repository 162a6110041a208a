package meter

import (
	"io"

	"sluice/internal/memory"
	"sluice/proxy/wire/coding"
)

// maxDecompressed bounds the work for one compressed response, in bytes.
const maxDecompressed = 1 << 30

// How many compressed bytes of a response are kept.
const (
	alwaysKept = 256 << 10 // without waiting for room
	maxKept    = 1 << 20   // before it needs a decoder, whose window its content then mostly fills
)

// decompressor decompresses a body whose parts are written to it, and charges the memory for that to the budget.
//
// A decoder of Brotli or zstd can hold megabytes, and most responses are much smaller. So these stay compressed, and are
// decoded at their end. Only a larger response gets a decoder while it passes, and is slowed down until there is room
// for that. Every byte is decoded in either case, so a shortage never changes a cost.
type decompressor struct {
	coding coding.Coding
	to     onceOnly
	length int64 // of the compressed body; 0: not known
	eager  bool  // a small response gets a decoder, too, while there is plenty of room, and else previews
	memory memory.Reservation

	kept      []byte
	previewed int          // how much was kept at the last preview
	decoder   *pushDecoder // nil: the parts are kept
}

// onceOnly passes on each byte of a content once, although that is decoded from its beginning several times.
type onceOnly struct {
	next    io.Writer
	passed  int
	skipped int // of passed, in the present decoding
}

// restart returns the writer for a new decoding.
func (o *onceOnly) restart() io.Writer {
	o.skipped = 0
	return o
}

func (o *onceOnly) Write(p []byte) (int, error) {
	known := min(len(p), o.passed-o.skipped)
	o.skipped += len(p)
	o.passed += len(p) - known
	_, err := o.next.Write(p[known:])
	return len(p), err
}

// Write implements io.Writer. It never fails, but may wait some seconds for memory.
func (d *decompressor) Write(p []byte) (int, error) {
	if d.decoder != nil {
		return d.decoder.Write(p)
	}
	becomesLarge := len(d.kept) <= alwaysKept && len(d.kept)+len(p) > alwaysKept
	d.kept = append(d.kept, p...)
	if int64(len(d.kept)) == d.length { // before the client has the last part, or its next request would outrun the cost
		d.memory.Set(int64(cap(d.kept)))
		d.end()
	}
	if len(d.kept) > 0 && d.reserve(d.eager || becomesLarge) {
		d.decoder = newPushDecoder(d.coding.DecodeStream, d.to.restart())
		_, _ = d.decoder.Write(d.kept)
		d.kept = nil
	}
	if d.eager {
		d.preview()
	}
	return len(p), nil
}

// preview decodes the kept parts whenever they have doubled. A watcher that waits only for the first event then ends, and
// the rest of its stream needs no memory.
func (d *decompressor) preview() {
	if len(d.kept) > 2*d.previewed {
		d.previewed = len(d.kept)
		d.coding.CopyResponse(d.to.restart(), d.kept, maxDecompressed, d.memory.Account())
	}
}

// reserve reserves the memory for a decoder, or else for the kept parts, and reports whether it was the decoder.
// early asks for a decoder before it is needed, if there is plenty of room.
func (d *decompressor) reserve(early bool) bool {
	// A budget that is smaller than a window must still let responses pass.
	size := min(d.coding.DecoderBytes(d.kept), d.memory.Account().Largest()/4)
	kept := int64(len(d.kept))
	held := 2 * kept // the buffer is copied when it grows
	switch {
	case !d.coding.HasLargeWindow(), held >= size: // keeping the parts would save nothing
		d.memory.Set(size)
		return true
	case early && d.memory.Resize(size, memory.Transfer):
		return true
	case kept > maxKept:
		if d.memory.Await(size, memory.Decoder) == nil || d.memory.TakeSpare(size) {
			return true
		}
	case kept > alwaysKept: // kept parts must leave room for a decoder
		if d.memory.AwaitPart(held, size, memory.Decoder) != nil && d.memory.TakeSpare(size) {
			return true
		}
	}
	d.memory.Set(held)
	return false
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
		d.coding.CopyResponse(d.to.restart(), kept, maxDecompressed, d.memory.Account())
	}
}
