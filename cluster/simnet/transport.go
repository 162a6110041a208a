package simnet

import (
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
)

// queued is how many packets wait for a receiver. More are dropped, as a kernel does.
const queued = 4096

// Transport is one node's access to a network. It implements the gossip library's interface.
type Transport struct {
	net     *Network
	addr    netip.AddrPort
	name    string
	packets chan *memberlist.Packet
	streams chan net.Conn
	done    chan struct{}
	close   sync.Once

	mu    sync.Mutex
	conns map[*conn]struct{}
}

var _ memberlist.NodeAwareTransport = (*Transport)(nil)

// Transport returns a new transport for an address, such as 10.0.0.1:7946. It panics when the address is
// invalid, or has a transport that was not shut down.
func (n *Network) Transport(addr string) *Transport {
	t := &Transport{
		net: n, addr: netip.MustParseAddrPort(addr), name: addr,
		packets: make(chan *memberlist.Packet, queued), streams: make(chan net.Conn, queued),
		done: make(chan struct{}), conns: map[*conn]struct{}{},
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.nodes[addr] != nil {
		panic("simnet: " + addr + " is taken")
	}
	n.nodes[addr] = t
	return t
}

// FinalAdvertiseAddr returns the transport's address.
func (t *Transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.Addr().AsSlice(), int(t.addr.Port()), nil
}

// WriteTo sends a packet. It succeeds even when no node has the address.
func (t *Transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress sends a packet. It succeeds even when no node has the address.
func (t *Transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	now := time.Now()
	if t.isDown() {
		return now, net.ErrClosed
	}
	t.net.tapped(t.name, a.Addr, b)
	for _, d := range t.net.copies(t.name, a.Addr) {
		t.Inject(a.Addr, b, d)
	}
	return now, nil
}

// Inject delivers a packet with t as its sender, whatever the state of the link. Tests use it to act as an
// attacker.
func (t *Transport) Inject(to string, b []byte, delay time.Duration) {
	p := &memberlist.Packet{Buf: append([]byte(nil), b...), From: net.UDPAddrFromAddrPort(t.addr)}
	arrive := func() {
		if dest := t.net.node(to); dest != nil {
			dest.deliver(p)
		}
	}
	if delay <= 0 {
		arrive()
		return
	}
	time.AfterFunc(delay, arrive)
}

func (t *Transport) deliver(p *memberlist.Packet) {
	if t.isDown() {
		return
	}
	p.Timestamp = time.Now()
	select {
	case t.packets <- p:
	default:
	}
}

// PacketCh returns the channel of received packets.
func (t *Transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the channel of accepted streams.
func (t *Transport) StreamCh() <-chan net.Conn { return t.streams }

// DialTimeout opens a stream.
func (t *Transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout opens a stream. Over a cut link it fails after the whole timeout. Where no node
// listens, the connection is refused.
func (t *Transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	fail := func(err error) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Source: t.tcp(), Err: err}
	}
	if t.net.isCut(t.name, a.Addr) || t.net.isCut(a.Addr, t.name) {
		if !t.sleep(timeout) {
			return fail(net.ErrClosed)
		}
		return fail(syscall.ETIMEDOUT)
	}
	if !t.sleep(t.net.latency(t.name, a.Addr) + t.net.latency(a.Addr, t.name)) {
		return fail(net.ErrClosed)
	}
	dest := t.net.node(a.Addr)
	if dest == nil || dest.isDown() {
		return fail(syscall.ECONNREFUSED)
	}
	here, there := pipe(t, dest)
	if !t.track(here) {
		return fail(net.ErrClosed)
	}
	if !dest.track(there) {
		here.Close()
		return fail(syscall.ECONNREFUSED)
	}
	select {
	case dest.streams <- there:
		return here, nil
	default:
		here.Close()
		there.Close()
		return fail(syscall.ECONNREFUSED)
	}
}

func (t *Transport) tcp() net.Addr { return net.TCPAddrFromAddrPort(t.addr) }

// sleep waits, and reports whether the transport is still up.
func (t *Transport) sleep(d time.Duration) bool {
	if d <= 0 {
		return !t.isDown()
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-t.done:
		return false
	}
}

func (t *Transport) isDown() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

func (t *Transport) track(c *conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isDown() {
		return false
	}
	t.conns[c] = struct{}{}
	return true
}

// Shutdown removes the node from the network and ends its streams.
func (t *Transport) Shutdown() error {
	t.close.Do(func() {
		t.net.mu.Lock()
		if t.net.nodes[t.name] == t {
			delete(t.net.nodes, t.name)
		}
		t.net.mu.Unlock()
		t.mu.Lock()
		close(t.done)
		conns := t.conns
		t.conns = nil
		t.mu.Unlock()
		for c := range conns {
			c.Close()
		}
	})
	return nil
}
