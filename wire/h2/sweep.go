package h2

import (
	"time"

	"sluice/internal/rawsock"
)

// sweepEvery is the precision of all timeouts.
const sweepEvery = 250 * time.Millisecond

// pingTimeout is how long a client may leave a ping without an answer. For a slow client the ping waits behind
// megabytes of a response in the kernels' buffers.
const pingTimeout = 10 * time.Minute

// connProgress is what the sweeper remembers of a connection. Times are since the sweeper's start.
type connProgress struct {
	wasIdle   bool
	idleSince time.Duration
	leftAt    time.Duration // when the client was told to leave

	reads      uint32        // by the reader, at the last sweep
	quietSince time.Duration // when the client was last heard
	pinged     bool

	writes       int           // by the writer
	seenWrites   int           // at the last sweep
	blockedSince time.Duration // start of the current write, or the client's last progress
	writeWaited  time.Duration // total time in which writes waited
	acknowledged uint64        // bytes
	firstAcked   uint64        // acknowledged bytes when a write waited first
}

// streamProgress is what the sweeper remembers of a stream.
type streamProgress struct {
	received, sent              int64
	readSince, writeSince       time.Duration
	readWaited, writeWaited     time.Duration
	readDeadline, writeDeadline time.Time // set by the handler
}

// sweep checks every connection repeatedly, until there are none.
func (s *Server) sweep() {
	ticker := time.NewTicker(sweepEvery)
	defer ticker.Stop()
	began := time.Now()
	last := time.Duration(0)
	var conns []*conn
	for range ticker.C {
		t := time.Now()
		s.setDate(t)
		now := t.Sub(began)
		if conns = s.appendConns(conns[:0]); len(conns) == 0 && s.retireSweeper() {
			return
		}
		for _, c := range conns {
			c.check(t, now, now-last)
		}
		clear(conns)
		last = now
	}
}

// leaveGrace is how long a client that was told to leave may still open streams, which it did before it knew.
const leaveGrace = time.Second

// check enforces the timeouts of a connection.
func (c *conn) check(t time.Time, now, passed time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leaving == terminated {
		return
	}
	p := &c.progress
	if c.leaving == announced {
		if p.leftAt == 0 {
			p.leftAt = now
		} else if now-p.leftAt >= leaveGrace {
			c.leaving = refusing
			c.appendGoAway(c.opened, codeNone, "")
			c.leaveIfDone()
		}
	}
	if len(c.early) > 0 {
		c.stopBodies(now)
	}
	c.checkWriter(now, passed)
	if len(c.streams) > 0 {
		p.wasIdle = false
		for _, s := range c.streams {
			c.checkStream(s, t, now, passed)
		}
		c.checkAlive(now)
		return
	}
	if !p.wasIdle {
		p.wasIdle, p.idleSince = true, now
		return
	}
	c.retire()
	most := c.server.IdleTimeout
	if c.opened == 0 {
		most = min(most, c.server.HeaderTimeout)
	}
	if c.leaving == staying && now-p.idleSince > most {
		c.leaving = refusing
		c.appendGoAway(c.opened, codeNone, "")
		c.leaveIfDone()
	}
}

// checkWriter disconnects a client that does not accept what the writer sends. A write may be large and the client
// slow, so the bytes count that the client has acknowledged.
func (c *conn) checkWriter(now, passed time.Duration) {
	s, p := c.server, &c.progress
	if !c.writing {
		p.blockedSince = 0
		return
	}
	taken, known := uint64(0), false
	if c.socket != nil {
		taken, known = rawsock.Acknowledged(c.socket)
	}
	if p.blockedSince == 0 || p.writes != p.seenWrites || taken != p.acknowledged {
		p.seenWrites, p.blockedSince, p.acknowledged = p.writes, now, taken
	}
	if p.writeWaited == 0 {
		p.firstAcked = taken
	}
	p.writeWaited += passed
	if now-p.blockedSince > s.WriteTimeout || known && s.isTooSlow(int64(taken-p.firstAcked), p.writeWaited) {
		_ = c.sock.SetWriteDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
	}
}

// checkStream enforces the deadlines that the handler has set, or else the rates at which the client must send its
// body and accept the response. Only time in which the handler waits for the client counts.
func (c *conn) checkStream(s *stream, t time.Time, now, passed time.Duration) {
	p, server := &s.progress, c.server
	switch {
	case !s.reading:
		p.readSince = 0
	case !p.readDeadline.IsZero():
		if t.After(p.readDeadline) {
			c.timeOut(s, true)
		}
	case s.started || s.grpc: // both sides may be silent in a conversation
	default:
		if p.readSince == 0 || s.received != p.received {
			p.readSince, p.received = now, s.received
		}
		p.readWaited += passed
		if now-p.readSince > server.IdleTimeout || server.isTooSlow(s.received, p.readWaited) {
			c.timeOut(s, true)
		}
	}
	switch {
	case !s.blocked:
		p.writeSince = 0
	case !p.writeDeadline.IsZero():
		if t.After(p.writeDeadline) {
			c.timeOut(s, false)
		}
	default:
		if p.writeSince == 0 || s.sent != p.sent {
			p.writeSince, p.sent = now, s.sent
		}
		p.writeWaited += passed
		if now-p.writeSince > server.WriteTimeout || server.isTooSlow(s.sent, p.writeWaited) {
			c.timeOut(s, false)
		}
	}
}

// checkAlive disconnects a client that has gone without a word while a stream is open.
func (c *conn) checkAlive(now time.Duration) {
	p := &c.progress
	if reads := c.reads.Load(); reads != p.reads || p.quietSince == 0 {
		p.reads, p.quietSince, p.pinged = reads, now, false
		return
	}
	switch quiet := now - p.quietSince; {
	case quiet > c.server.IdleTimeout+pingTimeout:
		c.hangUp()
	case quiet > c.server.IdleTimeout && !p.pinged:
		p.pinged = true
		c.out = append(appendFrameHeader(c.outBuffer(), 8, framePing, 0, 0), "sluice??"...)
		c.wakeWriter()
	}
}

// leave tells the client to use another connection. What it has sent before it knows is served.
func (c *conn) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leaving == staying {
		c.leaving = announced
		c.appendGoAway(maxWindow, codeNone, "")
	}
}

// leaveIfDone ends a connection without streams that serves no new ones.
func (c *conn) leaveIfDone() {
	if c.leaving == refusing && len(c.streams)+len(c.early) == 0 {
		c.hangUp()
	}
}

// hangUp makes the reader end, which closes the connection.
func (c *conn) hangUp() {
	_ = c.sock.SetReadDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
}

// isTooSlow reports whether the client transferred too few bytes for the time spent waiting.
func (s *Server) isTooSlow(bytes int64, waited time.Duration) bool {
	over := waited - s.BodyGrace
	return over > 0 && s.BodyRate > 0 && float64(bytes) < over.Seconds()*float64(s.BodyRate)
}
