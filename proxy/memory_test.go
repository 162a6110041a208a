package proxy

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/memory"
	"sluice/internal/task"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/proxy/caller"
	"sluice/proxy/wire/coding"
)

// occupyMemory lets another caller hold n bytes of the budget, until release is called.
func (f *fixture) occupyMemory(n int64) (release func()) {
	r := f.memory.Account(1, memory.Tenant).Reservation()
	r.Set(n)
	return r.Release
}

// awaitMemory waits until so many bytes of the budget are in use.
func (f *fixture) awaitMemory(want int64) {
	f.t.Helper()
	testkit.Await(f.t, "the memory is released", func() bool { return f.memory.Stats().UsedBytes == want })
}

// bodyReaders has a route for each feature that cannot do without the body.
const bodyReaders = `
node: {request_memory: 8MiB}
waf: {mode: detect, engine: {time: 1m}}
routes:
  - {path: /plain, service: app, auth: none}
  - {path: /block, service: app, auth: none, waf: {mode: block}}
  - {path: /validate, service: app, auth: none, accept: {depth: 4}}
  - {path: /transform, service: app, auth: none, request: {body: {remove: [a], over: pass}}}
  - {path: /meter, service: app, auth: none, limit: {budget: 1000000000, cost: {from: usage}}}
`

var requiringPaths = []string{"/block", "/validate", "/transform", "/meter"}

func jsonOfSize(n int) string { return `{"note":"` + strings.Repeat("good day ", n/9) + `"}` }

func discardBody(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }

func TestWorkThatNeedsTheBodyIsRejectedWithoutMemory(t *testing.T) {
	long.Test(t) // each rejection waits for a second
	const json = "Content-Type: application/json"
	large := jsonOfSize(200 << 10)
	compressed := coding.CompressGzip([]byte(large))
	for _, path := range requiringPaths {
		t.Run(path[1:], func(t *testing.T) {
			t.Parallel()
			g := newFixture(t, http.HandlerFunc(discardBody), bodyReaders)
			release := g.occupyMemory(7 << 20)
			for name, a := range map[string]answer{
				"large":      g.do("POST", path, strings.NewReader(large), json),
				"compressed": g.do("POST", path, bytes.NewReader(compressed), json, "Content-Encoding: gzip"),
			} {
				if a.StatusCode != http.StatusServiceUnavailable || a.Header.Get("Retry-After") != "1" {
					t.Errorf("a %s body: %d %v, want 503 with Retry-After", name, a.StatusCode, a.Header)
				}
			}
			if a := g.do("POST", path, strings.NewReader(jsonOfSize(1000)), json); a.StatusCode != http.StatusOK {
				t.Errorf("a small body: %d %s", a.StatusCode, a.body)
			}
			before := g.memory.Stats().Denied
			if a := g.do("PUT", "/plain", strings.NewReader(large), json); a.StatusCode != http.StatusOK {
				t.Errorf("a body that needs only optional copies: %d %s", a.StatusCode, a.body)
			}
			if denied := g.memory.Stats().Denied; denied["retry"] != 1 || denied["detect"] != before["detect"]+1 {
				t.Errorf("skipped copies are counted as %v", denied)
			}
			release()
			if a := g.do("POST", path, strings.NewReader(large), json); a.StatusCode != http.StatusOK {
				t.Errorf("with memory: %d %s", a.StatusCode, a.body)
			}
			g.awaitMemory(0)
		})
	}
}

func TestOverloadPassForwardsABodyWithoutMemoryAndInspectsItsHead(t *testing.T) {
	long.Test(t) // each request waits for a second
	t.Parallel()
	g := newFixture(t, http.HandlerFunc(echo), strings.Replace(bodyReaders, "time: 1m", "time: 1m, overload: pass", 1))
	g.occupyMemory(7 << 20)
	large := jsonOfSize(100 << 10)
	if a := g.do("POST", "/block", strings.NewReader(large), "Content-Type: application/json"); a.body != large {
		t.Errorf("%d with %d bytes, want the echo", a.StatusCode, len(a.body))
	}
	if g.FirewallTrouble() == nil {
		t.Error("the operator is not told")
	}
	const attack = "/block?q=1%27%20UNION%20SELECT%20password%20FROM%20users--"
	if a := g.do("POST", attack, strings.NewReader(large), "Content-Type: application/json"); a.StatusCode != 403 {
		t.Errorf("an attack in the query: %d", a.StatusCode)
	}
}

