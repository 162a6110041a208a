package testkit

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Fault is a failure that a [FaultProxy] simulates.
type Fault uint8

// Setting a fault ends the one before. Connections that were closed and datagrams that were dropped stay lost.
const (
	// Pass forwards all traffic.
	Pass Fault = iota
	// Refuse resets new connections, like a host on which nothing listens, and resets open ones.
	Refuse
	// Close accepts connections and closes them at once, like a server that is overloaded or stops. It also closes
	// open ones.
	Close
	// Blackhole accepts connections and forwards nothing, like a host that hangs. After the fault, the proxy forwards
	// what was sent over TCP, as a network would by retransmission.
	Blackhole
)

// FaultProxy forwards TCP connections and UDP datagrams to a target and simulates faults. Its methods may be called
// from any goroutine.
type FaultProxy struct {
	// Addr is the address on which it listens for TCP and UDP: host:port.
	Addr   string
	target string

	mu      sync.Mutex // guards the fields below
	fault   Fault
	delay   time.Duration
	cut     func(netip.Addr) bool
	noUDP   bool
	change  chan struct{} // closed when one of the fields above changes
	tcp     net.Listener  // nil: connections are refused
	udp     *net.UDPConn
	conns   map[net.Conn]struct{}
	sources map[netip.AddrPort]*net.UDPConn
	ended   bool
	loops   sync.WaitGroup
}

// StartFaultProxy starts a proxy for target on a free address. It runs until the test ends.
func StartFaultProxy(t testing.TB, target string) *FaultProxy {
	t.Helper()
	p, err := NewFaultProxy(FreeAddr(t), target)
	for range 9 {
		if !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
		p, err = NewFaultProxy(FreeAddr(t), target) // the port was taken meanwhile
	}
	if err != nil {
		t.Fatalf("testkit: %v", err)
	}
	t.Cleanup(p.End)
	return p
}

// NewFaultProxy listens on addr, TCP and UDP, and forwards to target until [FaultProxy.End].
func NewFaultProxy(addr, target string) (*FaultProxy, error) {
	p := &FaultProxy{
		Addr: addr, target: target, change: make(chan struct{}),
		conns: make(map[net.Conn]struct{}), sources: make(map[netip.AddrPort]*net.UDPConn),
	}
	at, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return nil, err
	}
	if p.udp, err = net.ListenUDP("udp", at); err != nil {
		return nil, err
	}
	if err := p.listenLocked(); err != nil {
		p.udp.Close()
		return nil, err
	}
	p.loops.Go(p.datagrams)
	return p, nil
}

// Set sets the fault.
func (p *FaultProxy) Set(f Fault) {
	p.update(func() {
		p.fault = f
		if f == Refuse && p.tcp != nil {
			p.tcp.Close()
			p.tcp = nil
		}
		if f == Refuse || f == Close {
			for c := range p.conns {
				if f == Refuse {
					_ = c.(*net.TCPConn).SetLinger(0) // a reset
				}
				c.Close()
			}
		}
		if f != Refuse && p.tcp == nil && !p.ended {
			if err := p.listenLocked(); err != nil {
				panic(fmt.Sprintf("testkit: fault proxy: %v", err)) // another process took the port
			}
		}
	})
}

// Delay delays all that the target sends over TCP, and each datagram, by d. It works together with a fault.
func (p *FaultProxy) Delay(d time.Duration) { p.update(func() { p.delay = d }) }

// Cut drops the traffic of all source addresses for which from returns true. nil drops none.
func (p *FaultProxy) Cut(from func(netip.Addr) bool) { p.update(func() { p.cut = from }) }

// BlockUDP drops all datagrams, or ends that. TCP is not affected.
func (p *FaultProxy) BlockUDP(blocked bool) { p.update(func() { p.noUDP = blocked }) }

// Partition separates the targets of the proxies into groups that cannot reach each other. A single group ends the
// partition. Each target must have its own address, listen on it and send from it.
func Partition(groups ...[]*FaultProxy) {
	of := make(map[netip.Addr]int)
	for i, g := range groups {
		for _, p := range g {
			of[netip.MustParseAddrPort(p.target).Addr()] = i
		}
	}
	for i, g := range groups {
		for _, p := range g {
			p.Cut(func(from netip.Addr) bool {
				group, known := of[from]
				return known && group != i
			})
		}
	}
}

// End stops the proxy and closes all its connections.
func (p *FaultProxy) End() {
	p.update(func() {
		p.ended = true
		p.udp.Close()
		if p.tcp != nil {
			p.tcp.Close()
		}
		for c := range p.conns {
			c.Close()
		}
		for _, c := range p.sources {
			c.Close()
		}
	})
	p.loops.Wait()
}

func (p *FaultProxy) update(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	close(p.change)
	p.change = make(chan struct{})
}

func (p *FaultProxy) listenLocked() (err error) {
	if p.tcp, err = net.Listen("tcp", p.Addr); err != nil {
		return err
	}
	l := p.tcp
	p.loops.Go(func() { p.accept(l) })
	return nil
}

