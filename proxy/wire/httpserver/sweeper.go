package httpserver

import (
	"math"
	"time"

	"sluice/proxy/wire/serving"
)

// sweepEvery is the precision of all timeouts of the server. A disconnected client is noticed after at most
// twice that time.
const sweepEvery = 200 * time.Millisecond

// shutdownGrace is how long Shutdown waits for a request on a connection whose client was not told to close it:
// a new connection, or one whose last response had begun before.
const shutdownGrace = time.Second

// overdueConn is a connection that has been in one state for so long that the sweeper has to check it.
type overdueConn struct {
	conn    *conn
	word    uint64
	inState time.Duration
}

// progress is what the sweeper remembers of a long request. No other code uses it.
type progress struct {
	word        uint64 // state word of the request
	read, write serving.Pace
}

// sweep checks every connection repeatedly, until there are none. It is one goroutine without timers: the
// timeouts cost a request only a few stores to its own connection.
func (s *Server) sweep() {
	ticker := time.NewTicker(sweepEvery)
	defer ticker.Stop()
	var found findings
	var w disconnectPoll
	var sweep serving.Sweep
	for began := time.Now(); ; {
		select {
		case <-ticker.C:
		case <-s.registry.wake:
		}
		t := time.Now()
		s.settings.SetDate(t)
		now := t.Sub(began)
		sweep = serving.Sweep{Time: t, Now: now, Passed: now - sweep.Now}
		for from, more := 0, true; more; from += batchConns {
			more = s.registry.check(&found, from, now)
			for _, seen := range found.overdue {
				if seen.conn.checkTimeouts(seen, sweep) {
					w.add(seen.conn, seen.word)
				}
			}
			w.check()
			clear(found.overdue)
			found.overdue = found.overdue[:0]
		}
		for _, seen := range found.toMove {
			seen.conn.askToMove(seen.word)
		}
		clear(found.toMove)
		found.toMove = found.toMove[:0]
		if s.registry.retireSweeper() {
			return
		}
	}
}

// maxTime is how long a connection may stay in a state before the sweeper checks it.
func (c *conn) maxTime(p connState, closing bool) time.Duration {
	switch p {
	case stateNew:
		if closing {
			return shutdownGrace
		}
		return c.HeaderTimeout
	case stateIdle:
		if closing {
			return min(shutdownGrace, c.IdleTimeout)
		}
		return max(c.IdleTimeout, c.MinIdle)
	case stateHead:
		return c.HeaderTimeout
	case stateServing:
		return sweepEvery / 2 // skips requests that have begun since the last sweep
	case stateHTTP2:
		return -1 // every sweep
	case stateClosed:
	}
	return math.MaxInt64
}

// checkTimeouts enforces the timeouts of a connection. It reports whether to check for a disconnected client,
// because a handler is running that neither reads nor writes.
func (c *conn) checkTimeouts(seen overdueConn, sweep serving.Sweep) (watch bool) {
	switch p := connState(seen.word) & stateMask; p {
	case stateNew, stateIdle:
		if !c.hasData() || seen.inState > c.maxTime(p, false) {
			c.closeIf(p)
		}
	case stateHead:
		if c.stateWord.Load() == seen.word {
			c.stopReading()
		}
	case stateServing:
		if c.progress.word != seen.word {
			c.progress = progress{word: seen.word}
		}
		reading, writing := c.checkBodyRate(sweep), c.checkWriteRate(sweep)
		return !reading && !writing
	case stateHTTP2:
		c.h2.Check(sweep)
	case stateClosed:
	}
	return false
}

// stopReading makes the current read and all later ones fail.
func (c *conn) stopReading() {
	c.timedOut.Store(true)
	_ = c.Sock.SetReadDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
}

// checkBodyRate enforces the rate of the request body. It reports whether a goroutine is waiting for the body.
func (c *conn) checkBodyRate(sweep serving.Sweep) bool {
	p, count := &c.progress.read, c.reading.Load()
	switch {
	case count%2 == 0:
		p.Rest()
		return false
	case c.ownRead.Load():
	case p.Wait(sweep, uint64(count)) > c.IdleTimeout, p.TooSlow(&c.Conn, c.received.Load()) && !c.noRate.Load():
		c.stopReading()
	}
	return true
}

// checkWriteRate enforces WriteTimeout and the rate at which the client accepts the response. It reports
// whether a write is in progress.
func (c *conn) checkWriteRate(sweep serving.Sweep) bool {
	p, count := &c.progress.write, c.writing.Load()
	if count%2 == 0 {
		p.Rest()
		return false
	}
	if p.WriteStalls(sweep, &c.Conn, count) && !c.ownWrite.Load() {
		_ = c.Sock.SetWriteDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
	}
	return true
}

// restoreDeadlines resets what the handler has set.
func (c *conn) restoreDeadlines() {
	c.noRate.Store(false)
	c.ownRead.Store(false)
	c.ownWrite.Store(false)
	_ = c.Sock.SetDeadline(time.Time{}) // if it cannot be set, the connection is closed already
}