// stall sends the beginning of a body with a declared length, and no more. The channel is closed when it has a response.
func (f *fixture) stall(client *http.Client, media, begin string, length int64) <-chan struct{} {
	rest, open := io.Pipe()
	f.t.Cleanup(func() { open.Close() })
	r, _ := http.NewRequest("POST", f.server.URL+"/block", io.MultiReader(strings.NewReader(begin), rest))
	r.Header.Set("Content-Type", media)
	r.ContentLength = length
	responded := make(chan struct{})
	go func() {
		defer close(responded)
		if resp, err := client.Do(r); err == nil {
			open.Close() // or closing the response waits for the request's body
			resp.Body.Close()
		}
	}()
	return responded
}

func TestAnAnnouncedLengthReservesNothing(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(discardBody), bodyReaders)
	for _, client := range g.servers() {
		for range 10 {
			g.stall(client, "application/json", `{"note":"`, 1_000_000)
		}
	}
	g.awaitMemory(int64(len(g.servers())) * 10 * 4 << 10)
}

func TestAStalledUploadMakesRoomForATenant(t *testing.T) {
	long.Test(t)
	begin := jsonOfSize(1_000_000)[:900_000]
	for _, c := range []struct {
		media, begin string
		held         int64 // bytes, when it has arrived
		want         float64
	}{
		{"application/json", begin, 1_000_000, http.StatusServiceUnavailable},
		// The service has the head of a call, so its client is not told to try again.
		{"application/connect+json", "\x00\x00\x0f\x00\x00" + begin, 2 * (5 + 900_000), http.StatusRequestTimeout},
	} {
		g := newFixture(t, http.HandlerFunc(discardBody), bodyReaders+"  - {path: /own, service: app, waf: {mode: block}}\n")
		watch := task.Start(g.memory.Watch)
		defer watch.Stop(context.Background())
		acme := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
		for _, client := range g.servers() {
			others := g.memory.Account(1, memory.Tenant).Reservation()
			others.Set(4 << 20) // so the upload gets no optional buffers
			responded := g.stall(client, c.media, c.begin, 1_000_000)
			testkit.Await(t, "the upload has arrived", func() bool { return g.memory.Stats().UsedBytes >= others.Bytes()+c.held })
			others.Set(7 << 20)
			testkit.Await(t, "the tenant is served", func() bool { // a slow machine may need more than one wait
				return g.do("POST", "/own", strings.NewReader(jsonOfSize(300_000)), acme, "Content-Type: application/json").StatusCode == 200
			})
			<-responded
			others.Release()
			g.awaitMemory(0)
		}
		var statuses []any // as in the log, because Connect sends every error with 200
		for _, line := range g.lines() {
			if line["path"] == "/block" {
				statuses = append(statuses, line["status"])
			}
		}
		if !slices.Equal(statuses, []any{c.want, c.want}) {
			t.Errorf("%s: the stalled uploads get %v, want %v", c.media, statuses, c.want)
		}
	}
}

func TestNoClientIsToldToRetryWhatTheServiceHasDone(t *testing.T) {
	long.Test(t) // a response waits for some seconds
	var orders atomic.Int64
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		orders.Add(1)
		w.Header().Set("Content-Type", "application/json")
		content := []byte(`{"secret":1,` + jsonOfSize(200_000)[1:])
		if r.URL.RawQuery == "gzip" {
			w.Header().Set("Content-Encoding", "gzip")
			content = coding.CompressGzip(content)
		}
		w.Header().Set("Content-Length", strconv.Itoa(len(content)))
		_, _ = w.Write(content)
	}), bodyReaders+"  - {path: /orders, service: app, response: {body: {remove: [secret]}}}\n")
	acme := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	own := g.memory.Account((&caller.Caller{Tenant: "acme"}).Hash(), memory.Tenant).Reservation()
	for _, c := range []struct {
		what        string
		others, own int64 // MiB of a budget of 8
		status      int
		orders      int64
		retryAfter  string
	}{
		{"a full budget", 8, 0, http.StatusOK, 1, "none"},
		{"an overdrawn budget", 10, 0, http.StatusBadGateway, 1, "none"},
		{"a caller that holds most", 0, 6, http.StatusServiceUnavailable, 0, "1"},
	} {
		release := g.occupyMemory(c.others << 20)
		own.Set(c.own << 20)
		for _, query := range []string{"", "gzip"} {
			orders.Store(0)
			a := g.do("POST", "/orders?"+query, nil, acme)
			retryAfter := cmp.Or(a.Header.Get("Retry-After"), "none")
			if a.StatusCode != c.status || orders.Load() != c.orders || retryAfter != c.retryAfter || strings.Contains(a.body, "secret") {
				t.Errorf("%+v %s: %d with Retry-After %s, after %d orders", c, query, a.StatusCode, retryAfter, orders.Load())
			}
			g.awaitMemory((c.others + c.own) << 20)
		}
		release()
	}
}

