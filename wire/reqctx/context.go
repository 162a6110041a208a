// Package reqctx has what the servers of HTTP/1.1 and HTTP/2 share about a request: its context, which unlike those of
// package context can serve one request after another, and the call of its handler.
package reqctx

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// Context is the context of a request. It ends when the handler returns or the client disconnects. It serves one
// request after another as long as nobody asks for its Done channel. After that it ends for good with the request,
// and the server needs a new one. So a context derived from it never belongs to another request.
type Context struct {
	ended atomic.Bool // makes Err work without a lock

	mu    sync.Mutex    // guards the following
	owner Owner         // that of the current request; nil between requests
	done  chan struct{} // made when first needed
	after map[*afterFunc]struct{}
}

// Owner is the connection or stream that has the request.
type Owner interface {
	// LocalAddr returns the server's address. It may be called by any goroutine.
	LocalAddr() net.Addr
}

type afterFunc struct{ f func() }

var _ context.Context = (*Context)(nil)

// Deadline implements [context.Context]: there is no deadline.
func (*Context) Deadline() (time.Time, bool) { return time.Time{}, false }

// Err implements [context.Context].
func (x *Context) Err() error {
	if x.ended.Load() {
		return context.Canceled
	}
	return nil
}

// Done implements [context.Context].
func (x *Context) Done() <-chan struct{} {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.done == nil {
		x.done = make(chan struct{})
		if x.ended.Load() {
			close(x.done)
		}
	}
	return x.done
}

// Value implements [context.Context]. It knows http.LocalAddrContextKey.
func (x *Context) Value(key any) any {
	if key != http.LocalAddrContextKey {
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.owner == nil {
		return nil
	}
	return x.owner.LocalAddr()
}

// AfterFunc calls f in its own goroutine after the context has ended. Derived contexts use it instead of a
// goroutine each that waits for Done.
func (x *Context) AfterFunc(f func()) (stop func() bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ended.Load() {
		go f()
		return func() bool { return false }
	}
	a := &afterFunc{f}
	if x.after == nil {
		x.after = make(map[*afterFunc]struct{})
	}
	x.after[a] = struct{}{}
	return func() bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		_, pending := x.after[a]
		delete(x.after, a)
		return pending
	}
}

// Begin makes x the context of a request of o.
func (x *Context) Begin(o Owner) {
	x.mu.Lock()
	x.owner = o
	x.mu.Unlock()
}

// End ends the request. It reports whether x can serve another one.
func (x *Context) End() (reusable bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.owner = nil
	if x.done == nil && len(x.after) == 0 {
		x.ended.Store(false)
		return true
	}
	x.cancelLocked()
	return false
}

// Cancel ends the context early, because the client has disconnected.
func (x *Context) Cancel() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.cancelLocked()
}

// CancelIf cancels x if it still belongs to a request of o and the request is the one that is meant. The request
// cannot end while same runs.
func (x *Context) CancelIf(o Owner, same func() bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.owner == o && same() {
		x.cancelLocked()
	}
}

func (x *Context) cancelLocked() {
	if x.ended.Swap(true) {
		return
	}
	if x.done != nil {
		close(x.done)
	}
	for a := range x.after {
		go a.f()
	}
	x.after = nil
}
