package serving

import (
	"time"

	"sluice/proxy/wire/rawsock"
)

// Sweep is one check of all connections.
type Sweep struct {
	Time   time.Time
	Now    time.Duration // since the sweeper's start; never 0
	Passed time.Duration // since the sweep before
}

// Pace is what the sweeper remembers of one direction of a transfer. Only time in which the server waits for the
// client counts, so a slow handler does not count against the client.
type Pace struct {
	progress uint64
	since    time.Duration // when progress last changed; 0: the server was not waiting
	waited   time.Duration // in total
	first    uint64        // acknowledged bytes when a write waited first
}

// Rest notes that the server is not waiting.
func (p *Pace) Rest() { p.since = 0 }

// Wait notes that the server is waiting, and returns for how long the client has been silent. progress is any number
// that changes when it is not.
func (p *Pace) Wait(s Sweep, progress uint64) (silence time.Duration) {
	if p.since == 0 || progress != p.progress {
		p.progress, p.since = progress, s.Now
	}
	p.waited += s.Passed
	return s.Now - p.since
}

// TooSlow reports whether the client transferred too few bytes for the time spent waiting.
func (p *Pace) TooSlow(c *Conn, bytes int64) bool {
	over := p.waited - c.BodyGrace
	return over > 0 && c.BodyRate > 0 && float64(bytes) < over.Seconds()*float64(c.BodyRate)
}

// WriteStalls is Wait for a write to the socket, and reports whether the client is silent or slow beyond its limits.
// writes is a number that grows with each write. One may be large and the client slow, so the bytes count that the
// client has acknowledged.
func (p *Pace) WriteStalls(s Sweep, c *Conn, writes uint32) bool {
	taken, known := uint64(0), false
	if c.Socket != nil {
		taken, known = rawsock.Acknowledged(c.Socket)
	}
	if p.waited == 0 {
		p.first = taken
	}
	if p.Wait(s, taken+uint64(writes)) > c.WriteTimeout {
		return true
	}
	return known && p.TooSlow(c, int64(taken-p.first))
}
