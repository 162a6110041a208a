package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/internal/wait"
)

// Sockets are one TCP listener and one UDP socket on the same port. The caller may open them, so that it
// can pass them to a successor process.
type Sockets struct {
	TCP *net.TCPListener
	UDP *net.UDPConn
}

// Listen opens both sockets on host:port. With port 0 it finds a port that is free for both. The error
// wraps ErrAddressTaken when another process has the port.
func Listen(bind string) (*Sockets, error) {
	host, port, err := net.SplitHostPort(bind)
	if err != nil {
		return nil, fmt.Errorf("gossip on %s: %w", bind, err)
	}
	for attempt := 0; ; attempt++ {
		tcp, err := net.Listen("tcp", bind)
		if err != nil {
			return nil, listenError(bind, "tcp", err)
		}
		at := net.JoinHostPort(host, strconv.Itoa(tcp.Addr().(*net.TCPAddr).Port))
		udp, err := net.ListenPacket("udp", at)
		if err == nil {
			return &Sockets{tcp.(*net.TCPListener), udp.(*net.UDPConn)}, nil
		}
		tcp.Close()
		if port != "0" || attempt == 10 {
			return nil, listenError(at, "udp", err)
		}
	}
}

func listenError(at, network string, err error) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("gossip on %s/%s: %w; cluster.bind says where this node listens",
			at, network, ErrAddressTaken)
	}
	return fmt.Errorf("gossip on %s/%s: %w", at, network, err)
}

// Close closes this process's descriptors of both sockets.
func (s *Sockets) Close() error { return errors.Join(s.TCP.Close(), s.UDP.Close()) }

const (
	dialLimit    = 5 * time.Second
	receiveBytes = 2 << 20 // the kernel's queue of packets
)

// socketTransport sends packets by UDP and streams by TCP. It can stop reading for good while it still
// writes, so that a successor process with the same sockets can start to read.
type socketTransport struct {
	sockets   *Sockets
	advertise netip.AddrPort
	isMember  func(netip.Addr) bool // whether another member has this address; it does not block
	log       *slog.Logger

	packets           chan *memberlist.Packet
	streams           chan net.Conn
	bytesIn, bytesOut atomic.Uint64
	refused           atomic.Uint64                     // streams beyond the limits
	marker            atomic.Pointer[memberlist.Packet] // the last packet for markerNode

	ctx    context.Context // ends with Shutdown
	cancel context.CancelFunc
	stop   atomic.Bool // tells the readers to end
	loops  sync.WaitGroup

	mu       sync.Mutex // guards the fields below, and the counts of each stream
	conns    map[*stream]struct{}
	received int // the bytes that all of conns have read
}

