package httpserver

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit/long"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"sluice/internal/testkit"
)

// http2Responses are handlers with the requests that show what they do.
var http2Responses = map[string]struct {
	method  string
	body    string
	header  http.Header
	handler http.HandlerFunc
}{
	"nothing": {handler: func(http.ResponseWriter, *http.Request) {}},
	"small":   {handler: write("hello")},
	"large":   {handler: write(strings.Repeat("0123456789", 50_000))},
	"declared length": {handler: func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "3")
		write("abc")(w, nil)
	}},
	"too short": {handler: func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "9")
		write("abc")(w, nil)
	}},
	"HEAD": {method: "HEAD", handler: write("hello")},
	"204":  {handler: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(204) }},
	"304": {handler: func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Etag", `"1"`)
		w.WriteHeader(304)
	}},
	"flushed": {handler: func(w http.ResponseWriter, _ *http.Request) {
		write("a")(w, nil)
		_ = http.NewResponseController(w).Flush()
		write("b")(w, nil)
	}},
	"trailers": {handler: func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Trailer", "X-Sum")
		write("body")(w, nil)
		w.Header().Set("X-Sum", "1")
		w.Header().Set(http.TrailerPrefix+"X-Late", "2")
	}},
	"early hints": {handler: func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Link", "</a.css>; rel=preload")
		w.WriteHeader(103)
		write("page")(w, nil)
	}},
	"fields of one hop": {handler: func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "keep-alive")
		w.Header().Set("X-Many", strings.Repeat("v", 40_000))
		w.Header()["Set-Cookie"] = []string{"a=1", "b=2"}
	}},
	"broken off": {handler: func(w http.ResponseWriter, _ *http.Request) {
		write("half")(w, nil)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}},
	"echo": {method: "POST", body: strings.Repeat("x", 2<<20), handler: func(w http.ResponseWriter, r *http.Request) {
		n, err := io.Copy(w, r.Body)
		if n != r.ContentLength || err != nil {
			panic(fmt.Sprint(n, err))
		}
	}},
	"unread body": {method: "POST", body: strings.Repeat("x", 2<<20), handler: write("no, thanks")},
	"request": {
		method: "PUT", body: "b", header: http.Header{"Cookie": {"a=1", "b=2"}, "X-Twice": {"1", "2"}, "Expect": {"100-continue"}},
		handler: func(w http.ResponseWriter, r *http.Request) {
			b, _ := io.ReadAll(r.Body)
			_, _ = fmt.Fprintln(w, r.Method, r.URL, r.Proto, r.ProtoMajor, r.ProtoMinor, r.RequestURI, r.ContentLength,
				r.Header["Cookie"], r.Header["X-Twice"], r.TLS != nil, string(b), r.Host == r.TLS.ServerName || r.Host != "")
		},
	},
}

func write(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
}

// A response over HTTP/2 is the same as that of net/http.
func TestHTTP2ResponsesAreThoseOfNetHTTP(t *testing.T) {
	cert, pool := certificate(t)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http2Responses[r.URL.Query().Get("case")].handler(w, r)
	})
	o := options{tls: &tls.Config{Certificates: []tls.Certificate{cert}, NextProtos: []string{"h2"}}}
	got := make(map[string]map[string]string)
	for _, e := range testServers {
		r := e.run(t, handler, o)
		transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, ForceAttemptHTTP2: true, ExpectContinueTimeout: testkit.Timeout}
		defer transport.CloseIdleConnections()
		got[e.name] = make(map[string]string)
		for name, tt := range http2Responses {
			var hints []string
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
				Got1xxResponse: func(code int, h textproto.MIMEHeader) error { hints = append(hints, fmt.Sprint(code, h)); return nil },
			})
			req, err := http.NewRequestWithContext(ctx, tt.method, "https://"+r.addr+"/?case="+strings.ReplaceAll(name, " ", "+"), strings.NewReader(tt.body))
			if err != nil {
				t.Fatal(err)
			}
			maps.Copy(req.Header, tt.header)
			resp, err := transport.RoundTrip(req)
			if err != nil {
				got[e.name][name] = "fails"
				continue
			}
			body, err := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			resp.Header.Del("Date")
			got[e.name][name] = fmt.Sprint(resp.Status, resp.ContentLength, resp.Header, len(body), string(body[:min(len(body), 200)]), resp.Trailer, hints, err != nil)
		}
	}
	names := slices.Collect(maps.Keys(got))
	for name := range http2Responses {
		if a, b := got[names[0]][name], got[names[1]][name]; a != b {
			t.Errorf("%s:\n%s: %.600s\n%s: %.600s", name, names[0], a, names[1], b)
		}
	}
}

