package upstream

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"math"
	"math/bits"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/resources"
)

// defaultMaxIdle is the default of conf.Service.
const defaultMaxIdle = 256

// defaultMaxConns bounds the connections to an endpoint unless its service does. Streams and long polls hold one
// each, beside the one of their client, so the process cannot have more of them.
func defaultMaxConns() int { return cmp.Or(resources.MaxOpenFiles()/2, math.MaxInt32) }

// maxWaiting bounds the requests that wait for a connection to one endpoint. It bounds the memory, and later
// requests would wait in vain.
const maxWaiting = 4096

// maxAge is how long a connection is reused after it was made, so that traffic follows changes behind a DNS name or a
// load balancer.
const maxAge = time.Hour

var (
	errNoFreeConn   = errors.New("every connection is busy")
	errNoDescriptor = errors.New("the process has too few file descriptors for another connection: raise ulimit -n")
)

// pool holds the connections to one endpoint.
//
// Idle connections are in shards, so that two cores seldom contend for a lock. All shards are searched before a
// new connection is made. The most recently used one is taken first, because its idle timeout is furthest away,
// and the others can expire. Lock order: waitMu before a shard's mu.
type pool struct {
	clock  *atomic.Int64 // the registry's coarse clock, nanoseconds
	shards []shard       // their number is a power of two

	maxIdleTime time.Duration // bounds the idle time, unless one is configured

	keepalive atomic.Int64 // configured idle time in nanoseconds; 0: not configured
	maxConns  atomic.Int64
	maxIdle   atomic.Int64
	retired   atomic.Bool

	// Written by noteClosedIdle without a lock. When two writers interleave, the next one corrects the values.
	lastClosedAfter atomic.Int64 // how long, in nanoseconds, a connection was idle when the upstream closed it
	suspectUntil    atomic.Int64 // by clock

	open    atomic.Int64 // connections, and permits to make one
	waiting atomic.Int64 // len(queue)

	waitMu sync.Mutex
	queue  list.List // of *waiter

	allMu sync.Mutex
	all   map[*conn]struct{}
}

type shard struct {
	mu   sync.Mutex
	idle []*conn      // guarded by mu; the most recently used is last
	n    atomic.Int32 // len(idle)
	_    [64]byte     // keeps the locks of two shards on different cache lines
}

// waiter is a request that waits for a connection. It receives one, or nil as a permit to make one.
type waiter struct {
	got    chan *conn
	queued bool // guarded by waitMu
}

func newPool(clock *atomic.Int64, mostIdle time.Duration) *pool {
	shards := 1 << bits.Len(uint(min(runtime.GOMAXPROCS(0), 64)-1))
	p := &pool{clock: clock, maxIdleTime: mostIdle, shards: make([]shard, shards), all: make(map[*conn]struct{})}
	p.limit(0, 0, 0)
	return p
}

// limit sets the number of connections and how long they may be idle; 0 means the default. Connections over a
// new limit are closed when their exchange ends.
func (p *pool) limit(conns, idle int, keep time.Duration) {
	p.maxConns.Store(int64(cmp.Or(conns, defaultMaxConns())))
	p.maxIdle.Store(int64(cmp.Or(idle, defaultMaxIdle)))
	p.keepalive.Store(int64(keep))
}

// idleUse is the purpose for which an idle connection is needed.
type idleUse uint8

const (
	forRepeatable idleUse = iota // a request that can be sent again if the upstream closes the connection just then
	forUnrepeatable
	forAny
)

// take returns an idle connection that is fit for a use, or nil.
func (p *pool) take(use idleUse) *conn {
	first, mask := p.firstShard()
	for i := range uint32(len(p.shards)) {
		s := &p.shards[(first+i)&mask]
		if s.n.Load() == 0 {
			continue
		}
		s.mu.Lock()
		if last := len(s.idle) - 1; last >= 0 && (use == forAny || s.idle[last].isUsable(p.clock.Load(), use)) {
			c := s.idle[last]
			s.idle[last] = nil
			s.idle = s.idle[:last]
			s.n.Store(int32(last))
			s.mu.Unlock()
			return c
		}
		s.mu.Unlock()
	}
	return nil
}

// firstShard returns a random place at which a search of all shards begins, and the mask of their indexes.
func (p *pool) firstShard() (first, mask uint32) {
	mask = uint32(len(p.shards) - 1)
	if mask > 0 {
		first = rand.Uint32()
	}
	return first, mask
}

// put returns a connection that can serve another exchange.
func (p *pool) put(c *conn) {
	c.reused = true
	c.idleSince = p.clock.Load()
	if c.login != nil && c.login.keeper != nil && !c.noReuse {
		c.login.keeper.keep(c)
		return
	}
	if c.noReuse || c.login != nil || c.idleSince-c.born > int64(maxAge) {
		p.drop(c)
		return
	}
	if p.waiting.Load() > 0 && p.giveToWaiter(c) {
		return
	}
	if p.open.Load() > p.maxConns.Load() || !p.store(c) {
		p.drop(c)
		return
	}
	// A request may have begun to wait, or the pool may have been retired, after the checks above and before c
	// was stored. Neither has seen c, so both are checked again.
	if p.waiting.Load() > 0 {
		if c := p.take(forAny); c != nil && !p.giveToWaiter(c) && !p.store(c) {
			p.drop(c)
		}
	}
	if p.retired.Load() {
		p.closeIdle()
	}
}

