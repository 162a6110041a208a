package differ

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"sluice/internal/testkit"
)

// phase is a part of a history whose requests are compared together.
type phase struct {
	name string

	shares   bool   // the replicas' shares of the good responses are compared
	byWeight bool   // with those of the peer that follows the weights best
	flawless bool   // no request may fail, although both peers lack the means for that
	slack    int    // failures that depend on when a check or a trial happens to come
	known    string // the row of the manual's table by which more requests may fail
}

// tally is what became of the requests of a phase on one way.
type tally struct {
	phase

	mu     sync.Mutex // guards the following
	served []int      // by replica
	failed int
	reason error // of the last failure
}

func (w *way) begin(p phase) *tally {
	t := &tally{phase: p, served: make([]int, len(w.addresses))}
	w.tallies = append(w.tallies, t)
	return t
}

// count records the body of a response, which is the index of a replica.
func (t *tally) count(body string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	index, wrong := strconv.Atoi(body)
	if err == nil && wrong != nil {
		err = fmt.Errorf("the body %q", body)
	}
	if err != nil {
		t.failed++
		t.reason = err
		return
	}
	t.served[index]++
}

// query is a request of a client.
type query struct {
	method, path string
	header       http.Header
	body         []byte
}

var plainGet = query{method: http.MethodGet, path: "/"}

func working(d time.Duration) query {
	return query{method: http.MethodGet, path: "/", header: http.Header{workField: {d.String()}}}
}

func upload(method string, size int) query {
	body := make([]byte, size)
	for i := range body {
		body[i] = byte(i % 251)
	}
	return query{method: method, path: "/", body: body, header: http.Header{sumField: {checksum(body)}}}
}

var (
	longPoll    = query{method: http.MethodGet, path: "/poll"}
	eventStream = query{method: http.MethodGet, path: "/events"}
	webSocket   = query{method: http.MethodGet, path: "/socket", header: http.Header{
		"Connection": {"Upgrade"}, "Upgrade": {"websocket"},
		"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"dGhlIHNhbXBsZSBub25jZQ=="},
	}}
)

// send sends q to the proxy at address, and returns the body of a good response.
func (w *way) send(ctx context.Context, address string, q query) (string, error) {
	if w.setup.GRPC {
		return w.call(address, "Name", "")
	}
	req, err := http.NewRequestWithContext(ctx, q.method, "http://"+address+q.path, bytes.NewReader(q.body))
	if err != nil {
		return "", err
	}
	if q.header != nil {
		req.Header = q.header
	}
	resp, err := w.transport.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 {
		return "", fmt.Errorf("status %d", resp.StatusCode)
	}
	return strings.TrimPrefix(string(body), textFrame), err
}

// enough is a number of requests that shows shares. It is a multiple of most sums of weights.
const enough = 120

// oneByOne sends enough requests, each after the response to the one before. It takes the queries in turn.
func (w *way) oneByOne(p phase, queries ...query) {
	t := w.begin(p)
	for i := range enough {
		t.count(w.send(w.t.Context(), w.address, queries[i%len(queries)]))
	}
}

// rate is how many requests a second paced sends.
const rate = 25

// paced sends requests for some time, whether responses come or not.
func (w *way) paced(p phase, lasts time.Duration, q query) {
	t := w.begin(p)
	ticker := time.NewTicker(time.Second / rate)
	defer ticker.Stop()
	var all sync.WaitGroup
	for range rate * lasts / time.Second {
		<-ticker.C
		all.Go(func() { t.count(w.send(w.t.Context(), w.address, q)) })
	}
	all.Wait()
}

// crowded has many clients send one request after another for some time.
func (w *way) crowded(p phase, lasts time.Duration, q query) {
	const clients = 32
	t := w.begin(p)
	end := time.Now().Add(lasts)
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for time.Now().Before(end) {
				t.count(w.send(w.t.Context(), w.address, q))
			}
		})
	}
	all.Wait()
}

// held are requests that wait at their replicas.
type held struct {
	way     *way
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// hold sends n requests, each when the one before waits at a replica or has failed. It takes the queries in turn.
func (w *way) hold(t *tally, n int, queries ...query) *held {
	ctx, cancel := context.WithCancel(w.t.Context())
	h := &held{way: w, cancel: cancel}
	address := w.address
	for i := range n {
		before := w.replicas.waiting.Load()
		over, end := context.WithCancel(ctx)
		h.running.Go(func() {
			defer end()
			body, err := w.send(ctx, address, queries[i%len(queries)])
			if ctx.Err() == nil {
				t.count(body, err)
			}
		})
		testkit.Await(w.t, "the request has arrived", func() bool {
			return w.replicas.waiting.Load() > before || over.Err() != nil
		})
	}
	return h
}

// finish lets the replicas respond.
func (h *held) finish() {
	close(h.way.replicas.released)
	h.running.Wait()
	h.cancel()
}

// leave disconnects the clients, and waits until the replicas have noticed.
func (h *held) leave() {
	h.cancel()
	h.running.Wait()
	testkit.Await(h.way.t, "the replicas are idle", func() bool { return h.way.replicas.waiting.Load() == 0 })
}
