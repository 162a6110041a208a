package proxy

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
)

// rawToolServer is rawUpstream for calls, which end with "}}}". Its results have 1 KiB. session is a line of their header.
func rawToolServer(session string) *httptest.Server {
	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	const before, after = `{"jsonrpc":"2.0","id":7,"result":{"content":[{"type":"text","text":"`, `"}],"isError":false}}`
	response := []byte("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n" + session +
		"Content-Length: 1024\r\n\r\n" + before + strings.Repeat("x", 1024-len(before)-len(after)) + after)
	serve := func(c net.Conn) {
		defer c.Close()
		for buf := make([]byte, 8192); ; {
			n, err := c.Read(buf)
			if err != nil {
				return
			}
			if bytes.HasSuffix(buf[:n], []byte("}}}")) {
				c.Write(response) // if it fails, so does the next read
			}
		}
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go serve(c)
		}
	}()
	return &httptest.Server{URL: "http://" + l.Addr().String(), Listener: l, Config: new(http.Server)}
}

func processorTime() time.Duration {
	var u syscall.Rusage
	must.Do(syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkMCP is BenchmarkPipeline/full for the same call of a tool: on a route without mcp, through the guard, and
// through the guard in a session. Its CPU time includes that of client and server.
func BenchmarkMCP(b *testing.B) {
	call := rpc("tools/call", `{"name":"search","arguments":{"text":"rocket skates","limit":20}}`)
	for _, name := range []string{"plain", "guarded", "session"} {
		b.Run(name, func(b *testing.B) {
			var session string
			if name == "session" {
				session = "Mcp-Session-Id: " + strings.Repeat("a", 32) + "\r\n"
			}
			g := newFixtureWithout(b, rawToolServer(session), `
waf: {mode: off}
tiers: {standard: {requests: 2000000000, per: 1h}}
routes:
  - {path: /plain, service: app}
  - {path: /guarded, service: app, mcp: &rules {audience: "https://api.acme.example",
     tools: {search: {require: [read]}, "delete_*": {deny: true}}}}
  - {path: /session, service: app, mcp: *rules}
`)
			fields := []string{
				"Content-Type: application/json",
				"Authorization: " + g.token(granting("read", issuer.Claims{Tenant: "acme"})),
			}
			first := g.do(http.MethodPost, "/"+name, strings.NewReader(call), fields...)
			if !strings.Contains(first.body, `"isError":false`) {
				b.Fatal(first.body)
			}
			if name == "session" {
				fields = append(fields, "Mcp-Session-Id: "+first.Header.Get("Mcp-Session-Id"))
			}
			request := fmt.Sprintf("POST /%s HTTP/1.1\r\nHost: api.example\r\n%s\r\nContent-Length: %d\r\n\r\n%s",
				name, strings.Join(fields, "\r\n"), len(call), call)
			address, left := g.server.URL[len("http://"):], 6000
			sendWhile(b, address, request, func() bool { left--; return left >= 0 })
			b.ReportAllocs()
			b.SetParallelism(64)
			b.ResetTimer()
			began := processorTime()
			b.RunParallel(func(pb *testing.PB) { sendWhile(b, address, request, pb.Next) })
			b.ReportMetric(float64(processorTime()-began)/float64(b.N), "cpu-ns/op")
		})
	}
}
