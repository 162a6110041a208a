package rawsock

import (
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"sluice/internal/wait"
)

const (
	// maxBatch bounds how many writes one waits for, and maxLook how many follow a look at the idle sockets among them.
	maxBatch = 64
	maxLook  = 16
	// Batches of fewer than minBatch writes in a row show that the processor is not busy. After each, twice as many
	// writes do not wait, up to directWrites. A single one shows nothing: it may be the rest of a full batch, or another
	// processor has taken over the goroutines that were ready.
	minBatch     = 3
	directWrites = 32
	// maxBatchedBytes is the size above which a write costs much more than waking its receiver.
	maxBatchedBytes = 16 << 10
)

// Sender makes the writes to one socket. While its processor is busy, a write waits until the goroutines that are
// ready have run, and is then made together with theirs, as in one turn of an event loop. So a receiver is woken once
// for many messages, and one system call looks at many idle sockets. docs/performance.md has the gain.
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
	s.fd, s.later, s.data = fd, nil, p
	if !s.join() {
		s.n, s.err = Send(fd, p)
	}
	s.Wait()
	s.data = nil
	return s.n, s.err
}

// Later has a batch call send, so that the caller can go straight on to wait for an answer. It returns false if there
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
	waiting [maxBatch]*Sender
	n       int
	direct  int // how many more writes do not wait
	backoff int // the same after the next small batch
}

// batches gives each processor its own batch, because a pool returns an item to the processor that stored it.
var batches = sync.Pool{New: func() any { return new(batch) }}

// join adds s to its processor's batch, unless that is not busy. The writer that fills a batch sends it. Otherwise the
// first one does, after the others have had their turn.
func (s *Sender) join() bool {
	b := batches.Get().(*batch)
	batches.Put(b)
	b.mu.Lock()
	if b.direct > 0 {
		b.direct--
		b.mu.Unlock()
		return false
	}
	s.sent.Add(1)
	b.waiting[b.n] = s
	b.n++
	due := b.n == maxBatch
	if b.n == 1 {
		b.mu.Unlock()
		wait.Yield()
		b.mu.Lock()
		due = b.waiting[0] == s
	}
	if !due {
		b.mu.Unlock()
		return true
	}
	waiting, n := b.waiting, b.n
	b.waiting, b.n = [maxBatch]*Sender{}, 0
	if n < minBatch {
		b.direct, b.backoff = b.backoff, min(max(1, 2*b.backoff), directWrites)
	} else {
		b.backoff = 0
	}
	b.mu.Unlock()
	for from := 0; from < n; from += maxLook { // slices.Chunk would move waiting to the heap
		sendAll(waiting[from:min(from+maxLook, n)])
	}
	return true
}

// sendAll looks at the idle sockets of up to maxLook writes, and makes these.
func sendAll(waiting []*Sender) {
	var polls [maxLook]unix.PollFd
	looks := 0
	for i, s := range waiting {
		polls[i].Fd = -1 // is ignored
		if s.later != nil {
			polls[i], looks = unix.PollFd{Fd: int32(s.fd), Events: unix.POLLIN}, i+1
		}
	}
	looked := looks == 0 || poll(polls[:looks])
	for i, s := range waiting {
		if s.later != nil {
			s.later(looked && polls[i].Revents == 0)
		} else {
			s.n, s.err = Send(s.fd, s.data)
		}
		s.sent.Done()
	}
}

// poll is poll(2) without waiting. Like call, it does not inform Go's scheduler, whose monitor would then wake every
// 20 µs for a while.
func poll(fds []unix.PollFd) (ok bool) {
	for {
		var now unix.Timespec
		_, _, errno := unix.RawSyscall6(unix.SYS_PPOLL,
			uintptr(unsafe.Pointer(&fds[0])), uintptr(len(fds)), uintptr(unsafe.Pointer(&now)), 0, 0, 0)
		if errno != unix.EINTR {
			return errno == 0
		}
	}
}