func newSocketTransport(
	s *Sockets, advertise netip.AddrPort, isMember func(netip.Addr) bool, log *slog.Logger,
) *socketTransport {
	t := &socketTransport{
		sockets: s, advertise: advertise, isMember: isMember, log: log,
		packets: make(chan *memberlist.Packet), streams: make(chan net.Conn),
		conns: map[*stream]struct{}{},
	}
	s.UDP.SetReadBuffer(receiveBytes) // a smaller buffer will do, too
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// read starts the reading goroutines.
func (t *socketTransport) read() {
	buf := make([]byte, 1<<16)
	t.loops.Go(func() { t.repeat(func() error { return t.readPacket(buf) }, "gossip packet not read") })
	t.loops.Go(func() { t.repeat(t.accept, "gossip stream not accepted") })
}

// repeat calls read until the transport stops reading. It logs other errors with this message.
func (t *socketTransport) repeat(read func() error, message string) {
	for !t.stop.Load() {
		switch err := read(); {
		case err == nil:
		case t.stop.Load(), t.ctx.Err() != nil, errors.Is(err, net.ErrClosed), errors.Is(err, os.ErrDeadlineExceeded):
			return
		default:
			t.log.Warn(message, "error", err)
			_ = wait.Sleep(t.ctx, 50*time.Millisecond) // so that a permanent error does not keep a core busy
		}
	}
}

// StopReading returns when nothing reads the sockets any more. What arrives from then on waits in the
// kernel for the next reader.
func (t *socketTransport) StopReading() {
	t.stop.Store(true)
	past := time.Unix(1, 0)
	t.sockets.UDP.SetReadDeadline(past)
	t.sockets.TCP.SetDeadline(past)
	t.loops.Wait()
}

func (t *socketTransport) readPacket(buf []byte) error {
	n, sender, err := readDatagram(t.sockets.UDP, buf)
	if err != nil || n == 0 {
		return err
	}
	t.bytesIn.Add(uint64(n))
	from := net.UDPAddrFromAddrPort(sender)
	select {
	// The library keeps the slice and decrypts in place.
	case t.packets <- &memberlist.Packet{Buf: slices.Clone(buf[:n]), From: from, Timestamp: time.Now()}:
	case <-t.ctx.Done():
	}
	return t.ctx.Err()
}

func (t *socketTransport) accept() error {
	c, err := t.sockets.TCP.Accept()
	if err != nil {
		return err
	}
	if s := t.track(c, true); s != nil {
		select {
		case t.streams <- s:
		case <-t.ctx.Done():
			s.Close()
		}
	}
	return t.ctx.Err()
}

// address returns the address at which other nodes reach this one: the configured address, else the bound one, else
// the local address of the default route.
func (t *socketTransport) address() netip.AddrPort {
	bound := t.sockets.TCP.Addr().(*net.TCPAddr).AddrPort()
	ip := cmp.Or(t.advertise.Addr(), bound.Addr()).Unmap().WithZone("")
	if !t.advertise.IsValid() && (!ip.IsValid() || ip.IsUnspecified()) {
		ip = defaultRoute(!ip.Is6())
	}
	return netip.AddrPortFrom(ip, cmp.Or(t.advertise.Port(), bound.Port()))
}

// FinalAdvertiseAddr tells the library the address.
func (t *socketTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	a := t.address()
	return a.Addr().AsSlice(), int(a.Port()), nil
}

// defaultRoute returns the source address of packets to the internet. Connecting a UDP socket only looks up
// the route and sends nothing. The target addresses are reserved for documentation (RFC 5737, RFC 3849).
func defaultRoute(v4only bool) netip.Addr {
	targets := []string{"192.0.2.1:9"}
	if !v4only {
		targets = append(targets, "[2001:db8::1]:9")
	}
	for _, target := range targets {
		c, err := net.Dial("udp", target)
		if err != nil {
			continue
		}
		a := c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
		c.Close()
		return a
	}
	return netip.AddrFrom4([4]byte{127, 0, 0, 1}) // no network: all nodes are on this machine
}

// WriteTo sends a packet.
func (t *socketTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress sends a packet.
func (t *socketTransport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	if a == markerAddress {
		t.marker.Store(markerPacket(b))
		return time.Now(), nil
	}
	to, err := netip.ParseAddrPort(a.Addr)
	if err != nil {
		return time.Time{}, err
	}
	err = writeDatagram(t.sockets.UDP, b, to)
	if err == nil {
		t.bytesOut.Add(uint64(len(b)))
	}
	return time.Now(), err
}

// PacketCh returns the channel of received packets.
func (t *socketTransport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the channel of accepted streams.
func (t *socketTransport) StreamCh() <-chan net.Conn { return t.streams }

// DialTimeout opens a stream.
func (t *socketTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout opens a stream.
func (t *socketTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: min(timeout, dialLimit)}
	if at := t.sockets.TCP.Addr().(*net.TCPAddr); !at.IP.IsUnspecified() {
		// Streams use the source address of the packets, because the peers' firewalls may expect it.
		d.LocalAddr = &net.TCPAddr{IP: at.IP, Zone: at.Zone}
	}
	c, err := d.DialContext(t.ctx, "tcp", a.Addr)
	if err != nil {
		return nil, err
	}
	if s := t.track(c, false); s != nil {
		return s, nil
	}
	return nil, errors.New("too many streams")
}

// Shutdown closes this process's descriptors and every stream, and returns when nothing reads any more.
// Duplicates in another process stay open.
func (t *socketTransport) Shutdown() error {
	t.cancel()
	err := t.sockets.Close()
	t.mu.Lock()
	for c := range t.conns {
		c.Conn.Close()
	}
	t.mu.Unlock()
	t.loops.Wait()
	return err
}
