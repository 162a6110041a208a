package h2

import (
	"slices"
	"time"
)

// earlyResponse is a stream whose response is complete, while the client is still sending the body. What arrives is
// dropped, and only after lingerTime the client is told to stop (RFC 9113 §8.1). A reset that comes together with the
// response makes curl 7 lose it, and httpx reads the response only after it has sent the body. A malformed request is
// reset in the same way, whether it has a body or not (RFC 9113 §8.1.1).
type earlyResponse struct {
	stream   uint32
	code     errorCode     // of the reset
	since    time.Duration // since the sweeper's start; 0 until it has seen the stream
	returned int           // dropped bytes for which the client has no new window yet
}

// The caller of the following holds c.mu.

// respondEarly lets the client go on with the body of s.
func (c *Conn) respondEarly(s *stream) {
	if len(c.early) == c.maxStreams {
		c.stopBody(0)
	}
	code := codeNone
	if s.malformed != "" {
		code = codeProtocol
	}
	c.early = append(c.early, earlyResponse{stream: s.id, code: code})
	c.dropBody(s.id, max(0, wideWindow-s.window), false)
}

// dropBody counts n bytes for a stream that has ended. It does nothing if that had no early response.
func (c *Conn) dropBody(stream uint32, n int, last bool) (early bool) {
	i := slices.IndexFunc(c.early, func(e earlyResponse) bool { return e.stream == stream })
	if i < 0 {
		return false
	}
	if last {
		c.early = slices.Delete(c.early, i, i+1)
		c.leaveIfDone()
		return true
	}
	e := &c.early[i]
	e.returned += n
	if e.returned >= streamWindow/4 {
		c.appendWindowUpdate(stream, e.returned)
		e.returned = 0
		c.wakeWriter()
	}
	return true
}

// stopBody resets a stream that had an early response.
func (c *Conn) stopBody(i int) {
	c.appendReset(c.early[i].stream, c.early[i].code)
	c.early = slices.Delete(c.early, i, i+1)
}

// stopBodies stops those that have lasted too long.
func (c *Conn) stopBodies(now time.Duration) {
	for i := 0; i < len(c.early); {
		switch e := &c.early[i]; {
		case e.since == 0:
			e.since = now
			i++
		case now-e.since >= lingerTime:
			c.stopBody(i)
		default:
			i++
		}
	}
	c.leaveIfDone()
}