func TestOneAddressDoesNotShutOutTheVisitorsOfARouteThatHoldsResponses(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"secret":1}`)
	}), bodyReaders+"  - {path: /page, service: app, auth: none, response: {body: {remove: [secret]}}}\n",
		"trusted_proxies: [127.0.0.1/32]")
	busy := &caller.Caller{Address: netip.MustParseAddr("192.0.2.1")}
	held := g.memory.Account(busy.Hash(), memory.Anonymous).Reservation()
	held.Set(7 << 20)
	for address, want := range map[string]int{"192.0.2.1": http.StatusServiceUnavailable, "192.0.2.2": http.StatusOK} {
		if a := g.get("/page", "X-Forwarded-For: "+address); a.StatusCode != want {
			t.Errorf("%s gets %d, want %d", address, a.StatusCode, want)
		}
	}
}

// A model may think for minutes before the head of its response, and stream for minutes after it.
func TestABodyIsReleasedWhenItsLastReaderIsDone(t *testing.T) {
	arrived, proceed := make(chan struct{}), make(chan struct{})
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		discardBody(w, r)
		arrived <- struct{}{}
		<-proceed
		w.Header().Set("Content-Type", "text/event-stream")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}), bodyReaders)
	large := jsonOfSize(100 << 10)
	for _, path := range append(requiringPaths, "/plain") {
		for _, method := range []string{"POST", "PUT"} {
			r, _ := http.NewRequestWithContext(t.Context(), method, g.server.URL+path, strings.NewReader(large))
			r.Header.Set("Content-Type", "application/json")
			responses := make(chan *http.Response)
			go func() {
				resp, err := http.DefaultClient.Do(r)
				if err != nil {
					t.Error(err)
				}
				responses <- resp
			}()
			<-arrived
			if method == "POST" {
				g.awaitMemory(0)
			} else if used := g.memory.Stats().UsedBytes; used < int64(len(large)) {
				t.Errorf("PUT %s: the copy for a retry counts with %d bytes", path, used)
			}
			proceed <- struct{}{}
			resp := <-responses
			g.awaitMemory(0)
			resp.Body.Close()
		}
	}
}

// crowded returns the load of a node with many clients, whose live memory has a percentage of the limit.
func crowded(percent int64) memory.Load {
	return memory.Load{LimitBytes: 400 << 20, RestBytes: percent * 4 << 20, Goroutines: 5000, Confirmed: true}
}

func TestLoadIsShedForTheCallerWhoPilesUpWork(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stream" {
			w.Header().Set("Content-Type", "text/event-stream")
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	}), "routes: [{path: /*, service: app, auth: none, cost: 0}]\n", "trusted_proxies: [127.0.0.1/32]")
	openStream := func() *http.Response {
		r, _ := http.NewRequestWithContext(t.Context(), "GET", g.server.URL+"/stream", nil)
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { resp.Body.Close() })
		return resp
	}
	g.memory.Observe(crowded(90))
	resp := openStream()
	for opened := 1; resp.StatusCode == http.StatusOK && opened < 100; opened++ {
		resp = openStream()
	}
	if resp.StatusCode != http.StatusServiceUnavailable || resp.Header.Get("Retry-After") != "1" {
		t.Fatalf("the 100th stream: %d %v", resp.StatusCode, resp.Header)
	}
	for range 100 {
		if a := g.get("/x", "X-Forwarded-For: 192.0.2.7"); a.StatusCode != http.StatusOK {
			t.Fatalf("a quiet caller: %d %s", a.StatusCode, a.body)
		}
	}
	for what, fields := range map[string][]string{
		"a tunnel": {"Connection: Upgrade", "Upgrade: websocket"}, "a stream": {"Accept: text/event-stream"},
	} {
		if a := g.get("/x", append(fields, "X-Forwarded-For: 192.0.2.7")...); a.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("%s of the quiet caller: %d", what, a.StatusCode)
		}
	}
	if a := g.get("/healthz"); a.StatusCode != http.StatusOK {
		t.Errorf("the health check: %d", a.StatusCode)
	}
	g.memory.Observe(crowded(50))
	if resp := openStream(); resp.StatusCode != http.StatusOK {
		t.Errorf("afterwards: %d", resp.StatusCode)
	}
}
