package body

import (
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"sluice/internal/memory"
)

// Replay reads a request's body on its way to the service, and keeps it so that it can be sent again. Its source is
// read once, so filters see every byte once.
type Replay struct {
	source io.Reader
	length int64 // -1: unknown
	limit  int

	passed int   // bytes read from source
	err    error // that source has returned

	whole  atomic.Bool // kept has all of the body
	denied atomic.Bool // there was no memory for it

	mu        sync.Mutex // guards the following; not held while source is read
	kept      []byte     // the body from its beginning
	memory    memory.Reservation
	offset    int  // of the next Read
	lost      bool // nothing is kept any more
	committed bool
}

// Replay returns a Replay of source, which is what Forward has returned or reads the same bytes. It keeps a body of at
// most limit bytes. length is that of the body, or -1.
func (b *Request) Replay(source io.Reader, length int64, limit int) *Replay {
	if length >= 0 {
		limit = int(min(length, int64(limit))) // the copy never grows beyond the body
	}
	// What was read ahead is shared, so it does not go back to the pool.
	r := &Replay{source: source, length: length, limit: limit, kept: b.ahead.data, memory: b.ahead.memory.Move()}
	r.whole.Store(b.complete)
	b.ahead.data, b.ahead.pooled = slices.Clip(b.ahead.data), nil
	b.replay = r
	return r
}

// Read implements [io.Reader].
func (r *Replay) Read(p []byte) (int, error) {
	if n := r.repeat(p); n > 0 {
		return n, nil
	}
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.source.Read(p)
	r.err = err

	r.mu.Lock()
	defer r.mu.Unlock()
	r.keep(p[:n])
	switch {
	case err != nil && err != io.EOF:
		r.whole.Store(false)
	case r.lost:
	case err == io.EOF || int64(r.passed) == r.length:
		r.whole.Store(true)
	}
	return n, err
}

// repeat reads what an earlier try has read.
func (r *Replay) repeat(p []byte) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lost || r.offset == r.passed {
		return 0
	}
	n := copy(p, r.kept[r.offset:r.passed])
	r.offset += n
	r.dropIfSent()
	return n
}

// keep records p, which was read from source. r.mu is held.
func (r *Replay) keep(p []byte) {
	r.passed += len(p)
	r.offset = r.passed
	r.dropIfSent()
	missing := r.passed - len(r.kept) // what was read ahead is there already
	if r.lost || missing <= 0 {
		return
	}
	if r.passed > r.limit || !r.makeRoom() {
		r.drop()
		return
	}
	r.kept = append(r.kept, p[len(p)-missing:]...)
}

// makeRoom reports whether kept can take what has passed. r.mu is held.
func (r *Replay) makeRoom() bool {
	if r.passed <= cap(r.kept) {
		return true
	}
	size := min(2*r.passed, r.limit)
	if !r.memory.Resize(int64(size), memory.Retry) {
		r.denied.Store(true)
		return false
	}
	r.kept = append(make([]byte, 0, size), r.kept...)
	return true
}

// dropIfSent drops the copy if the last try has read all of it. r.mu is held.
func (r *Replay) dropIfSent() {
	if r.committed && r.offset >= len(r.kept) {
		r.drop()
	}
}

// drop gives the memory back. r.mu is held.
func (r *Replay) drop() {
	r.lost = true
	r.kept = nil
	r.memory.Release()
}

// Commit says that no further try follows. The copy is released now, or when this try has read it. It may be called
// during a Read.
func (r *Replay) Commit() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.committed = true
	r.dropIfSent()
}

func (r *Replay) free() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drop()
}

// Denied reports whether the copy was given up for lack of memory.
func (r *Replay) Denied() bool { return r.denied.Load() }

// CanRewind reports whether all of the body has arrived and, before Commit, is in memory. It may be called during a
// Read, and on nil.
func (r *Replay) CanRewind() bool { return r != nil && r.whole.Load() }

// Rewind makes the next Read start at the beginning. CanRewind must have allowed it.
func (r *Replay) Rewind() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.offset = 0
}
