package proxy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry"
)

// A drain ends the connections of a process, or of one listener, with as little disturbance to clients as possible:
//
//	at once   the socket is closed; every response has Connection: close, or GOAWAY in HTTP/2
//	idle      idle connections may have sent their next request already, so they stay open for this time
//	limit     WebSockets are closed with 1001; event streams end as after their last event, those of a POST are aborted;
//	          a connection whose response began before the drain gets no further request
//	the end   the remaining requests are cut off, and settled
//
// The listeners do the first two steps. Package node ends the streams at the limit.

// drainPoll is how often a drain checks whether anything is left.
const drainPoll = 20 * time.Millisecond

// closing is the Connection field of responses on a listener that drains.
var closing = []string{"close"}

// stopAccepting closes the socket and waits until the server has taken over every connection that was accepted.
func (l *listener) stopAccepting() {
	l.handler.closing.Store(true)
	l.stopping.Store(true)
	l.socket.Close()
	<-l.ended
}

// ErrCut is the error of a drain that could not wait for every request.
var ErrCut = errors.New("requests in flight were cut off")

// drain ends o. Connections may send a last request within idle. If ctx ends first, the rest is cut off and the
// error is ErrCut.
func (l *Listeners) drain(ctx context.Context, o *listener, idle time.Duration) error {
	o.stopAccepting()
	o.server.Leave()
	patience, cancel := context.WithTimeout(ctx, idle)
	defer cancel()
	await(patience, func() bool { return o.server.Connections() == 0 })
	err := o.server.Shutdown(ctx)
	if err != nil && ctx.Err() != nil {
		err = ErrCut
	}
	if err == nil {
		return nil
	}
	o.handler.cut.Store(true)
	err = errors.Join(fmt.Errorf("listener %s: %w", o.conf.Address, err), o.server.Close())
	settling, cancel := context.WithTimeout(context.Background(), SettleGrace)
	defer cancel()
	await(settling, func() bool { return o.server.Connections() == 0 })
	return err
}

// SettleGrace is how long requests that were cut off may take to settle their costs. They need milliseconds.
const SettleGrace = 2 * time.Second

// await waits until done returns true, or ctx ends.
func await(ctx context.Context, done func() bool) {
	for range wait.Poll(ctx, drainPoll) {
		if done() {
			return
		}
	}
}

// retireIdle is how long idle connections may still send a request after a reload has removed or replaced their
// listener.
const retireIdle = 5 * time.Second

// retire stops accepting on o and lets its requests finish, however long that takes: a reload cuts off nothing.
// l.mu is held.
func (l *Listeners) retire(o *listener) {
	l.retired[o] = struct{}{}
	o.stopAccepting()
	go func() {
		if err := l.drain(context.Background(), o, retireIdle); err != nil {
			l.log.Warn("listener did not stop cleanly", telemetry.KeyListener, o.conf.Address, telemetry.KeyError, err)
		}
		l.mu.Lock()
		delete(l.retired, o)
		l.mu.Unlock()
	}()
}

// Drain stops accepting, tells clients to close their connections and waits for requests in flight. Idle
// connections may send a last request within idle. If ctx ends first, the rest is cut off and the error is ErrCut.
func (l *Listeners) Drain(ctx context.Context, idle time.Duration) error {
	l.mu.Lock()
	errs := make(chan error)
	n := len(l.open) + len(l.retired)
	for _, o := range l.open {
		go func() { errs <- l.drain(ctx, o, idle) }()
	}
	for o := range l.retired {
		go func() { errs <- l.drain(ctx, o, 0) }()
	}
	l.mu.Unlock()
	var all error
	for range n {
		all = errors.Join(all, <-errs)
	}
	return all
}

// EndKeepAlives closes each connection after its present response, even if that did not announce it. Otherwise a
// download that began before the drain could be followed by another request, however much later.
func (l *Listeners) EndKeepAlives() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range l.open {
		o.server.EndKeepAlives()
	}
	for o := range l.retired {
		o.server.EndKeepAlives()
	}
}
