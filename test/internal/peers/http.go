// Package peers has services, clients and a service manager that show what a gateway does to connections.
package peers

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// BigBytes is the size of an upload or download, and PieceDelay the pause after each of its hundred pieces.
const (
	BigBytes   = 50 << 20
	PieceDelay = 5 * time.Millisecond
)

// StartEverything is an upstream with all kinds of traffic: small responses, uploads, downloads, event streams and
// WebSockets.
func StartEverything(t *testing.T) *httptest.Server {
	chunk := make([]byte, 512<<10)
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/ws":
			ws, err := websocket.Accept(w, r, nil)
			if err != nil {
				return
			}
			defer ws.CloseNow()
			for {
				kind, text, err := ws.Read(context.Background())
				if err != nil || ws.Write(context.Background(), kind, text) != nil {
					return
				}
			}
		case "/events":
			w.Header().Set("Content-Type", "text/event-stream")
			tick := time.NewTicker(50 * time.Millisecond)
			defer tick.Stop()
			for i := 0; ; i++ {
				fmt.Fprintf(w, "id: %d\ndata: tick\n\n", i)
				if http.NewResponseController(w).Flush() != nil {
					return
				}
				select {
				case <-tick.C:
				case <-r.Context().Done():
					return
				}
			}
		case "/upload":
			n, err := io.Copy(io.Discard, r.Body)
			if err != nil {
				return
			}
			fmt.Fprint(w, n)
		case "/download":
			w.Header().Set("Content-Length", strconv.Itoa(BigBytes))
			for left := BigBytes; left > 0; left -= min(left, len(chunk)) {
				if _, err := w.Write(chunk[:min(left, len(chunk))]); err != nil {
					return
				}
				time.Sleep(PieceDelay) // makes the download last longer
			}
		default:
			io.WriteString(w, "ok")
		}
	}))
	t.Cleanup(func() {
		up.CloseClientConnections()
		up.Close()
	})
	return up
}

// StrictClient is a client that does only what HTTP requires: it keeps its connection, closes it when the response says so,
// and never repeats a request. So every error is the gateway's.
type StrictClient struct {
	Addr string
	TLS  bool
	Conn net.Conn
	r    *bufio.Reader
}

func (s *StrictClient) Do(method, path string, header string, body io.Reader, length int64) (*http.Response, []byte, error) {
	if s.Conn == nil {
		conn, err := net.Dial("tcp", s.Addr)
		if err != nil {
			return nil, nil, err
		}
		if s.TLS {
			conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) // a certificate made for this test
		}
		s.Conn, s.r = conn, bufio.NewReader(conn)
	}
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: gateway.example\r\n%s", method, path, header)
	if body != nil {
		head += fmt.Sprintf("Content-Length: %d\r\n", length)
	}
	if _, err := io.WriteString(s.Conn, head+"\r\n"); err != nil {
		return nil, nil, err
	}
	if body != nil {
		if _, err := io.Copy(struct{ io.Writer }{s.Conn}, body); err != nil {
			return nil, nil, err
		}
	}
	resp, err := http.ReadResponse(s.r, &http.Request{Method: method})
	if err != nil {
		return nil, nil, err
	}
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.Close {
		s.Close()
	}
	return resp, text, err
}

func (s *StrictClient) Close() {
	if s.Conn != nil {
		s.Conn.Close()
		s.Conn = nil
	}
}
