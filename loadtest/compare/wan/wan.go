// Package wan delays and counts the traffic between processes on loopback. It needs neither root nor netem.
//
//	node A ──▶ B's relay ──half a round trip──▶ node B
//
// Each server stands behind a relay, and advertises the relay's address. A datagram from A to B leaves through A's
// relay, so B sees it come from the address that A advertises, and its reply is delayed, too. A new TCP connection
// takes one more round trip, for the handshake. Nothing is lost or reordered, and bandwidth has no limit.
package wan

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
)

// inFlight is the most datagrams to one server, or reads of one stream, that are delayed at once. More wait in the
// kernel.
const inFlight = 4096

// Network is a set of relays with the same round-trip time. It is safe for concurrent use.
type Network struct {
	delay    time.Duration // one way
	messages atomic.Int64
	sockets  sync.Map // the *net.UDPConn of each relay, by the netip.AddrPort of its server

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// New returns a network without relays; Close stops it.
func New(rtt time.Duration) *Network {
	n := &Network{delay: rtt / 2}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	return n
}

// Close closes all relays and their connections, and waits for them.
func (n *Network) Close() {
	n.cancel()
	n.running.Wait()
}

// Messages returns the number of datagrams, and of reads from streams, that the relays have received.
func (n *Network) Messages() int64 { return n.messages.Load() }

// Relay forwards TCP and UDP from address to server. Both are an IP address with a port.
func (n *Network) Relay(address, server string) error {
	from, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	to, err := netip.ParseAddrPort(server)
	if err != nil {
		return err
	}
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(from))
	if err != nil {
		return err
	}
	socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(from))
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	_ = socket.SetReadBuffer(2 << 20) // the kernel may grant less
	n.sockets.Store(to, socket)
	n.running.Go(func() {
		<-n.ctx.Done()
		listener.Close()
		socket.Close()
	})
	n.running.Go(func() { n.relayDatagrams(socket, to) })
	n.running.Go(func() { n.accept(listener, to) })
	return nil
}

// message is a datagram, or one read from a stream.
type message struct {
	data   []byte
	sender netip.AddrPort // of a datagram
	due    time.Time
}

// carry reads messages until read fails, and writes each after the delay. It returns when all are written.
func (n *Network) carry(read func([]byte) (int, netip.AddrPort, error), write func(message)) {
	line := make(chan message, inFlight)
	n.running.Go(func() {
		defer close(line)
		buf := make([]byte, 64<<10)
		for {
			size, sender, err := read(buf)
			if err != nil {
				return
			}
			n.messages.Add(1)
			line <- message{data: bytes.Clone(buf[:size]), sender: sender, due: time.Now().Add(n.delay)}
		}
	})
	var timer preciseTimer
	defer timer.close()
	for m := range line {
		timer.sleepUntil(n.ctx, m.due) // after Close, the write fails at once
		write(m)
	}
}

func (n *Network) relayDatagrams(socket *net.UDPConn, server netip.AddrPort) {
	n.carry(socket.ReadFromUDPAddrPort, func(m message) {
		source := socket
		if senders, ok := n.sockets.Load(m.sender); ok {
			source = senders.(*net.UDPConn)
		}
		_, _ = source.WriteToUDPAddrPort(m.data, server) // the server may not run yet
	})
}

func (n *Network) accept(listener *net.TCPListener, server netip.AddrPort) {
	for {
		client, err := listener.AcceptTCP()
		if err != nil {
			return
		}
		n.running.Go(func() { n.relayStream(client, server) })
	}
}

// relayStream connects a client with the server until both have closed their sides.
func (n *Network) relayStream(client *net.TCPConn, address netip.AddrPort) {
	defer client.Close()
	if err := wait.Sleep(n.ctx, 2*n.delay); err != nil {
		return
	}
	server, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(address))
	if err != nil {
		return // the client sees its connection closed
	}
	defer server.Close()
	stop := context.AfterFunc(n.ctx, func() {
		client.Close()
		server.Close()
	})
	defer stop()
	var directions sync.WaitGroup
	directions.Go(func() { n.copyStream(server, client) })
	directions.Go(func() { n.copyStream(client, server) })
	directions.Wait()
}

func (n *Network) copyStream(to, from *net.TCPConn) {
	read := func(buf []byte) (int, netip.AddrPort, error) {
		size, err := from.Read(buf)
		return size, netip.AddrPort{}, err
	}
	n.carry(read, func(m message) {
		if _, err := to.Write(m.data); err != nil {
			from.Close() // the sender learns that the receiver is gone
		}
	})
	_ = to.CloseWrite()
}
