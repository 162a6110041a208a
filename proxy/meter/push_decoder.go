package meter

import (
	"io"
	"iter"
)

// pushDecoder decompresses a body whose parts are written to it. Decoders read their input, so each runs in a
// coroutine, which pauses when a part is used up.
type pushDecoder struct {
	part   []byte
	pause  func(struct{}) bool
	resume func() (struct{}, bool)
	end    func() // lets the decoder write what it has left, and ends the coroutine
	failed bool   // the decoder has ended before its input
}

// decoder calls use with a reader that decodes from.
type decoder func(from io.Reader, use func(io.Reader) error) error

func newPushDecoder(decode decoder, to io.Writer) *pushDecoder {
	d := new(pushDecoder)
	d.resume, d.end = iter.Pull(func(pause func(struct{}) bool) {
		d.pause = pause
		// What could be read counts. After an error, the response is one that did not say its cost.
		_ = decode(d, func(r io.Reader) error {
			_, err := io.CopyBuffer(to, io.LimitReader(r, maxDecompressed), make([]byte, 4<<10))
			return err
		})
	})
	return d
}

// Write implements io.Writer. It never fails.
func (d *pushDecoder) Write(p []byte) (int, error) {
	d.part = p
	if _, running := d.resume(); !running {
		d.failed = true
	}
	d.part = nil
	return len(p), nil
}

// Read is for the decoder.
func (d *pushDecoder) Read(p []byte) (int, error) {
	for len(d.part) == 0 {
		if !d.pause(struct{}{}) {
			return 0, io.EOF
		}
	}
	n := copy(p, d.part)
	d.part = d.part[n:]
	return n, nil
}