// A response with Connection: close is the last one of an HTTP/1.1 connection. In HTTP/2, the client is told to leave.
func TestConnectionCloseIsGoAway(t *testing.T) {
	onHTTP2(t, func(t *testing.T, dial func(Timeouts, http.HandlerFunc) *h2Client) {
		c := dial(Timeouts{}, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Connection", "close") })
		c.request(1, "GET", true)
		for {
			f, err := c.framer.ReadFrame()
			c.must(err)
			if _, ok := f.(*http2.GoAwayFrame); ok {
				return
			}
		}
	})
}

// A client that is still sending its body may go on for a while after the response. curl 7 loses a response that comes
// together with a reset, and httpx reads it only after the body.
func TestAClientMayFinishItsBodyAfterTheResponse(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := dialHTTP2(t, http2Servers["ours"](t, Timeouts{}, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusRequestEntityTooLarge) }))
	next := func() http2.Frame {
		f, err := c.framer.ReadFrame()
		c.must(err)
		return f
	}
	awaitResponse := func(id uint32) {
		c.request(id, "POST", false)
		for {
			if f, ok := next().(*http2.HeadersFrame); ok && f.StreamID == id && f.StreamEnded() {
				return
			}
		}
	}
	awaitResponse(1)
	window, left := 64<<10, 1<<20 // of the stream, at least; the connection has 1 MiB
	for left > 0 {
		for n := min(window, left, 16<<10); n > 0; n = min(window, left, 16<<10) {
			left -= n
			window -= n
			c.must(c.framer.WriteData(1, left == 0, make([]byte, n)))
		}
		if left == 0 {
			break
		}
		switch f := next().(type) {
		case *http2.WindowUpdateFrame:
			if f.StreamID == 1 {
				window += int(f.Increment)
			}
		case *http2.RSTStreamFrame:
			t.Fatalf("%v with %d bytes to go", f, left)
		}
	}
	awaitResponse(3) // whose client neither sends nor stops
	for {
		if f, ok := next().(*http2.RSTStreamFrame); ok {
			if f.StreamID != 3 || f.ErrCode != http2.ErrCodeNo {
				t.Errorf("%v", f)
			}
			return
		}
	}
}

// A malformed request has a response that says what is wrong, before the reset that RFC 9113 §8.1.1 asks for.
func TestAMalformedRequestOfHTTP2GetsAResponse(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := dialHTTP2(t, http2Servers["ours"](t, Timeouts{}, func(http.ResponseWriter, *http.Request) { t.Error("the handler was called") }))
	c.must(c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 16}))
	c.must(c.send(1, true, [][2]string{{":method", "GET"}, {":scheme", "https"}, {":authority", "a"}, {":path", "/"}, {"connection", "close"}}))
	c.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	var got []string
	for {
		f, err := c.framer.ReadFrame()
		c.must(err)
		switch f := f.(type) {
		case *http2.MetaHeadersFrame:
			got = append(got, f.PseudoValue("status"))
		case *http2.DataFrame:
			got = append(got, string(f.Data()))
		case *http2.RSTStreamFrame:
			got = append(got, f.ErrCode.String())
			if want := []string{"400", "Bad Request: a field belongs to HTTP/1.1 connections\n", "PROTOCOL_ERROR"}; !slices.Equal(got, want) {
				t.Errorf("%q, want %q", got, want)
			}
			return
		}
	}
}

