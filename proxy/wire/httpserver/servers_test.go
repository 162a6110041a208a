package httpserver

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) {
	if order := os.Getenv(clientsEnv); order != "" {
		if err := runClients(order); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	goleak.VerifyTestMain(m)
}

// testServer is a server under test: this package's or net/http's, which must behave alike.
type testServer struct {
	name string
	run  func(t testing.TB, h http.Handler, o options) *running
}

// options are the settings of both servers.
type options struct {
	tls     *tls.Config
	log     io.Writer
	header  time.Duration
	idle    time.Duration
	maxHead int

	inMemory bool // for a bubble of synctest
}

// running is a started server.
type running struct {
	addr   string
	socket net.Listener
	server *Server // only for this package's server
}

var testServers = []testServer{{"httpserver", runOurs}, {"nethttp", runNetHTTP}}

func listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func (o options) listen(t testing.TB) net.Listener {
	if o.inMemory {
		return testkit.NewPipeListener()
	}
	return listen(t)
}

// runOurs starts a Server.
func runOurs(t testing.TB, h http.Handler, o options) *running {
	s := &Server{Handler: h, TLSConfig: o.tls, HeaderTimeout: o.header, IdleTimeout: o.idle}
	s.Limits.HeadBytes = o.maxHead
	if o.log != nil {
		s.ErrorLog = log.New(o.log, "", 0)
	}
	return startOn(t, s, o.listen(t))
}

// start serves on a loopback port until the test ends.
func start(t testing.TB, s *Server) *running {
	t.Helper()
	return startOn(t, s, listen(t))
}

func startOn(t testing.TB, s *Server, l net.Listener) *running {
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	t.Cleanup(func() {
		_ = s.Close()
		if err := <-done; !errors.Is(err, http.ErrServerClosed) {
			t.Errorf("Serve: %v", err)
		}
		s.background.Wait() // ends after all handlers
	})
	return &running{addr: l.Addr().String(), socket: l, server: s}
}

func runNetHTTP(t testing.TB, h http.Handler, o options) *running {
	t.Helper()
	untyped := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Content-Type"] = nil // this package does not guess one
		h.ServeHTTP(w, r)
	})
	s := &http.Server{Handler: untyped, TLSConfig: o.tls, ReadHeaderTimeout: o.header, IdleTimeout: o.idle, MaxHeaderBytes: o.maxHead,
		ErrorLog: log.New(io.Discard, "", 0), DisableGeneralOptionsHandler: true}
	if o.log != nil {
		s.ErrorLog = log.New(o.log, "", 0)
	}
	l := o.listen(t)
	done := make(chan error, 1)
	go func() {
		if o.tls != nil {
			done <- s.ServeTLS(l, "", "")
		} else {
			done <- s.Serve(l)
		}
	}()
	t.Cleanup(func() { _ = s.Close(); <-done })
	return &running{addr: l.Addr().String(), socket: l}
}

// onBoth runs the test with each server.
func onBoth(t *testing.T, test func(t *testing.T, e testServer)) {
	for _, e := range testServers {
		t.Run(e.name, func(t *testing.T) { test(t, e) })
	}
}

// dial connects to the server, with a deadline for the whole test.
func (r *running) dial(t testing.TB) net.Conn {
	t.Helper()
	dial := new(net.Dialer).DialContext
	if pipes, inMemory := r.socket.(*testkit.PipeListener); inMemory {
		dial = pipes.Dial
	}
	c, err := dial(t.Context(), "tcp", r.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if err := c.SetDeadline(time.Now().Add(testkit.Timeout)); err != nil {
		t.Fatal(err)
	}
	return c
}

// parsedResponse is a response as a client parses it.
type parsedResponse struct {
	Status  string
	Proto   string
	Header  []string // sorted lines, Date without its value
	Length  int64
	Coding  []string
	Close   bool
	Body    string
	Trailer http.Header
	Err     string // of the body
}

// outcome is what a client observes on one connection.
type outcome struct {
	Responses []parsedResponse
	KeptOpen  bool // another request is served
	Seen      []string
}

// exchangeRaw writes input to a new connection and reads a response for each of methods. It then checks whether
// the connection serves another request.
func exchangeRaw(t *testing.T, addr, input string, methods ...string) (o outcome) {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(testkit.Timeout))
	// The server may respond and close before it has read everything.
	go func() { _, _ = io.WriteString(c, input) }()
	br := bufio.NewReader(c)
	for _, method := range methods {
		a, err := readResponse(br, method)
		if err != nil {
			a.Err = endOf(err)
			o.Responses = append(o.Responses, a)
			return o
		}
		o.Responses = append(o.Responses, a)
	}
	if _, err := io.WriteString(c, "GET /after HTTP/1.1\r\nHost: after\r\n\r\n"); err == nil {
		resp, err := http.ReadResponse(br, nil)
		o.KeptOpen = err == nil && resp.StatusCode != http.StatusBadRequest
	}
	return o
}

func readResponse(br *bufio.Reader, method string) (parsedResponse, error) {
	resp, err := http.ReadResponse(br, &http.Request{Method: method})
	if err != nil {
		return parsedResponse{}, err
	}
	body, err := io.ReadAll(resp.Body)
	a := parsedResponse{
		Status: resp.Status, Proto: resp.Proto, Length: resp.ContentLength, Coding: resp.TransferEncoding, Close: resp.Close,
		Body: string(body), Trailer: resp.Trailer, Err: endOf(err),
	}
	if resp.StatusCode == 101 {
		a.Body = ""
	}
	for name, values := range resp.Header {
		for _, value := range values {
			if name == "Date" {
				if _, err := time.Parse(http.TimeFormat, value); err == nil {
					value = "now"
				}
			}
			a.Header = append(a.Header, name+": "+value)
		}
	}
	slices.Sort(a.Header)
	return a, nil
}

// endOf classifies an error by its meaning for a client.
func endOf(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), strings.Contains(err.Error(), "reset"):
		return "ended"
	}
	return err.Error()
}

// eventLog collects what handlers see.
type eventLog struct {
	mu    sync.Mutex
	lines []string
}

func (l *eventLog) add(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, fmt.Sprintf(format, args...))
}

func (l *eventLog) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.lines)
}

// describe returns everything that a handler can see of a request before it reads the body.
func describe(r *http.Request) string {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s %s %d.%d host=%s url=%+v length=%d te=%v close=%v trailer=%v tls=%v remote=%v pattern=%q value=%q\n",
		r.Method, r.RequestURI, r.Proto, r.ProtoMajor, r.ProtoMinor, r.Host, *r.URL, r.ContentLength, r.TransferEncoding, r.Close,
		r.Trailer, r.TLS != nil, strings.HasPrefix(r.RemoteAddr, "127.0.0.1:"), r.Pattern, r.PathValue("x"))
	_ = r.Header.WriteSubset(&b, nil)
	return b.String()
}

// Stats counts the current connections of a Server, without hijacked ones.
type Stats struct {
	Connections int // open, without HTTP/2
	Idle        int // waiting for a request, also for the first one
	Active      int // receiving a head or being served
	HTTP2       int // open HTTP/2 connections
}

// Stats returns the number of connections by state.
func (s *Server) Stats() (n Stats) {
	for _, e := range s.registry.all() {
		switch e.conn.state() {
		case stateNew, stateIdle:
			n.Idle++
		case stateHead, stateServing:
			n.Active++
		case stateHTTP2:
			n.HTTP2++
			continue
		case stateClosed:
		}
		n.Connections++
	}
	return n
}
