package wan

import (
	"io"
	"net"
	"testing"
	"time"
)

const rtt = 40 * time.Millisecond

// server is a TCP and a UDP socket on one port, behind a relay.
type server struct {
	listener net.Listener
	socket   net.PacketConn
	relay    string
}

// listen opens both kinds of socket on a free port.
func listen(t *testing.T) (net.Listener, net.PacketConn) {
	t.Helper()
	for {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { listener.Close() })
		if socket, err := net.ListenPacket("udp", listener.Addr().String()); err == nil {
			t.Cleanup(func() { socket.Close() })
			return listener, socket
		}
	}
}

func serve(t *testing.T, n *Network) server {
	t.Helper()
	var s server
	s.listener, s.socket = listen(t)
	listener, socket := listen(t)
	s.relay = listener.Addr().String()
	listener.Close()
	socket.Close()
	if err := n.Relay(s.relay, s.listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	return s
}

func receive(t *testing.T, s server) (string, net.Addr) {
	t.Helper()
	s.socket.SetReadDeadline(time.Now().Add(time.Minute))
	buf := make([]byte, 100)
	size, from, err := s.socket.ReadFrom(buf)
	if err != nil {
		t.Fatal(err)
	}
	return string(buf[:size]), from
}

func TestAReplyToTheSourceOfADatagramIsDelayedAndCounted(t *testing.T) {
	n := New(rtt)
	defer n.Close()
	a, b := serve(t, n), serve(t, n)
	to, err := net.ResolveUDPAddr("udp", b.relay)
	if err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	a.socket.WriteTo([]byte("ping"), to)
	text, from := receive(t, b)
	if text != "ping" || from.String() != a.relay {
		t.Fatalf("got %q from %v, want ping from %s", text, from, a.relay)
	}
	b.socket.WriteTo([]byte("pong"), from)
	text, _ = receive(t, a)
	if took := time.Since(start); text != "pong" || took < rtt || n.Messages() != 2 {
		t.Errorf("got %q after %v and %d messages, want pong after at least %v and 2", text, took, n.Messages(), rtt)
	}
}

func TestAStreamPaysForItsHandshakeAndPassesAHalfClose(t *testing.T) {
	n := New(rtt)
	defer n.Close()
	s := serve(t, n)
	start := time.Now()
	client, err := net.Dial("tcp", s.relay)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	io.WriteString(client, "ping")
	client.(*net.TCPConn).CloseWrite()
	accepted, err := s.listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	request, _ := io.ReadAll(accepted)
	accepted.Write(append(request, " pong"...))
	accepted.Close()
	response, err := io.ReadAll(client)
	if took := time.Since(start); string(response) != "ping pong" || took < 2*rtt {
		t.Errorf("got %q (%v) after %v, want ping pong after at least %v", response, err, took, 2*rtt)
	}
}

func TestCloseEndsOpenStreams(t *testing.T) {
	n := New(0)
	s := serve(t, n)
	client, err := net.Dial("tcp", s.relay)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	accepted, err := s.listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	n.Close()
	if _, err := client.Read(make([]byte, 1)); err == nil {
		t.Error("the stream is still open")
	}
}

func TestAShortDelayIsNeverCutShort(t *testing.T) {
	var timer preciseTimer
	defer timer.close()
	for range 3 {
		const delay = 500 * time.Microsecond
		start := time.Now()
		if err := timer.sleep(delay); err != nil || time.Since(start) < delay {
			t.Errorf("slept for %v (%v), want at least %v", time.Since(start), err, delay)
		}
	}
}