// The body of a request that never reaches the handler does not count against the connection's window for ever.
func TestRefusedBodiesOfHTTP2GiveTheirWindowBack(t *testing.T) {
	t.Parallel()
	cert, _ := certificate(t)
	arrived := make(chan struct{})
	c := dialHTTP2(t, start(t, &Server{
		Handler:   http.NotFoundHandler(),
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{cert}},
		BadRequest: func(w http.ResponseWriter, _, _ string, status int, _ string) {
			<-arrived
			w.WriteHeader(status)
		},
	}).addr)
	const body = 3 << 14 // less than the window of a stream
	window := 1<<16 - 1
	until := func(done func(f http2.Frame) bool) {
		for {
			f, err := c.framer.ReadFrame()
			c.must(err)
			if w, ok := f.(*http2.WindowUpdateFrame); ok && w.StreamID == 0 {
				window += int(w.Increment)
			}
			if done(f) {
				return
			}
		}
	}
	for id := uint32(1); id < 600; id += 2 { // in total, more than the connection's window
		if window < body {
			until(func(http2.Frame) bool { return window >= body })
		}
		c.must(c.send(id, false, [][2]string{{":method", "POST"}, {":scheme", "https"}, {":authority", "a"}, {":path", "/%zz"}}))
		for n := 0; n < body; n += 1 << 14 {
			c.must(c.framer.WriteData(id, n+1<<14 == body, make([]byte, 1<<14)))
		}
		window -= body
		c.must(c.framer.WritePing(false, [8]byte{}))
		until(func(f http2.Frame) bool { _, ok := f.(*http2.PingFrame); return ok })
		arrived <- struct{}{}
	}
}

// However many uploads nobody reads, the client has room for another one on the same connection.
func TestUnreadUploadsStopNoOther(t *testing.T) {
	t.Parallel()
	const stuck = 127
	full := make(chan struct{}, stuck)
	s := start(t, &Server{H2C: true, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stuck" {
			<-r.Context().Done()
			return
		}
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, n)
	})})
	h2c := new(http.Protocols)
	h2c.SetUnencryptedHTTP2(true)
	c, err := (&http.Transport{Protocols: h2c}).NewClientConn(t.Context(), "http", s.addr)
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	defer all.Wait()
	defer c.Close()
	post := func(path string, body io.Reader) (string, error) {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://a"+path, body)
		resp, err := c.RoundTrip(r)
		if err != nil {
			return "", err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		return string(text), err
	}
	large := make([]byte, 3<<20)
	want := func(when string) {
		if got, err := post("/", bytes.NewReader(large)); got != fmt.Sprint(len(large)) {
			t.Fatalf("%s: the handler read %s bytes, %v", when, got, err)
		}
	}
	want("alone") // the client now knows the server's settings
	for range stuck {
		all.Go(func() { // the end of the connection ends it
			_, _ = post("/stuck", io.MultiReader(bytes.NewReader(large[:64<<10]), signalling(full), bytes.NewReader(large)))
		})
	}
	for range stuck {
		<-full
	}
	want("beside unread uploads")
}

// signalling is an empty reader that says when it is read.
type signalling chan<- struct{}

func (s signalling) Read([]byte) (int, error) {
	s <- struct{}{}
	return 0, io.EOF
}

// The second time, the streams find goroutines that wait for work.
func TestStreamsThatArriveTogetherRunTogether(t *testing.T) {
	t.Parallel()
	const streams = 100
	began, release := make(chan struct{}, streams), make(chan struct{}, streams)
	defer close(release)
	c := dialHTTP2(t, http2Servers["ours"](t, Timeouts{}, func(http.ResponseWriter, *http.Request) {
		began <- struct{}{}
		<-release
	}))
	together := bufio.NewWriterSize(c.conn, 16<<10)
	c.framer = http2.NewFramer(together, c.conn)
	for round := range uint32(2) {
		for i := range uint32(streams) {
			c.request(2*(round*streams+i)+1, "GET", true)
		}
		c.must(together.Flush())
		testkit.Await(t, "all handlers have begun", func() bool { return len(began) == streams })
		for range streams {
			release <- <-began
		}
		for responses := 0; responses < streams; {
			f, err := c.framer.ReadFrame()
			c.must(err)
			if _, ok := f.(*http2.HeadersFrame); ok {
				responses++
			}
		}
	}
}

