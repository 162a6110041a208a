package stream

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// frame makes a frame of the given length, masked like a client's if asked for.
func frame(opcode byte, n int, masked bool) []byte {
	b := []byte{0x80 | opcode}
	mask := byte(0)
	if masked {
		mask = 0x80
	}
	switch {
	case n < 126:
		b = append(b, mask|byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, mask|126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, mask|127), uint64(n))
	}
	if masked {
		b = append(b, 1, 2, 3, 4)
	}
	return append(b, bytes.Repeat([]byte{0xff}, n)...)
}

func TestFramesAreFollowedWhereverTheyAreCut(t *testing.T) {
	var stream []byte
	var ends []int
	for i, n := range []int{0, 1, 125, 126, 70000, 0, 5} {
		stream = append(stream, frame(byte(i), n, i%2 == 0)...)
		ends = append(ends, len(stream))
	}
	for _, piece := range []int{1, 2, 3, 7, 1000, len(stream)} {
		var f frameParser
		var got []int
		for at := 0; at < len(stream); {
			p := stream[at:min(at+piece, len(stream))]
			for len(p) > 0 {
				n := f.take(p)
				at += n
				p = p[n:]
				if f.boundary() {
					got = append(got, at)
				}
			}
		}
		if len(got) != len(ends) {
			t.Fatalf("in pieces of %d: %d frames, want %d", piece, len(got), len(ends))
		}
		for i := range ends {
			if got[i] != ends[i] {
				t.Fatalf("in pieces of %d: frame %d ends at %d, want %d", piece, i, got[i], ends[i])
			}
		}
	}
}

func FuzzFrames(f *testing.F) {
	f.Add(append(frame(1, 3, true), frame(8, 2, false)...), 2)
	f.Add([]byte{0x81, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1}, 1)
	f.Fuzz(func(t *testing.T, b []byte, cut int) {
		// However the bytes are divided, the state at the end is the same.
		var whole, parts frameParser
		feed := func(f *frameParser, p []byte) {
			for len(p) > 0 {
				n := f.take(p)
				if n < 1 || n > len(p) {
					t.Fatalf("took %d of %d bytes", n, len(p))
				}
				p = p[n:]
			}
		}
		feed(&whole, b)
		cut = min(max(cut, 0), len(b))
		feed(&parts, b[:cut])
		feed(&parts, b[cut:])
		if whole.left != parts.left || whole.have != parts.have || whole.opcode != parts.opcode {
			t.Errorf("%+v, cut at %d %+v", whole, cut, parts)
		}
	})
}

func TestTheSideThatEndsATunnelIsNoted(t *testing.T) {
	closes := func(from net.Conn, masked bool) error {
		_, err := from.Write(frame(8, 2, masked))
		return err
	}
	for _, c := range []struct {
		name   string
		socket bool // a WebSocket
		end    func(client, server net.Conn) error
		want   string
	}{
		{"the client's close frame", true, func(client, _ net.Conn) error { return closes(client, true) }, "client"},
		{"the server's", true, func(_, server net.Conn) error { return closes(server, false) }, "upstream"},
		{"a client that is gone", true, func(client, _ net.Conn) error { return client.Close() }, "client"},
		{"a server that is gone", false, func(_, server net.Conn) error { return server.Close() }, "upstream"},
	} {
		t.Run(c.name, func(t *testing.T) {
			client, front := net.Pipe()
			server, back := net.Pipe()
			tunnel := newTunnel(front, back, c.socket)
			done := make(chan struct{})
			go func() { defer close(done); tunnel.join(nil) }()
			go io.Copy(io.Discard, client)
			go io.Copy(io.Discard, server)
			if err := c.end(client, server); err != nil {
				t.Fatal(err)
			}
			testkit.Await(t, "it is noted", func() bool { return tunnel.endedBySide.Load() != nil })
			server.Close() // a server closes first, RFC 6455 §7.1.1
			<-done
			client.Close()
			if got := *tunnel.endedBySide.Load(); got != c.want {
				t.Errorf("ended by %s, want %s", got, c.want)
			}
		})
	}
}