// store puts c into a shard that has room.
func (p *pool) store(c *conn) bool {
	if p.retired.Load() {
		return false
	}
	first, mask := p.firstShard()
	most := uint32(p.maxIdle.Load())
	for i := range uint32(len(p.shards)) {
		at := (first + i) & mask
		s := &p.shards[at]
		room := most >> bits.Len32(mask) // an even share; the first shards take the remainder
		if at < most&mask {
			room++
		}
		if uint32(s.n.Load()) >= room {
			continue
		}
		s.mu.Lock()
		if uint32(len(s.idle)) < room {
			s.idle = append(s.idle, c)
			s.n.Store(int32(len(s.idle)))
			s.mu.Unlock()
			return true
		}
		s.mu.Unlock()
	}
	return false
}

// giveToWaiter gives c, or with nil a permit to make a connection, to the request that has waited longest.
func (p *pool) giveToWaiter(c *conn) bool {
	p.waitMu.Lock()
	defer p.waitMu.Unlock()
	first := p.queue.Front()
	if first == nil {
		return false
	}
	p.dequeue(first)
	first.Value.(*waiter).got <- c // never blocks: the channel holds one value, and only one is sent
	return true
}

// permit reserves a place for a new connection. releasePermit, or drop of the connection, gives it back.
func (p *pool) permit() bool {
	if p.open.Add(1) <= p.maxConns.Load() {
		return true
	}
	p.releasePermit()
	return false
}

// releasePermit gives a permit back, or passes it on to a waiting request.
func (p *pool) releasePermit() {
	open := p.open.Add(-1)
	for p.waiting.Load() > 0 && open < p.maxConns.Load() {
		if p.open.CompareAndSwap(open, open+1) {
			if p.giveToWaiter(nil) {
				return
			}
			p.open.Add(-1)
			return
		}
		open = p.open.Load()
	}
}

// add records a new connection.
func (p *pool) add(c *conn) {
	p.allMu.Lock()
	p.all[c] = struct{}{}
	p.allMu.Unlock()
}

// drop closes a connection and releases its place.
func (p *pool) drop(c *conn) {
	p.allMu.Lock()
	delete(p.all, c)
	p.allMu.Unlock()
	c.sock.Close()
	if c.budgeted {
		resources.Sockets.Release()
	}
	p.releasePermit()
}

// wait queues for a connection. It returns one, or nil without an error as a permit to make one.
func (p *pool) wait(ctx context.Context, most time.Duration) (c *conn, err error) {
	w := &waiter{got: make(chan *conn, 1), queued: true}
	p.waitMu.Lock()
	if p.waiting.Load() >= maxWaiting {
		p.waitMu.Unlock()
		return nil, errNoFreeConn
	}
	at := p.queue.PushBack(w)
	p.waiting.Add(1)
	p.waitMu.Unlock()

	// A connection or permit that was released before w was queued was not offered to it.
	if c := p.take(forAny); c != nil {
		if given, ok := p.stopWaiting(at); ok {
			p.put(c)
			return given, nil
		}
		return c, nil
	}
	if p.permit() {
		if given, ok := p.stopWaiting(at); ok {
			p.releasePermit()
			return given, nil
		}
		return nil, nil
	}
	var expired <-chan time.Time
	if most > 0 {
		t := time.NewTimer(most)
		defer t.Stop()
		expired = t.C
	}
	select {
	case c := <-w.got:
		return c, nil
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-expired:
		err = errNoFreeConn
	}
	if given, ok := p.stopWaiting(at); ok { // it came at the last moment
		return given, nil
	}
	return nil, err
}

// stopWaiting removes a waiter from the queue. If it had already received something, given is that and ok is
// true.
func (p *pool) stopWaiting(at *list.Element) (given *conn, ok bool) {
	w := at.Value.(*waiter)
	p.waitMu.Lock()
	waiting := w.queued
	if waiting {
		p.dequeue(at)
	}
	p.waitMu.Unlock()
	if waiting {
		return nil, false
	}
	return <-w.got, true
}

// dequeue removes a waiter from the queue. waitMu is held.
func (p *pool) dequeue(at *list.Element) {
	p.queue.Remove(at).(*waiter).queued = false
	p.waiting.Add(-1)
}

// check checks the watchdog of every connection.
func (p *pool) check(now time.Time) {
	p.allMu.Lock()
	defer p.allMu.Unlock()
	for c := range p.all {
		c.watchdog.check(now)
	}
}

// evict closes connections that have been idle for too long or were closed by the upstream.
func (p *pool) evict() {
	now := p.clock.Load()
	for i := range p.shards {
		s := &p.shards[i]
		if s.n.Load() == 0 {
			continue
		}
		s.mu.Lock()
		var old []*conn
		s.idle = slices.DeleteFunc(s.idle, func(c *conn) bool {
			open := c.probe() == nil // even an expired connection shows how long the upstream keeps them
			if open {
				c.noteStillOpen(now)
			} else {
				c.noteClosedIdle()
			}
			if open && c.isUsable(now, forRepeatable) {
				return false
			}
			old = append(old, c)
			return true
		})
		s.n.Store(int32(len(s.idle)))
		s.mu.Unlock()
		for _, c := range old {
			p.drop(c)
		}
	}
}

// retire closes the idle connections now, and the others when their exchange ends.
func (p *pool) retire() {
	p.retired.Store(true)
	p.closeIdle()
}

func (p *pool) closeIdle() {
	for c := p.take(forAny); c != nil; c = p.take(forAny) {
		p.drop(c)
	}
}

// abort closes every connection, in use or not.
func (p *pool) abort() {
	p.retire()
	p.allMu.Lock()
	defer p.allMu.Unlock()
	for c := range p.all {
		c.sock.Close()
	}
}

// idle returns the number of idle connections.
func (p *pool) idle() (n int) {
	for i := range p.shards {
		n += int(p.shards[i].n.Load())
	}
	return n
}