// A client that cancels its requests at once never has more handlers running than one that waits.
func TestRapidResetsRunNoMoreHandlers(t *testing.T) {
	t.Parallel()
	var running, most atomic.Int32
	address := http2Servers["ours"](t, Timeouts{}, func(_ http.ResponseWriter, r *http.Request) {
		now := running.Add(1)
		for {
			old := most.Load()
			if now <= old || most.CompareAndSwap(old, now) {
				break
			}
		}
		<-r.Context().Done()
		time.Sleep(time.Millisecond) // a handler needs a moment to end
		running.Add(-1)
	})
	c := dialHTTP2(t, address)
	go func() {
		for {
			if _, err := c.framer.ReadFrame(); err != nil {
				return
			}
		}
	}()
	for id := uint32(1); id < 20_000; id += 2 {
		if c.tryRequest(id, "GET", true) != nil || c.framer.WriteRSTStream(id, http2.ErrCodeCancel) != nil {
			break // the server has had enough
		}
	}
	if n := most.Load(); n > 128 {
		t.Errorf("%d handlers at once", n)
	}
}

// A client that makes its dynamic table smaller gets a block that begins with the new size (RFC 7541 §4.2).
func TestASmallerTableIsAcknowledged(t *testing.T) {
	t.Parallel()
	c := dialHTTP2(t, http2Servers["ours"](t, Timeouts{}, write("x")))
	c.must(c.framer.WriteSettings(http2.Setting{ID: http2.SettingHeaderTableSize, Val: 0}))
	c.request(1, "GET", true)
	decoder := hpack.NewDecoder(0, nil)
	for {
		f, err := c.framer.ReadFrame()
		c.must(err)
		if h, ok := f.(*http2.HeadersFrame); ok {
			if block := h.HeaderBlockFragment(); block[0]&0xe0 != 0x20 {
				t.Errorf("begins with %#x", block[0])
			} else if _, err := decoder.DecodeFull(block); err != nil {
				t.Error(err)
			}
			return
		}
	}
}

// What a client has sent before it knows of the shutdown is served.
func TestShutdownOfHTTP2LosesNothing(t *testing.T) {
	long.Test(t)
	t.Parallel()
	cert, pool := certificate(t)
	began, release := make(chan struct{}, 1), make(chan struct{})
	r := runOurs(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			began <- struct{}{}
			<-release
		}
		write("done")(w, r)
	}), options{tls: &tls.Config{Certificates: []tls.Certificate{cert}}})
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	slow := make(chan error, 1)
	go func() {
		resp, err := (&http.Client{Transport: transport}).Get("https://" + r.addr + "/slow")
		if err == nil {
			var b []byte
			if b, err = io.ReadAll(resp.Body); string(b) != "done" {
				err = fmt.Errorf("got %q, %w", b, err)
			}
		}
		slow <- err
	}()
	<-began
	late := dialHTTP2(t, r.addr)
	down := make(chan error, 1)
	go func() { down <- r.server.Shutdown(context.Background()) }()
	for body := ""; body != "done"; { // until the client is told to leave, and then one request more
		f, err := late.framer.ReadFrame()
		late.must(err)
		switch f := f.(type) {
		case *http2.GoAwayFrame:
			if f.LastStreamID != 1<<31-1 {
				t.Fatalf("the first GOAWAY names stream %d", f.LastStreamID)
			}
			late.request(1, "GET", true)
			late.must(late.framer.WriteWindowUpdate(1, 100))
		case *http2.DataFrame:
			body += string(f.Data())
		}
	}
	close(release)
	if err := <-slow; err != nil {
		t.Error(err)
	}
	if err := <-down; err != nil {
		t.Error(err)
	}
}
