package upstream

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"sluice/conf"
	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// running returns a registry whose Run ends with the test.
func running(t testing.TB, o Options) *Registry {
	t.Helper()
	r := NewRegistry(o)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	return r
}

// use compiles a service with these upstreams and activates it.
func use(t testing.TB, r *Registry, c conf.Service, urls ...string) *Service {
	t.Helper()
	for _, u := range urls {
		c.Upstreams = append(c.Upstreams, conf.Upstream{URL: u})
	}
	s, err := r.Service("test", c)
	if err != nil {
		t.Fatal(err)
	}
	r.Use([]*Service{s})
	for range 1000 {
		s.Budget().Count(time.Now()) // lets a GET use an old idle connection
	}
	return s
}

// endpointOf returns the endpoint of a running service with this upstream.
func endpointOf(t testing.TB, url string) *Endpoint {
	t.Helper()
	return use(t, running(t, Options{}), conf.Service{Timeout: longKeepalive}, url).Pick(0, nil)
}

// longKeepalive is for tests on the real clock that expect a connection to be reused. A busy machine can pause them for
// longer than the default, which has its own tests with an injected clock.
var longKeepalive = conf.ServiceTimeouts{Keepalive: conf.Duration(time.Hour)}

// servedInMemory returns the endpoint of a net/http server for a bubble of synctest.
func servedInMemory(t testing.TB, h http.HandlerFunc) *Endpoint {
	t.Helper()
	socket := testkit.NewPipeListener()
	s := &httptest.Server{Listener: socket, Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
	return use(t, running(t, Options{Dial: socket.Dial}), conf.Service{}, s.URL).Pick(0, nil)
}

// serve runs a net/http server until the test ends.
func serve(t testing.TB, h http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

// script runs a TCP server that passes each connection to f, with its number from 0 on, and closes it when f
// returns.
func script(t testing.TB, f func(n int, c *net.TCPConn, r *bufio.Reader)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	var mu sync.Mutex
	open := make(map[net.Conn]bool)
	all.Go(func() {
		for n := 0; ; n++ {
			c, err := l.Accept()
			if err != nil {
				return
			}
			mu.Lock()
			open[c] = true
			mu.Unlock()
			all.Go(func() {
				f(n, c.(*net.TCPConn), bufio.NewReader(c))
				c.Close()
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		mu.Lock()
		for c := range open {
			c.Close()
		}
		mu.Unlock()
		all.Wait()
	})
	return "http://" + l.Addr().String()
}

// piped returns an endpoint whose connections are pipes, so that it works in a bubble of synctest. f is the upstream:
// it gets each connection after a request has been read from it.
func piped(t testing.TB, f func(c net.Conn, r *bufio.Reader)) *Endpoint {
	t.Helper()
	return pipedRaw(t, func(c net.Conn, r *bufio.Reader) {
		for readRequest(r) != nil {
			f(c, r)
		}
	})
}

// pipedRaw is like piped, but it calls f once for each connection, before anything is read.
func pipedRaw(t testing.TB, f func(c net.Conn, r *bufio.Reader)) *Endpoint {
	t.Helper()
	dial := func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			f(far, bufio.NewReader(far))
		}()
		return near, nil
	}
	return use(t, running(t, Options{Dial: dial}), conf.Service{}, "http://127.0.0.1:1").Pick(0, nil)
}

// noContent is an upstream for piped that responds at once.
func noContent(c net.Conn, _ *bufio.Reader) { io.WriteString(c, "HTTP/1.1 204 No Content\r\n\r\n") }

// readRequest reads a request with its body, or returns nil at the end of the connection.
func readRequest(r *bufio.Reader) *http.Request {
	req, err := http.ReadRequest(r)
	if err != nil {
		return nil
	}
	body, _ := io.ReadAll(req.Body)
	req.Body = io.NopCloser(strings.NewReader(string(body)))
	return req
}

// replying returns a script that sends the same response to each request.
func replying(text string) func(int, *net.TCPConn, *bufio.Reader) {
	return func(_ int, c *net.TCPConn, r *bufio.Reader) {
		for readRequest(r) != nil {
			io.WriteString(c, text)
		}
	}
}

func get(target string) *Request {
	return &Request{Method: "GET", Target: target, Host: "client.example"}
}

func post(body io.Reader, length int64) *Request {
	return &Request{Method: "POST", Target: "/", Host: "client.example", Body: body, BodyLength: length}
}

// fetch makes one exchange and returns the body. It fails the test on an error.
func fetch(t testing.TB, e *Endpoint, out *Request) (*Response, string) {
	t.Helper()
	in := new(Response)
	body, err := exchange(e, out, in)
	if err != nil {
		t.Fatalf("%s %s: %v", out.Method, out.Target, err)
	}
	return in, body
}

// exchange makes one exchange and reads the whole body.
func exchange(e *Endpoint, out *Request, in *Response) (body string, err error) {
	defer out.Release()
	if s := e.state.owner.Load(); s != nil {
		s.Budget().Count(time.Now())
	}
	if err := e.Do(context.Background(), out, in); err != nil {
		return "", err
	}
	defer in.Close()
	b := new(strings.Builder)
	_, err = in.WriteTo(b)
	return b.String(), err
}

// kindOf returns the kind of err, or 0.
func kindOf(err error) Kind {
	var f *Error
	if errors.As(err, &f) {
		return f.Kind
	}
	return 0
}

// awaitIdle waits until e has no exchange in flight, and every open connection is idle.
func awaitIdle(t testing.TB, e *Endpoint) {
	t.Helper()
	testkit.Await(t, "no exchange in flight", func() bool { return e.inflight() == 0 })
	// The ticker may have taken connections from the idle ones, and not closed them yet.
	testkit.Await(t, "every open connection is idle", func() bool { return int(e.pool.open.Load()) == e.pool.idle() })
}

// trust returns an Options.TLS that trusts the certificate of s.
func trust(s *httptest.Server) func(conf.UpstreamTLS, string) (*tls.Config, error) {
	return func(conf.UpstreamTLS, string) (*tls.Config, error) {
		roots := x509.NewCertPool()
		roots.AddCert(s.Certificate())
		return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, nil
	}
}