// accept accepts connections until l is closed.
func (p *FaultProxy) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		if !p.track(c) {
			c.Close()
			continue
		}
		p.loops.Go(func() { p.serve(c) })
	}
}

// track registers a connection. It returns false if the fault does not allow it.
func (p *FaultProxy) track(c net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended || p.fault == Refuse || p.fault == Close {
		return false
	}
	p.conns[c] = struct{}{}
	return true
}

func (p *FaultProxy) forget(c net.Conn) {
	c.Close()
	p.mu.Lock()
	delete(p.conns, c)
	p.mu.Unlock()
}

func (p *FaultProxy) serve(client net.Conn) {
	defer p.forget(client)
	source := client.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	if !p.pass(source, client) {
		return
	}
	server, err := net.DialTimeout("tcp", p.target, 5*time.Second)
	if err != nil {
		return
	}
	if !p.track(server) {
		server.Close()
		return
	}
	defer p.forget(server)
	var back sync.WaitGroup
	back.Go(func() { p.pump(client, server, source, true) })
	p.pump(server, client, source, false)
	back.Wait()
}

// piece is the data of one read.
type piece struct {
	data []byte
	at   time.Time
}

// pump forwards from src to dst until one of them is closed.
func (p *FaultProxy) pump(dst, src net.Conn, source netip.Addr, fromTarget bool) {
	pieces := make(chan piece, 64)
	var writer sync.WaitGroup
	writer.Go(func() {
		for x := range pieces {
			if p.pass(source, dst) && (!fromTarget || p.awaitDelay(x.at, dst)) {
				if _, err := dst.Write(x.data); err == nil {
					continue
				}
			}
			src.Close() // the reader must end, too
			for range pieces {
			}
			return
		}
		if c, ok := dst.(*net.TCPConn); ok {
			_ = c.CloseWrite()
		}
	})
	buf := make([]byte, 64<<10)
	for {
		n, err := src.Read(buf)
		if n > 0 {
			pieces <- piece{append([]byte(nil), buf[:n]...), time.Now()}
		}
		if err != nil {
			break
		}
	}
	close(pieces)
	writer.Wait()
}

// isCut reports whether Cut drops the traffic of source. p.mu is held.
func (p *FaultProxy) isCut(source netip.Addr) bool { return p.cut != nil && p.cut(source) }

// pass waits while traffic from source is held back. It returns false if c was closed meanwhile.
func (p *FaultProxy) pass(source netip.Addr, c net.Conn) bool {
	for {
		p.mu.Lock()
		_, open := p.conns[c]
		held := p.fault == Blackhole || p.isCut(source)
		change, ended := p.change, p.ended
		p.mu.Unlock()
		if !open || ended {
			return false
		}
		if !held {
			return true
		}
		<-change
	}
}

// awaitDelay waits until data that was read at the time at is due. It returns false if c was closed meanwhile.
func (p *FaultProxy) awaitDelay(at time.Time, c net.Conn) bool {
	for {
		p.mu.Lock()
		_, open := p.conns[c]
		wait := time.Until(at.Add(p.delay))
		change, ended := p.change, p.ended
		p.mu.Unlock()
		if !open || ended {
			return false
		}
		if wait <= 0 {
			return true
		}
		select {
		case <-time.After(wait):
		case <-change:
		}
	}
}

// datagrams forwards datagrams. Each source has its own socket, so that responses can be sent back to it.
func (p *FaultProxy) datagrams() {
	buf := make([]byte, 1<<16)
	for {
		n, from, err := p.udp.ReadFromUDPAddrPort(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue // an ICMP error for an earlier datagram
		}
		p.datagram(from, append([]byte(nil), buf[:n]...))
	}
}

func (p *FaultProxy) datagram(from netip.AddrPort, data []byte) {
	source := from.Addr().Unmap()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended || p.fault != Pass || p.noUDP || p.isCut(source) {
		return
	}
	out := p.sources[from]
	if out == nil {
		c, err := net.Dial("udp", p.target)
		if err != nil {
			return
		}
		out = c.(*net.UDPConn)
		p.sources[from] = out
		p.loops.Go(func() { p.returnDatagrams(out, from) })
	}
	if p.delay == 0 {
		_, _ = out.Write(data) // datagrams may be lost
		return
	}
	time.AfterFunc(p.delay, func() { _, _ = out.Write(data) })
}

// returnDatagrams sends the target's datagrams back to their source.
func (p *FaultProxy) returnDatagrams(c *net.UDPConn, to netip.AddrPort) {
	buf := make([]byte, 1<<16)
	for {
		n, err := c.Read(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		p.mu.Lock()
		drop := p.fault != Pass || p.isCut(to.Addr().Unmap())
		p.mu.Unlock()
		if err == nil && !drop {
			_, _ = p.udp.WriteToUDPAddrPort(buf[:n], to)
		}
	}
}
