package proxy

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"sluice/internal/issuer"
)

// rawUpstream answers every request of a connection with the same bytes, without allocating, so that a benchmark
// measures only the gateway.
func rawUpstream(b testing.TB) *httptest.Server {
	b.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	body := bytes.Repeat([]byte(`{"id":42}`), 114)[:1024]
	response := []byte(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				buf := make([]byte, 8192)
				for {
					n, err := c.Read(buf)
					if err != nil {
						return
					}
					if bytes.HasSuffix(buf[:n], []byte("\r\n\r\n")) {
						if _, err := c.Write(response); err != nil {
							return
						}
					}
				}
			}()
		}
	}()
	s := &httptest.Server{URL: "http://" + l.Addr().String(), Listener: l, Config: new(http.Server)}
	return s
}

// BenchmarkPipeline sends one request over loopback through the HTTP server, the pipeline and an upstream
// connection, and back. full verifies a token (from the cache), charges a quota, sets the headers, counts and
// logs; plain does only what no configuration can leave out. changed is plain with a new path and two new headers.
// monthly is full with an allowance, which is held until the response has ended.
// Client and upstream run in the same process. All processors are busy, so -cpu 1,2,4,8 shows what they share.
func BenchmarkPipeline(b *testing.B) {
	for _, c := range []struct {
		name, path string
		full       bool
	}{{"plain", "/public/x", false}, {"full", "/api/x", true}, {"monthly", "/api/x", true}, {"changed", "/changed/x", false}} {
		b.Run(c.name, func(b *testing.B) {
			per := "1h"
			if c.name == "monthly" {
				per = "month"
			}
			g := newFixtureWithout(b, rawUpstream(b), `
tiers: {standard: {requests: 2000000000, per: `+per+`}}
limits: {anonymous: {requests: 2000000000, per: 1h}}
`+apiRoutes+`
  - path: /changed/{id}
    service: app
    auth: none
    request: {path: "/public/{path.id}", headers: {set: {X-Method: "{method}", X-Item: "item {path.id}"}}}
`)
			request := "GET " + c.path + " HTTP/1.1\r\nHost: api.example\r\nUser-Agent: bench\r\nAccept: */*\r\n"
			if c.full {
				request += "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "auth0|ann"}) + "\r\n"
			}
			request += "\r\n"
			address := g.server.URL[len("http://"):]
			// Request traces are kept for the last 4,096 requests, and allocate until there are so many. That is
			// not the cost of a request.
			left := 6000
			sendWhile(b, address, request, func() bool { left--; return left >= 0 })
			b.ReportAllocs()
			b.SetParallelism(64) // with fewer connections, a processor waits for wake-ups more than it works
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) { sendWhile(b, address, request, pb.Next) })
		})
	}
}

// sendWhile sends a request on one connection again and again, and reads the responses of rawUpstream.
func sendWhile(b testing.TB, address, request string, more func() bool) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		b.Error(err)
		return
	}
	defer conn.Close()
	r, out := bufio.NewReaderSize(conn, 8192), []byte(request)
	for more() {
		_, _ = conn.Write(out) // if it fails, so does the read
		line, err := r.ReadSlice('\n')
		ok := bytes.HasPrefix(line, []byte("HTTP/1.1 200"))
		for ok && err == nil && len(line) > 2 {
			line, err = r.ReadSlice('\n')
		}
		if ok && err == nil {
			_, err = r.Discard(1024)
		}
		if !ok || err != nil {
			b.Errorf("%q, %v", line, err)
			return
		}
	}
}
