package cluster

import (
	"errors"
	"net"
	"net/netip"
	"time"
)

// The library reads a whole message of a stream into memory before it can check its key. So anybody who reaches the
// port can make the node hold what these limits allow.
const (
	maxStreams   = 256              // open at once: outgoing ones, those from members, and those from others
	maxPerSource = 64               // opened by one address
	streamLimit  = 30 * time.Second // no exchange of messages between nodes takes longer

	// maxStreamBytes is what one stream may deliver. The largest message is the list of maxMembers members, each of
	// which takes less than 1 KiB.
	maxStreamBytes = maxMembers << 10
	// maxReceivedBytes is what all open streams may have delivered. Above it, some are closed: see victim.
	maxReceivedBytes = 32 << 20
	// smallStreamBytes is the size up to which a stream is never closed for the sake of others. Probes and the member
	// lists of usual clusters are smaller, and all small streams together stay below maxReceivedBytes.
	smallStreamBytes = 32 << 10
)

var errStreamTooLarge = errors.New("the stream is larger than any message")

// stream is a connection that counts against the transport's limits.
type stream struct {
	net.Conn
	t        *socketTransport
	incoming bool
	source   netip.Addr
	ofMember bool // it is incoming, and its source is the address of a member
	opened   time.Time
	received int // bytes
}

// track counts a connection and sets its deadline, because the library sets none where it only writes. It
// returns nil when there are too many connections.
func (t *socketTransport) track(c net.Conn, incoming bool) *stream {
	source := c.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	s := &stream{
		Conn: c, t: t, incoming: incoming, source: source, ofMember: incoming && t.isMember(source), opened: time.Now(),
	}
	t.mu.Lock()
	full := t.ctx.Err() != nil || !t.hasRoom(s)
	if !full {
		t.conns[s] = struct{}{}
	}
	t.mu.Unlock()
	if full {
		t.refused.Add(1)
		c.Close()
		return nil
	}
	c.SetDeadline(time.Now().Add(streamLimit))
	return s
}

// hasRoom reports whether s is within the limits of open streams. Outsiders cannot use up those that this node opens,
// or those of its members. The caller holds mu.
func (t *socketTransport) hasRoom(s *stream) bool {
	sameKind, sameSource := 0, 0
	for open := range t.conns {
		if open.incoming == s.incoming && open.ofMember == s.ofMember {
			sameKind++
			if open.source == s.source {
				sameSource++
			}
		}
	}
	return sameKind < maxStreams && (!s.incoming || sameSource < maxPerSource)
}

// hasIncoming reports whether a stream that was accepted is still open.
func (t *socketTransport) hasIncoming() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for s := range t.conns {
		if s.incoming {
			return true
		}
	}
	return false
}

// count counts n more bytes of s, and closes streams until the limits hold again.
func (t *socketTransport) count(s *stream, n int) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, open := t.conns[s]; !open {
		return net.ErrClosed
	}
	s.received += n
	t.received += n
	if s.received > maxStreamBytes {
		t.cut(s)
		return errStreamTooLarge
	}
	for t.received > maxReceivedBytes {
		t.cut(t.victim())
	}
	return nil
}

// victim returns the stream to close when the streams together have delivered too much: the oldest large one, and one
// of a member only if there is no other. A real message is complete in a moment, so the oldest is one that stalls.
// Closing the newest instead would let whoever fills the limit keep all others out. The caller holds mu.
func (t *socketTransport) victim() (found *stream) {
	for s := range t.conns {
		switch {
		case s.received <= smallStreamBytes:
		case found == nil, found.ofMember && !s.ofMember:
			found = s
		case found.ofMember == s.ofMember && s.opened.Before(found.opened):
			found = s
		}
	}
	return found
}

// cut closes a stream that is beyond the limits, so that the library drops what it has read. The caller holds mu.
func (t *socketTransport) cut(s *stream) {
	t.refused.Add(1)
	t.forget(s)
	s.Conn.Close()
}

// forget ends the counting of s, if it is still counted. The caller holds mu.
func (t *socketTransport) forget(s *stream) {
	delete(t.conns, s)
	t.received -= s.received
	s.received = 0
}

func (s *stream) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.t.bytesIn.Add(uint64(n))
	if beyond := s.t.count(s, n); beyond != nil {
		return 0, beyond
	}
	return n, err
}

func (s *stream) Write(b []byte) (int, error) {
	n, err := s.Conn.Write(b)
	s.t.bytesOut.Add(uint64(n))
	return n, err
}

func (s *stream) Close() error {
	s.t.mu.Lock()
	s.t.forget(s)
	s.t.mu.Unlock()
	return s.Conn.Close()
}