// answeringConn is a side that has responded before a write to it returns.
type answeringConn struct {
	net.Conn
	respond func()
}

func (c *answeringConn) Write(p []byte) (int, error) {
	c.respond()
	return len(p), nil
}

func TestTheFirstCloseFrameCountsHoweverFastTheResponseIs(t *testing.T) {
	for _, first := range []string{byClient, byUpstream} {
		client, service := &answeringConn{respond: func() {}}, &answeringConn{respond: func() {}}
		tunnel := newTunnel(client, service, true)
		clientCloses := func() { _ = tunnel.pass(service, tunnel.toUpstream, closeFrame(closeInternalError, "", true)) }
		serviceCloses := func() { _ = tunnel.pass(client, tunnel.toClient, closeFrame(closeInternalError, "", false)) }
		if first == byClient {
			service.respond = serviceCloses
			clientCloses()
		} else {
			client.respond = clientCloses
			serviceCloses()
		}
		if got := *tunnel.endedBySide.Load(); got != first {
			t.Errorf("the tunnel was ended by the %s, want the %s", got, first)
		}
	}
}

// TestEndingATunnelWaitsForTheFrameInFlight ends a WebSocket in the middle of a frame. Both sides get 1001 where
// the next frame could begin.
func TestEndingATunnelWaitsForTheFrameInFlight(t *testing.T) {
	testkit.CheckLeaks(t)
	client, front := net.Pipe()
	server, back := net.Pipe()
	tunnel := newTunnel(front, back, true)
	done := make(chan struct{})
	go func() { defer close(done); tunnel.join(nil) }()
	read := func(from net.Conn, want []byte) {
		t.Helper()
		got := make([]byte, len(want))
		if err := from.SetReadDeadline(time.Now().Add(testkit.Timeout)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(from, got); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("got %x, %v, want %x", got, err, want)
		}
	}
	message := frame(1, 200, false)
	send := func(to net.Conn, b []byte) {
		t.Helper()
		if _, err := to.Write(b); err != nil {
			t.Error(err)
		}
	}
	go send(server, message[:50])
	read(client, message[:50])
	tunnel.end(endKey)
	tunnel.end(endDrain)                                     // a second call does nothing
	read(server, []byte{0x88, 0x82, 0, 0, 0, 0, 0x03, 0xe9}) // 1001

	go send(server, append(message[50:], frame(1, 10, false)...)) // a second frame comes too late
	read(client, message[50:])
	read(client, append([]byte{0x88, 35, 0x03, 0xf0}, "the API key is not valid any more"...)) // 1008
	go send(client, frame(8, 2, true))                                                         // the client's response
	<-done
	if _, err := client.Read(make([]byte, 1)); err == nil {
		t.Error("the connection is open after the answer")
	}
	client.Close()
	server.Close()
}

// A client gets one close frame, and the gateway's unless the service had closed before. Here the service is always
// quicker than the goroutine that tells the client.
func TestAClientGetsOneCloseFrame(t *testing.T) {
	ours, theirs := closeFrame(1008, "", false), closeFrame(1001, "", false)
	for _, c := range []struct {
		name          string
		before, after []byte // what the service sends before and after the gateway ends the tunnel
		want          []byte
	}{
		{"the service answers its close frame", nil, theirs, ours},
		{"the service hangs up", nil, nil, ours},
		{"the service has closed before", theirs, nil, theirs},
		{"the service is closing", theirs[:3], theirs[3:], theirs},
	} {
		t.Run(c.name, func(t *testing.T) {
			client, front := net.Pipe()
			server, back := net.Pipe()
			tunnel := newTunnel(front, back, true)
			defer tunnel.closeTimer.Stop()
			go func() {
				_, _ = tunnel.toClient.write(c.before) // the client shows what has failed
				tunnel.toClient.closeFrame.Store(&ours)
				server.Close()
				tunnel.pump(front, back, tunnel.toClient, c.after)
			}()
			if got, err := io.ReadAll(client); err != nil || !bytes.Equal(got, c.want) {
				t.Errorf("the client got %x, %v, want %x", got, err, c.want)
			}
		})
	}
}
