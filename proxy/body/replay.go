package body

import (
	"io"
	"slices"
	"sync/atomic"
)

// Replay reads a request's body on its way to the service, and keeps it so that it can be sent again. Its source is
// read once, so filters see every byte once.
type Replay struct {
	source io.Reader
	length int64 // -1: unknown
	limit  int

	kept   []byte // the body from its beginning
	passed int    // bytes read from source
	offset int    // of the next Read
	err    error  // that source has returned
	lost   bool   // the body is larger than limit

	whole atomic.Bool // kept has all of the body
}

// Replay returns a Replay of source, which is what Forward has returned or reads the same bytes. It keeps a body of at
// most limit bytes. length is that of the body, or -1.
func (b *Request) Replay(source io.Reader, length int64, limit int) *Replay {
	if length >= 0 {
		limit = int(min(length, int64(limit))) // the copy never grows beyond the body
	}
	r := &Replay{source: source, length: length, limit: limit, kept: slices.Clip(b.ahead.data)}
	r.whole.Store(b.complete)
	return r
}

// Read implements [io.Reader].
func (r *Replay) Read(p []byte) (int, error) {
	if r.offset < r.passed {
		n := copy(p, r.kept[r.offset:r.passed])
		r.offset += n
		return n, nil
	}
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.source.Read(p)
	r.keep(p[:n])
	r.err = err
	switch {
	case err != nil && err != io.EOF:
		r.whole.Store(false)
	case r.lost:
	case err == io.EOF || int64(r.passed) == r.length:
		r.whole.Store(true)
	}
	return n, err
}

// keep records p, which was read from source.
func (r *Replay) keep(p []byte) {
	r.passed += len(p)
	r.offset = r.passed
	missing := r.passed - len(r.kept) // what was read ahead is there already
	if r.lost || missing <= 0 {
		return
	}
	if r.passed > r.limit {
		r.lost = true
		r.kept = nil
		return
	}
	if r.passed > cap(r.kept) {
		r.kept = append(make([]byte, 0, min(2*r.passed, r.limit)), r.kept...)
	}
	r.kept = append(r.kept, p[len(p)-missing:]...)
}

// CanRewind reports whether all of the body is in memory. It may be called during a Read, and on nil.
func (r *Replay) CanRewind() bool { return r != nil && r.whole.Load() }

// Rewind makes the next Read start at the beginning. CanRewind must have allowed it.
func (r *Replay) Rewind() { r.offset = 0 }
