package httpserver

import (
	"math"
	"time"

	"sluice/internal/rawsock"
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
	word                            uint64 // state word of the request
	reading, writing                uint32
	readingSince                    time.Duration // when the current read was first seen
	writingSince                    time.Duration // start of the current write, or the client's last progress
	waited                          time.Duration // total time of waiting for the body
	writeWaited                     time.Duration // total time of waiting for the client to accept the response
	acknowledged, acknowledgedFirst uint64        // acknowledged bytes: now, and at the first wait
}

// sweep checks every connection repeatedly, until there are none. It is one goroutine without timers: the
// timeouts cost a request only a few stores to its own connection.
func (s *Server) sweep() {
	ticker := time.NewTicker(sweepEvery)
	defer ticker.Stop()
	var found []overdueConn
	var w disconnectPoll
	var last time.Duration
	for began := time.Now(); ; {
		select {
		case <-ticker.C:
		case <-s.registry.wake:
		}
		t := time.Now()
		s.setDate(t)
		now := t.Sub(began)
		for from, more := 0, true; more; from += batchConns {
			found, more = s.registry.overdue(found[:0], from, now)
			for _, seen := range found {
				if seen.conn.checkTimeouts(seen, now, now-last) {
					w.add(seen.conn, seen.word)
				}
			}
			w.check()
			clear(found)
		}
		last = now
		if s.registry.retireSweeper() {
			return
		}
	}
}

// maxTime is how long a connection may stay in a state before the sweeper checks it.
func (s *Server) maxTime(p connState, closing bool) time.Duration {
	switch p {
	case stateNew:
		if closing {
			return shutdownGrace
		}
		return s.HeaderTimeout
	case stateIdle:
		if closing {
			return min(shutdownGrace, s.IdleTimeout)
		}
		return s.IdleTimeout
	case stateHead:
		return s.HeaderTimeout
	case stateServing:
		return sweepEvery / 2 // skips requests that have begun since the last sweep
	case stateClosed:
	}
	return math.MaxInt64
}

// checkTimeouts enforces the timeouts of a connection. It reports whether to check for a disconnected client,
// because a handler is running that neither reads nor writes.
func (c *conn) checkTimeouts(seen overdueConn, now, passed time.Duration) (watch bool) {
	switch p := connState(seen.word) & stateMask; p {
	case stateNew, stateIdle:
		if !c.hasData() || seen.inState > c.server.maxTime(p, false) {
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
		reading, writing := c.checkBodyRate(now, passed), c.checkWriteRate(now, passed)
		return !reading && !writing
	case stateClosed:
	}
	return false
}

// stopReading makes the current read and all later ones fail.
func (c *conn) stopReading() {
	c.timedOut.Store(true)
	_ = c.sock.SetReadDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
}

// checkBodyRate enforces the rate of the request body. It reports whether a goroutine is waiting for the body.
func (c *conn) checkBodyRate(now, passed time.Duration) bool {
	s, seen := c.server, &c.progress
	count := c.reading.Load()
	if count%2 == 0 {
		seen.readingSince = 0
		return false
	}
	if seen.readingSince == 0 || count != seen.reading {
		seen.reading, seen.readingSince = count, now
	}
	if c.ownRead.Load() {
		return true
	}
	// Only time spent in reads counts, so a slow handler does not count against the client.
	seen.waited += passed
	silent := now-seen.readingSince > s.IdleTimeout
	slow := s.isTooSlow(c.received.Load(), seen.waited) && !c.noRate.Load()
	if silent || slow {
		c.stopReading()
	}
	return true
}

// checkWriteRate enforces WriteTimeout and the rate at which the client accepts the response. It reports
// whether a write is in progress. A write may be large and the client slow, so it measures the bytes that the
// client has acknowledged.
func (c *conn) checkWriteRate(now, passed time.Duration) bool {
	s, seen := c.server, &c.progress
	count := c.writing.Load()
	if count%2 == 0 {
		seen.writingSince = 0
		return false
	}
	taken, known := uint64(0), false
	if c.socket != nil {
		taken, known = rawsock.Acknowledged(c.socket)
	}
	if seen.writingSince == 0 || count != seen.writing || taken != seen.acknowledged {
		seen.writing, seen.writingSince, seen.acknowledged = count, now, taken
	}
	if seen.writeWaited == 0 {
		seen.acknowledgedFirst = taken
	}
	seen.writeWaited += passed
	slow := known && s.isTooSlow(int64(taken-seen.acknowledgedFirst), seen.writeWaited)
	if (slow || now-seen.writingSince > s.WriteTimeout) && !c.ownWrite.Load() {
		_ = c.sock.SetWriteDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
	}
	return true
}

// isTooSlow reports whether the client transferred too few bytes for the time spent waiting.
func (s *Server) isTooSlow(bytes int64, waited time.Duration) bool {
	over := waited - s.BodyGrace
	return over > 0 && s.BodyRate > 0 && float64(bytes) < over.Seconds()*float64(s.BodyRate)
}

// restoreDeadlines resets what the handler has set.
func (c *conn) restoreDeadlines() {
	c.noRate.Store(false)
	c.ownRead.Store(false)
	c.ownWrite.Store(false)
	_ = c.sock.SetDeadline(time.Time{}) // if it cannot be set, the connection is closed already
}
