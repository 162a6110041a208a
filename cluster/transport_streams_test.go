package cluster

import (
	"crypto/rand"
	"encoding/binary"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/internal/testkit"
)

// stall sends a node so many bytes of a message of 16 MiB, without a key, and keeps the connection open.
func stall(t *testing.T, n *Node, bytes int) {
	t.Helper()
	c, err := net.Dial("tcp", n.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	const hasLabel, encrypted = 244, 10 // the library's types of messages
	head := append([]byte{hasLabel, byte(len(n.id.label))}, n.id.label...)
	head = binary.BigEndian.AppendUint32(append(head, encrypted), 16<<20)
	_, _ = c.Write(append(head, make([]byte, bytes)...)) // the node may close the connection at any time
}

func TestAStreamThatIsLargerThanAnyMessageIsClosed(t *testing.T) {
	a := onLoopback(t, Options{Name: "a"})
	run(t, a)
	stall(t, a, 15<<20)
	testkit.Await(t, "the stream is closed", func() bool { return a.Stats().Dropped["stream_refused"] == 1 })
	if got := a.Stats().BytesIn; got > 2*maxStreamBytes {
		t.Errorf("the node has read %d bytes", got)
	}
}

func TestStalledStreamsAreBoundedAndLeaveRoomForMembers(t *testing.T) {
	// On a slow machine, the library would close stalled streams before they fill the limit, and take members for dead.
	patient := func(c *memberlist.Config) {
		c.TCPTimeout = time.Hour
		c.SuspicionMult = 3600
	}
	a := onLoopback(t, Options{Name: "a", Profile: patient})
	arrived := make(chan int, 1)
	a.Topic("large").Subscribe(func(_ NodeID, payload []byte) { arrived <- len(payload) })
	run(t, a)
	const streams, each = 40, 3 << 20
	for range streams {
		stall(t, a, each)
	}
	testkit.Await(t, "most streams are closed", func() bool {
		return a.Stats().Dropped["stream_refused"] >= streams-maxReceivedBytes/each-1
	})

	o := Options{Name: "b", Profile: patient}
	o.Config.Join = []string{a.Addr().String()}
	b := onLoopback(t, o)
	topic := b.Topic("large")
	run(t, b)
	together(t, a, b)
	payload := make([]byte, MaxMessage)
	rand.Read(payload)
	if err := topic.SendReliable(a.ID(), payload); err != nil {
		t.Fatal(err)
	}
	testkit.Await(t, "the largest message arrives", func() bool { return len(arrived) == 1 })
	if !a.members.hasAddress(netip.MustParseAddr("127.0.0.1")) || a.members.hasAddress(netip.MustParseAddr("127.0.0.2")) {
		t.Error("the node mistakes the addresses of its members")
	}
}

// sourced is a connection from an address of the test's choice.
type sourced struct {
	net.Conn
	source netip.Addr
	closed bool
}

func (c *sourced) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.source, 1))
}

func (c *sourced) Close() error {
	c.closed = true
	return c.Conn.Close()
}

func TestStrangersAtManyAddressesNeverDisplaceAMember(t *testing.T) {
	member := netip.MustParseAddr("192.0.2.1")
	transport := &socketTransport{
		ctx: t.Context(), conns: map[*stream]struct{}{}, isMember: func(a netip.Addr) bool { return a == member },
	}
	open := func(source netip.Addr, bytes int) *sourced {
		near, _ := net.Pipe()
		c := &sourced{Conn: near, source: source}
		if s := transport.track(c, true); s != nil {
			_ = transport.count(s, bytes) // c tells whether it was closed
		}
		return c
	}
	slow, joining := open(member, MaxMessage), open(netip.MustParseAddr("192.0.2.2"), 10<<10)
	stranger := netip.MustParseAddr("2001:db8::1")
	for _, bytes := range []int{3 << 20, 200 << 10, 1} {
		for range 2 * maxStreams {
			stranger = stranger.Next()
			open(stranger, bytes)
			if transport.received > maxReceivedBytes {
				t.Fatalf("the streams hold %d bytes", transport.received)
			}
		}
	}
	if late := open(member, MaxMessage); slow.closed || joining.closed || late.closed {
		t.Errorf("closed: a member's slow stream %v, a small one %v, a member's new one %v",
			slow.closed, joining.closed, late.closed)
	}
}
