package proxy

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/proxy/upstream"
	"sluice/proxy/wire/httpserver"
	"sluice/telemetry"
	"sluice/telemetry/lastseen"
	"sluice/telemetry/redact"
)

// coresLoad is a row of BenchmarkCores.
type coresLoad struct {
	name    string
	tenants int
	tier    string
	body    string // of a POST; "": the request is a GET
	media   string // of the response
}

// BenchmarkCores takes requests through the server of HTTP/1.1, the pipeline and the pool of a service with two
// endpoints. Each has a cached token and a new path, and gets a quota, the firewall in detect mode, a log line, metrics,
// usage and a trace. There are no sockets, so no kernel dilutes what processors share: compare -cpu 1,2,4,8.
func BenchmarkCores(b *testing.B) {
	const (
		hourly  = "{requests: 2000000000, per: 1h}"
		monthly = "{requests: 2000000000, per: month}"
		overage = "{limits: [{name: monthly, requests: 1, per: month, overage: 2000000000}]}"
		json    = "application/json"
	)
	for _, load := range []coresLoad{
		{name: "tenants", tenants: 3000, tier: hourly, media: json},
		{name: "one", tenants: 1, tier: hourly, media: json},
		{name: "one-post", tenants: 1, tier: hourly, media: json, body: `{"name":"Ann","items":[1,2,3]}`},
		{name: "one-stream", tenants: 1, tier: hourly, media: "application/x-ndjson"},
		{name: "one-monthly", tenants: 1, tier: monthly, media: json},
		{name: "one-overage", tenants: 1, tier: overage, media: json},
	} {
		b.Run(load.name, load.run)
	}
}

func (load coresLoad) run(b *testing.B) {
	g := load.gateway(b)
	tokens := make([]string, min(load.tenants, b.N))
	for i := range tokens {
		tokens[i] = g.token(issuer.Claims{Tenant: fmt.Sprint("tenant-", i), Subject: fmt.Sprint("auth0|", i)})
	}
	clients := memoryListener{conns: make(chan net.Conn)}
	server := &httpserver.Server{Handler: g.listenerHandler(":0")}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(clients) }) // it ends with the listener's error
	defer serving.Wait()
	defer server.Close()
	defer close(clients.conns)

	var connections atomic.Int64
	sendWhile := func(more func() bool) {
		n := connections.Add(1)
		c := &memoryClient{load: load, tokens: tokens, more: more, id: n * 1_000_000_007, closed: make(chan struct{})}
		c.remote = &net.TCPAddr{IP: net.IPv4(192, 0, 2, byte(n))}
		clients.conns <- c
		<-c.closed
		if c.served != c.sent {
			b.Errorf("%d of %d requests were served; the last response was %q", c.served, c.sent, c.last)
		}
	}
	// The first requests verify the tokens, and fill the memory of request traces.
	left := min(6000, b.N)
	sendWhile(func() bool { left--; return left >= 0 })
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) { sendWhile(pb.Next) })
	b.StopTimer()
}

// gateway returns a gateway with the components of a node, whose service is in memory.
func (load coresLoad) gateway(b *testing.B) *fixture {
	g := newFixture(b, http.NotFoundHandler(), "tiers: {standard: "+load.tier+"}"+apiRoutes)
	response := fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Type: %s\r\nContent-Length: 1024\r\n\r\n%s",
		load.media, strings.Repeat(`{"id":4}`, 128))
	g.stopBacklog() // it reads the components
	g.deps.Upstreams = upstream.NewRegistry(upstream.Options{
		Dial: func(context.Context, string, string) (net.Conn, error) {
			return &memoryService{response: response}, nil
		},
	})
	g.deps.AccessLog = telemetry.NewAccessLog(g.deps.AccessLog.Stream, "gw-1", 0, redact.Default())
	g.deps.LastSeen = new(lastseen.Tenants)
	g.deps.Tracer = nil
	g.apply(strings.Replace(g.text, strconv.Quote(g.upstream.URL), `"http://127.0.0.1:1", "http://127.0.0.1:2"`, 1))
	g.startBacklog()

	var running sync.WaitGroup
	for _, run := range []func(context.Context) error{g.deps.Upstreams.Run, g.deps.Metrics.Run} {
		running.Go(func() { _ = run(b.Context()) }) // the error is that of the context
	}
	b.Cleanup(running.Wait)
	return g
}

// memoryListener accepts the connections that are sent to it, until its channel is closed.
type memoryListener struct{ conns chan net.Conn }

func (l memoryListener) Accept() (net.Conn, error) {
	if c, open := <-l.conns; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (memoryListener) Close() error   { return nil }
func (memoryListener) Addr() net.Addr { return new(net.TCPAddr) }

// memoryConn is what both ends have in common. Neither ever waits, so they need no deadlines.
type memoryConn struct {
	remote net.Addr
	unread bytes.Reader
}

func (*memoryConn) LocalAddr() net.Addr              { return new(net.TCPAddr) }
func (c *memoryConn) RemoteAddr() net.Addr           { return c.remote }
func (*memoryConn) SetDeadline(time.Time) error      { return nil }
func (*memoryConn) SetReadDeadline(time.Time) error  { return nil }
func (*memoryConn) SetWriteDeadline(time.Time) error { return nil }

// memoryService has a response whenever it is read.
type memoryService struct {
	memoryConn
	response []byte
}

func (s *memoryService) Read(p []byte) (int, error) {
	if s.unread.Len() == 0 {
		s.unread.Reset(s.response)
	}
	return s.unread.Read(p)
}

func (*memoryService) Write(p []byte) (int, error) { return len(p), nil }
func (*memoryService) Close() error                { return nil }

// memoryClient has a request whenever it is read, as long as more returns true.
type memoryClient struct {
	memoryConn
	load   coresLoad
	tokens []string
	more   func() bool
	closed chan struct{}
	once   sync.Once

	id           int64 // of the last request
	request      []byte
	sent, served int
	last         []byte // the last response that was not 200
}

func (c *memoryClient) Read(p []byte) (int, error) {
	if c.unread.Len() == 0 {
		if !c.more() {
			return 0, io.EOF
		}
		c.compose()
	}
	return c.unread.Read(p)
}

func (c *memoryClient) compose() {
	c.id++
	c.sent++
	method := "GET"
	if c.load.body != "" {
		method = "POST"
	}
	r := append(c.request[:0], method...)
	r = strconv.AppendInt(append(r, " /api/items/"...), c.id, 10)
	r = append(r, " HTTP/1.1\r\nHost: api.example\r\nUser-Agent: bench\r\nAccept: */*\r\nAuthorization: "...)
	r = append(r, c.tokens[c.id%int64(len(c.tokens))]...)
	if c.load.body != "" {
		r = append(r, "\r\nContent-Type: application/json\r\nContent-Length: "...)
		r = strconv.AppendInt(r, int64(len(c.load.body)), 10)
	}
	c.request = append(append(r, "\r\n\r\n"...), c.load.body...)
	c.unread.Reset(c.request)
}

func (c *memoryClient) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte("HTTP/1.1 200")) {
		c.served++
	} else if bytes.HasPrefix(p, []byte("HTTP/")) {
		c.last = append(c.last[:0], p...)
	}
	return len(p), nil
}

func (c *memoryClient) Close() error {
	c.once.Do(func() { close(c.closed) })
	return nil
}
