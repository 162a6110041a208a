package proxy

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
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

// A client that offers another protocol and does not complete its body gets an ordinary response. The rest of the
// body must not reach the service as that protocol.
func TestUpgradeWithAnUnfinishedBody(t *testing.T) {
	long.Test(t)
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		if r.Header.Get("Upgrade") != "" {
			io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
			return
		}
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
	}), apiRoutes)
	c, err := net.Dial("tcp", strings.TrimPrefix(g.server.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	io.WriteString(c, "GET /public/x HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n")
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode != 200 {
		t.Errorf("got %s", resp.Status)
	}
}

// Requests in a tunnel of HTTP would not pass any stage of the pipeline.
func TestUpgradeToHTTPIsNotPassedOn(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes)
	for protocol, want := range map[string]string{"h2c": "", "H2C, websocket": "", "HTTP/2.0": "", "TLS/1.2": "", "chat/2": "chat/2"} {
		if got := g.get("/public/x", "Connection: Upgrade, HTTP2-Settings", "Upgrade: "+protocol, "HTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA").seen(t).Get("Upgrade"); got != want {
			t.Errorf("%s: the service was asked for %q, want %q", protocol, got, want)
		}
	}
}
