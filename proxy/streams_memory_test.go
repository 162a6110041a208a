package proxy

import (
	"io"
	"net"
	"net/http"
	"runtime"
	"testing"
	"weak"

	"sluice/internal/testkit"
	"sluice/proxy/wire/httpserver"
)

// silentStreams sends one event or switches protocols, and then waits for the client.
func silentStreams(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") == "" {
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, "data: {}\n\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		return
	}
	c, _, _ := http.NewResponseController(w).Hijack()
	defer c.Close()
	io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n")
	io.Copy(io.Discard, c)
}

func (f *fixture) beginStream(method string, h http.Header) *http.Response {
	f.t.Helper()
	r, _ := http.NewRequestWithContext(f.t.Context(), method, f.server.URL+"/x", nil)
	r.Header = h
	resp, err := http.DefaultClient.Do(r)
	if err != nil || resp.StatusCode > http.StatusOK {
		f.t.Fatalf("%v, %v", resp, err)
	}
	f.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

const meteredStreams = "routes: [{path: /*, service: app, auth: none, limit: {budget: 1000000, cost: {from: usage}}}]\n"

func TestAnOpenStreamKeepsNoSnapshotAlive(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(silentStreams), meteredStreams)
	g.beginStream("POST", http.Header{})
	g.beginStream("GET", http.Header{"Upgrade": {"websocket"}, "Connection": {"Upgrade"}})
	old, oldRouter := weak.Make(g.current.Load()), weak.Make(g.current.Load().router)
	g.apply(g.text + "compress: on\n")
	testkit.Await(t, "the old snapshot is collected", func() bool {
		runtime.GC()
		return old.Value() == nil && oldRouter.Value() == nil
	})
}

func TestAStopAbortsEventsOnlyInResponseToAPost(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(silentStreams), meteredStreams)
	get, post := g.beginStream("GET", http.Header{}), g.beginStream("POST", http.Header{})
	g.Streams().EndAll()
	if _, err := io.ReadAll(get.Body); err != nil {
		t.Errorf("the response to a GET ends with %v", err)
	}
	if _, err := io.ReadAll(post.Body); err == nil {
		t.Error("the response to a POST ends as if it were complete")
	}
}

func TestATunnelKeepsNothingOfTheServersRequest(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(silentStreams), meteredStreams)
	requests := make(chan weak.Pointer[http.Request], 1)
	g.server.URL = startServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests <- weak.Make(r)
		g.listenerHandler(":0").ServeHTTP(w, r)
	}))
	tunnel := g.beginStream("GET", http.Header{"Upgrade": {"websocket"}, "Connection": {"Upgrade"}})
	request := <-requests
	testkit.Await(t, "the server's request is collected", func() bool {
		runtime.GC()
		return request.Value() == nil
	})
	if _, err := tunnel.Body.(io.Writer).Write([]byte{0x81, 0x80, 0, 0, 0, 0}); err != nil {
		t.Errorf("the tunnel has ended: %v", err)
	}
	if open := g.Streams().Count()["websocket"]; open != 1 {
		t.Errorf("%d WebSockets are open", open)
	}
}

// startServer serves with the gateway's own server until the test ends, and returns its URL.
func startServer(t *testing.T, handler http.Handler) string {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httpserver.Server{Handler: handler}
	served := make(chan error, 1)
	go func() { served <- server.Serve(socket) }()
	t.Cleanup(func() {
		server.Close()
		<-served
	})
	return "http://" + socket.Addr().String()
}
