package rawsock

import (
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	maxBatch = 64 // writes that one waits for; twice as many gain nothing
	maxLook  = 16 // writes that follow one look at the idle sockets among them

	// Batches of fewer than minBatch writes in a row show that the processor is not busy. After each, twice as many
	// writes do not wait, up to directWrites. A single one shows nothing: it may be the rest of a full batch.
	minBatch     = 3
	directWrites = 256

	// maxBatchedBytes is the size above which a write costs much more than waking its receiver.
	maxBatchedBytes = 16 << 10
)

// Sender makes the writes to one socket. While its processor is busy, a write waits until the goroutines that are
// ready have run, and is then made together with theirs, as in one turn of an event loop. So a receiver is woken once
// for many messages, the code of the kernel and of the gateway stay in the caches in turn, and one system call looks at
// many idle sockets. On loopback, a saturated node needs a sixth less CPU time for it, and with all features a third.
//
// The zero value is ready to use. One goroutine at a time uses a Sender.
type Sender struct {
	fd    uintptr
	later func(silent bool) // nil: the batch writes data
	sent  sync.WaitGroup

	data []byte
	n    int
	err  error
}

// Send is like the function [Send], and may wait for a batch.
func (s *Sender) Send(fd uintptr, p []byte) (int, error) {
	if len(p) > maxBatchedBytes {
		return Send(fd, p)
	}
	s.fd, s.data = fd, p
	s.later = nil
	if s.join() {
		s.Wait()
	} else {
		s.n, s.err = Send(fd, p)
	}
	s.data = nil
	return s.n, s.err
}

// Later has a batch call send, so that the caller can go straight on to wait for a response. It returns false if there
// is no batch, and the caller has to write itself.
//
// send runs in any goroutine and must not block. fd may have been closed by then, so send must obtain it again. silent
// says that a moment ago, and after the call of Later, the socket was open and had nothing to read.
func (s *Sender) Later(fd uintptr, send func(silent bool)) bool {
	s.fd, s.later = fd, send
	return s.join()
}

// Wait returns when the function that Later has accepted has returned.
func (s *Sender) Wait() { s.sent.Wait() }

// batch has the writes that wait on one processor.
type batch struct {
	mu      sync.Mutex // guards the following; another processor takes it only if the first writer has moved there
	waiting *senders   // nil: none
	direct  int        // how many more writes do not wait
	backoff int        // the same after the next small batch
}

// senders is the list of a batch. It is not on the stack, which an idle connection would keep.
type senders struct {
	list  []*Sender
	polls [maxLook]unix.PollFd
}

var (
	// batches gives each processor its own batch, because a pool returns an item to the processor that stored it.
	batches     = sync.Pool{New: func() any { return new(batch) }}
	senderLists = sync.Pool{New: func() any { return &senders{list: make([]*Sender, 0, maxBatch)} }}
)

// join adds s to its processor's batch, unless that is not busy. The writer that fills a batch sends it. Otherwise the
// first one does, after the others have had their turn.
func (s *Sender) join() bool {
	b := batches.Get().(*batch)
	batches.Put(b)
	place := b.add(s)
	if place == 1 {
		runtime.Gosched() // takes the scheduler's lock, so only one writer of a batch calls it
	}
	if place == 1 || place == maxBatch {
		b.take(s).send()
	}
	return place > 0
}

// add returns the place of s in the batch, from 1 on, or 0 if s should write at once.
func (b *batch) add(s *Sender) (place int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.direct > 0 {
		b.direct--
		return 0
	}
	if b.waiting == nil {
		b.waiting = senderLists.Get().(*senders)
	}
	s.sent.Add(1)
	b.waiting.list = append(b.waiting.list, s)
	return len(b.waiting.list)
}

// take empties the batch and returns its writes, or nil if another writer has taken that of s.
func (b *batch) take(s *Sender) *senders {
	b.mu.Lock()
	defer b.mu.Unlock()
	taken := b.waiting
	if taken == nil || !slices.Contains(taken.list, s) {
		return nil
	}
	b.waiting = nil
	if len(taken.list) < minBatch {
		b.direct = b.backoff
		b.backoff = min(max(1, 2*b.backoff), directWrites)
	} else {
		b.backoff = 0
	}
	return taken
}

// send makes all writes. w may be nil.
func (w *senders) send() {
	if w == nil {
		return
	}
	for part := range slices.Chunk(w.list, maxLook) {
		looked := w.look(part)
		for i, s := range part {
			if s.later != nil {
				s.later(looked && w.polls[i].Revents == 0)
			} else {
				s.n, s.err = Send(s.fd, s.data)
			}
			s.sent.Done()
		}
	}
	clear(w.list)
	w.list = w.list[:0]
	senderLists.Put(w)
}

// look finds out which idle sockets of some writes have something to read, and reports whether that has worked.
func (w *senders) look(part []*Sender) bool {
	idle := false
	for i, s := range part {
		w.polls[i] = unix.PollFd{Fd: -1} // is ignored
		if s.later != nil {
			w.polls[i] = unix.PollFd{Fd: int32(s.fd), Events: unix.POLLIN}
			idle = true
		}
	}
	return idle && poll(w.polls[:len(part)])
}
