package serving

import (
	"context"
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
	owner *Conn         // that of the current request; nil between requests
	done  chan struct{} // made when first needed
	after map[*afterFunc]struct{}
}

type afterFunc struct{ f func() }

var _ context.Context = (*Context)(nil)

// Deadline implements [context.Context]: there is no deadline.
func (*Context) Deadline() (time.Time, bool) { return time.Time{}, false }

// Err implements [context.Context].
func (c *Context) Err() error {
	if c.ended.Load() {
		return context.Canceled
	}
	return nil
}

// Done implements [context.Context].
func (c *Context) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.done == nil {
		c.done = make(chan struct{})
		if c.ended.Load() {
			close(c.done)
		}
	}
	return c.done
}

// Value implements [context.Context]. It knows http.LocalAddrContextKey.
func (c *Context) Value(key any) any {
	if key != http.LocalAddrContextKey {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.owner == nil {
		return nil
	}
	return c.owner.Sock.LocalAddr()
}

// AfterFunc calls f in its own goroutine after the context has ended. Derived contexts use it instead of a
// goroutine each that waits for Done.
func (c *Context) AfterFunc(f func()) (stop func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended.Load() {
		go f()
		return func() bool { return false }
	}
	a := &afterFunc{f}
	if c.after == nil {
		c.after = make(map[*afterFunc]struct{})
	}
	c.after[a] = struct{}{}
	return func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		_, pending := c.after[a]
		delete(c.after, a)
		return pending
	}
}

// Begin makes c the context of a request of o.
func (c *Context) Begin(o *Conn) {
	c.mu.Lock()
	c.owner = o
	c.mu.Unlock()
}

// End ends the request. It reports whether c can serve another one.
func (c *Context) End() (reusable bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.owner = nil
	if c.done == nil && len(c.after) == 0 {
		c.ended.Store(false)
		return true
	}
	c.cancelLocked()
	return false
}

// Cancel ends the context early, because the client has disconnected.
func (c *Context) Cancel() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cancelLocked()
}

// CancelIf cancels c if it still belongs to a request of o and the request is the one that is meant. The request
// cannot end while same runs.
func (c *Context) CancelIf(o *Conn, same func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.owner == o && same() {
		c.cancelLocked()
	}
}

func (c *Context) cancelLocked() {
	if c.ended.Swap(true) {
		return
	}
	if c.done != nil {
		close(c.done)
	}
	for a := range c.after {
		go a.f()
	}
	c.after = nil
}
