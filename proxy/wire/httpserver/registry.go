package httpserver

import (
	"context"
	"slices"
	"sync"
	"time"

	"sluice/internal/wait"
)

// registry has the connections of a server. It is used when a connection begins or ends, never by a request.
type registry struct {
	server *Server
	wake   wait.Signal // tells the sweeper that something has changed during shutdown

	mu      sync.Mutex    // guards the following
	conns   []entry       // each connection knows its index
	sweeper bool          // a sweeper is running
	empty   chan struct{} // closed when the last connection ends; nil when nobody waits
}

// entry is a connection with the sweeper's notes about it. They are not in conn, so that checking an idle
// connection misses the cache only once, for its state word. With ten thousand connections this is the main
// cost of a sweep.
type entry struct {
	conn  *conn
	word  uint64        // the state word at the last sweep
	since time.Duration // when this word was first seen, relative to the sweeper's start
	moved bool          // the connection was chosen for a move since then
}

// add adds c and makes sure that a sweeper runs.
func (r *registry) add(c *conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.index = len(r.conns)
	r.conns = append(r.conns, entry{conn: c, word: noState})
	if !r.sweeper {
		r.sweeper = true
		r.server.settings.SetDate(time.Now())
		r.server.background.Go(r.server.sweep)
	}
}

// remove removes c. It may be called repeatedly.
func (r *registry) remove(c *conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.index < 0 {
		return
	}
	last := len(r.conns) - 1
	moved := r.conns[last]
	r.conns[c.index] = moved
	moved.conn.index = c.index
	r.conns[last] = entry{}
	r.conns = r.conns[:last]
	c.index = -1
	if last == 0 && r.server.closing.Load() {
		r.wake.Send()
		if r.empty != nil {
			close(r.empty)
			r.empty = nil
		}
	}
}

// retireSweeper ends the sweeper when there are no connections. It reports whether it did.
func (r *registry) retireSweeper() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.conns) > 0 {
		return false
	}
	r.sweeper = false
	return true
}

// batchConns is for how many connections the lock is held at a time. A connection that changes its index
// meanwhile may be skipped or seen twice in a sweep, which is harmless.
const batchConns = 1024

const noState = uint64(stateMask) // a word that no connection has

// findings are the connections on which the sweeper acts after it has released the registry's lock.
type findings struct {
	overdue []overdueConn // they need a closer look
	toMove  []overdueConn // they have been idle for moveAfter; at most movesPerSweep
}

// check checks up to batchConns connections, starting at index from, and adds to found. more is false when there are
// no further connections.
func (r *registry) check(found *findings, from int, now time.Duration) (more bool) {
	closing := r.server.closing.Load()
	r.mu.Lock()
	defer r.mu.Unlock()
	to := min(len(r.conns), from+batchConns)
	for i := min(from, to); i < to; i++ {
		e := &r.conns[i]
		word := e.conn.stateWord.Load()
		if word != e.word {
			e.word, e.since, e.moved = word, now, false
		}
		state, stay := connState(word)&stateMask, now-e.since
		shouldMove := state == stateIdle && stay >= moveAfter && !e.moved
		switch {
		case stay > e.conn.maxTime(state, closing):
			found.overdue = append(found.overdue, overdueConn{e.conn, word, stay})
		case shouldMove && len(found.toMove) < movesPerSweep:
			e.moved = true
			found.toMove = append(found.toMove, overdueConn{e.conn, word, stay})
		}
	}
	return to < len(r.conns)
}

// all returns the connections of this moment.
func (r *registry) all() []entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.conns)
}

// drain makes the sweeper close the idle connections, and waits for the others.
func (r *registry) drain(ctx context.Context) error {
	r.mu.Lock()
	if len(r.conns) > 0 && r.empty == nil {
		r.empty = make(chan struct{})
	}
	empty := r.empty
	r.mu.Unlock()
	r.wake.Send() // the sweeper closes those that have been idle for a while
	if empty == nil {
		return nil
	}
	return wait.For(ctx, empty)
}

// closeAll closes every connection. Their goroutines then remove them.
func (r *registry) closeAll() {
	r.wake.Send()
	for _, e := range r.all() {
		c := e.conn
		word := c.stateWord.Load()
		_ = c.below.Close() // readers and writers get an error
		if x := c.request.Load(); x != nil {
			c.cancelIf(x, word) // other handlers see it by their context
		}
	}
}
