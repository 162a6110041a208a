package upstream

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"sluice/conf"
)

// quietServer is a server of HTTP/2 that begins a response to each request, and sends nothing more of it.
type quietServer struct {
	pings atomic.Int64
	dead  atomic.Bool // it sends nothing at all
}

func (s *quietServer) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go s.serve(server)
	return client, nil
}

func (s *quietServer) serve(c net.Conn) {
	if _, err := io.CopyN(io.Discard, c, int64(len(http2.ClientPreface))); err != nil {
		return
	}
	f := http2.NewFramer(c, c)
	replies := make(chan func() error, 16) // a pipe has no buffer
	defer close(replies)
	go func() {
		for reply := range replies {
			if !s.dead.Load() {
				_ = reply() // the reader sees the end of the connection
			}
		}
	}()
	replies <- func() error { return f.WriteSettings() }
	for {
		frame, err := f.ReadFrame()
		if err != nil {
			return
		}
		switch frame := frame.(type) {
		case *http2.PingFrame:
			s.pings.Add(1)
		case *http2.SettingsFrame:
			if !frame.IsAck() {
				replies <- f.WriteSettingsAck
			}
		case *http2.HeadersFrame:
			status200 := []byte{0x88}
			head := http2.HeadersFrameParam{StreamID: frame.StreamID, BlockFragment: status200, EndHeaders: true}
			replies <- func() error { return f.WriteHeaders(head) }
		}
	}
}

func TestAQuietStreamLivesWithoutPingsUntilItsConnectionIsDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := new(quietServer)
		e := use(t, running(t, Options{Dial: server.dial}), conf.Service{Protocol: "h2c"}, "http://a").Pick(0, nil)
		var in Response
		if err := e.Do(t.Context(), get("/watch"), &in); err != nil {
			t.Fatal(err)
		}
		defer in.Close()
		ended := make(chan error, 1)
		go func() {
			_, err := in.Read(make([]byte, 1))
			ended <- err
		}()
		select {
		case err := <-ended:
			t.Fatalf("the stream has ended: %v", err)
		case <-time.After(3 * time.Minute):
		}
		server.dead.Store(true)
		died := time.Now()
		err := <-ended
		if took := time.Since(died); kindOf(err) != Reset || took > 20*time.Second {
			t.Errorf("%v after %v, want a reset within 20 s", err, took)
		}
		if n := server.pings.Load(); n > 0 {
			t.Errorf("the server has got %d pings", n)
		}
	})
}

// recordingConn records what is written.
type recordingConn struct {
	net.Conn
	written bytes.Buffer
}

func (c *recordingConn) Write(p []byte) (int, error) { return c.written.Write(p) }

func TestOnlyPingsAreReplaced(t *testing.T) {
	var before, ping, settings bytes.Buffer
	http2.NewFramer(&ping, nil).WritePing(false, [8]byte{1})
	http2.NewFramer(&settings, nil).WriteSettings()
	before.WriteString(http2.ClientPreface)
	f := http2.NewFramer(&before, nil)
	f.WriteData(1, false, ping.Bytes())
	f.WritePing(true, [8]byte{2})
	f.WriteData(1, true, nil)
	for cut := range before.Len() {
		sock := new(recordingConn)
		c := newPinglessConn(sock, sock)
		c.Write(before.Bytes()[:cut])
		c.Write([]byte(before.String()[cut:] + ping.String() + ping.String()))
		if got, want := sock.written.String(), before.String()+settings.String()+settings.String(); got != want {
			t.Fatalf("cut at %d:\n got %q\nwant %q", cut, got, want)
		}
	}
}
