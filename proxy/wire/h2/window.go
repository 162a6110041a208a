package h2

import (
	"hash/maphash"
	"net/netip"
	"time"

	"sluice/internal/memory"
)

// A client can send one window in each round trip, and the server must store what the handler has not read. So every
// stream has a small window, and one whose handler keeps up borrows more from what the streams of a connection share.
const (
	// streamWindow is how much of any body may be unread.
	streamWindow = 64 << 10
	// sharedWindow is what streams can borrow. One alone gets half of it, which is the most that Linux buffers for a
	// connection of HTTP/1.1 (tcp_rmem).
	sharedWindow = 12 << 20
	// connSlack is what may have been read before the client is told.
	connSlack = 512 << 10

	// wideWindow is enough for a round trip of a millisecond. A longer one gets as much for each.
	wideWindow = 256 << 10
	// maxGrowth bounds a window to this many times what the stream has received. A window cannot be taken back, so a
	// conversation of small messages must not borrow much.
	maxGrowth = 16
)

// connWindow has room for the windows of all streams at once, so uploads that their service does not read never stop
// the others.
func (c *Conn) connWindow() int { return c.maxStreams*streamWindow + sharedWindow + connSlack }

var ownerSeed = maphash.MakeSeed()

// ownerOf returns the owner of a connection's memory: its address, or in IPv6 its /64. Its requests may be those of many
// tenants.
func ownerOf(remote string) uint64 {
	peer, _ := netip.ParseAddrPort(remote) // all that have no address are one owner
	address := peer.Addr().As16()
	if peer.Addr().Unmap().Is6() {
		clear(address[8:])
	}
	return maphash.Comparable(ownerSeed, address)
}

// The caller of the following holds c.mu.

// noteRoundTrip is called when the client acknowledges the server's settings.
func (c *Conn) noteRoundTrip() {
	if c.roundTrip == 0 {
		c.roundTrip = time.Since(c.greeted)
	}
}

// returnWindow counts n bytes of a body that were read or dropped. When enough have come together, it lets the
// client send more. s is nil when the stream needs no window any more.
func (c *Conn) returnWindow(s *stream, n int) {
	c.returned += n
	if c.returned >= connSlack {
		c.appendWindowUpdate(0, c.returned)
		c.unread -= c.returned
		c.returned = 0
		c.wakeWriter()
	}
	if s == nil || s.complete {
		return
	}
	s.returned += n
	if s.returned < streamWindow/4 {
		return
	}
	change := max(c.loanFor(s)-s.borrowed, -s.returned) // a window shrinks only by what is not returned
	if keepsUp := s.unread.len() <= streamWindow/4; !keepsUp {
		change = min(change, 0)
	}
	if c.lent.Account().Exceeds(memory.Transfer) {
		change = -min(s.borrowed, s.returned)
	}
	if !c.lent.Resize(c.lent.Bytes()+int64(change), memory.Transfer) {
		change = 0
	}
	s.borrowed += change
	more := s.returned + change
	s.returned = 0
	if more > 0 {
		c.appendWindowUpdate(s.id, more)
		s.window += more
		c.wakeWriter()
	}
}

// loanFor returns how much of sharedWindow s should have: what its distance calls for, but at most half of what the
// other streams leave. Uploads at the same time thus approach equal parts, and the next one always finds some.
func (c *Conn) loanFor(s *stream) int {
	milliseconds := max(1, c.roundTrip.Milliseconds())
	window := min(milliseconds*wideWindow, maxGrowth*s.received, sharedWindow)
	if s.length >= 0 {
		window = min(window, s.length)
	}
	left := sharedWindow - int(c.lent.Bytes()) + s.borrowed
	return min(max(0, int(window)-streamWindow), left/2)
}
