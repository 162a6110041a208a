//go:build integration

package crowd

import (
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/wait"
)

var (
	clients  = flag.Int("clients", 400, "clients of a crowd")
	streams  = flag.Int("streams", 300, "metered streams after long prompts")
	limitMiB = flag.Int("limit", 128, "memory limit of the gateway, in MiB")
	rounds   = flag.Int("rounds", 1, "crowds, one after the other")
	seed     = flag.Uint64("seed", 1, "seed of their mixes")
)

const (
	samplePeriod = 20 * time.Millisecond
	fileParts    = 2000 // 30 MB
	// A client arrives when an earlier one has its response, or has waited for so long.
	arrivingAtOnce = 256
	patience       = time.Second
)

func document(size int) string {
	return `{"model":"large","prompt":"` + strings.Repeat("The committee met. ", size/19) + `"}`
}

var upload, prompt, small = document(900_000), document(500_000), document(500)

// stalled is the rest of a body that never comes.
type stalled struct{ ctx context.Context }

func (s stalled) Read([]byte) (int, error) {
	<-s.ctx.Done()
	return 0, s.ctx.Err()
}

func newRequest(ctx context.Context, method, url, from string, body io.Reader) *http.Request {
	r, _ := http.NewRequestWithContext(ctx, method, url, body)
	r.Header.Set("X-Forwarded-For", from)
	r.Header.Set("Accept", "*/*")
	r.Header.Set("Accept-Encoding", "gzip")
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	return r
}

// behaviours make the requests of clients that stay until ctx ends. route is a URL.
var behaviours = map[string]func(ctx context.Context, route, from string) *http.Request{
	"upload to a slow service": func(ctx context.Context, route, from string) *http.Request {
		return newRequest(ctx, "PUT", route+"/store", from, strings.NewReader(upload))
	},
	"unfinished upload": func(ctx context.Context, route, from string) *http.Request {
		body := io.MultiReader(strings.NewReader(upload[:len(upload)*9/10]), stalled{ctx})
		r := newRequest(ctx, "POST", route+"/store", from, body)
		r.ContentLength = int64(len(upload))
		return r
	},
	"unfinished upload without a length": func(ctx context.Context, route, from string) *http.Request {
		return newRequest(ctx, "PUT", route+"/store", from, io.MultiReader(strings.NewReader(prompt), stalled{ctx}))
	},
	"slow reader": func(ctx context.Context, route, from string) *http.Request {
		return newRequest(ctx, "GET", route+"/file", from, nil)
	},
	"stream after a prompt": func(ctx context.Context, route, from string) *http.Request {
		return newRequest(ctx, "POST", route+"/stream", from, strings.NewReader(prompt))
	},
	"tunnel": func(ctx context.Context, route, from string) *http.Request {
		r := newRequest(ctx, "GET", route+"/socket", from, nil)
		r.Header.Set("Connection", "Upgrade")
		r.Header.Set("Upgrade", "websocket")
		return r
	},
}

// crowd is clients that stay until it leaves.
type crowd struct {
	ctx          context.Context
	cancel       context.CancelFunc
	http1, http2 *http.Transport
	staying      sync.WaitGroup
	arriving     chan struct{}

	mu       sync.Mutex
	statuses map[int]int // guarded by mu; 0: an error
}

func newCrowd(t *testing.T, atOnce int) *crowd {
	c := &crowd{http1: newTransport(false), http2: newTransport(true), statuses: map[int]int{}}
	c.ctx, c.cancel = context.WithCancel(t.Context())
	c.arriving = make(chan struct{}, atOnce)
	t.Cleanup(c.leave)
	return c
}

// join lets a client send its request. It never reads the body of the response.
func (c *crowd) join(r *http.Request, over *http.Transport, patience time.Duration) {
	c.arriving <- struct{}{}
	arrived := sync.OnceFunc(func() { <-c.arriving })
	time.AfterFunc(patience, arrived)
	c.staying.Go(func() {
		status := 0
		resp, err := over.RoundTrip(r)
		if err == nil {
			defer resp.Body.Close()
			status = resp.StatusCode
		}
		c.mu.Lock()
		c.statuses[status]++
		c.mu.Unlock()
		arrived()
		if err == nil && status <= http.StatusOK {
			<-c.ctx.Done()
		}
	})
}

// settle waits until all clients have arrived, and returns the statuses that they have got so far.
func (c *crowd) settle() map[int]int {
	for range cap(c.arriving) {
		c.arriving <- struct{}{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.statuses)
}

func (c *crowd) leave() {
	c.cancel()
	c.staying.Wait()
	c.http1.CloseIdleConnections()
	c.http2.CloseIdleConnections()
}

// beQuiet sends the small requests of a quiet tenant to every route, until stop is called. That returns their number.
func beQuiet(t *testing.T, n *node) (stop func() int) {
	ctx, cancel := context.WithCancel(t.Context())
	transport, count := newTransport(false), make(chan int, 1)
	send := func(url string) {
		resp, err := transport.RoundTrip(newRequest(t.Context(), "POST", url, "198.51.100.1", strings.NewReader(small)))
		if err != nil {
			t.Errorf("the quiet tenant at %s: %v", url, err)
			return
		}
		defer resp.Body.Close()
		if text, err := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK || err != nil {
			t.Errorf("the quiet tenant at %s: %d %s, %v", url, resp.StatusCode, text, err)
		}
	}
	go func() {
		defer transport.CloseIdleConnections()
		sent := 0
		for range wait.Poll(ctx, 10*samplePeriod) {
			for feature := range features {
				send(fmt.Sprintf("%s/h%d/%s/small", n.URL, 1+sent%2, feature))
				sent++
			}
		}
		count <- sent
	}()
	return func() int {
		cancel()
		return <-count
	}
}

// pick returns a function that chooses among the keys of m, with weights that differ from crowd to crowd.
func pick[V any](random *rand.Rand, m map[string]V) func() string {
	var weighted []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		weighted = append(weighted, slices.Repeat([]string{key}, 1<<random.IntN(5))...)
	}
	return func() string { return weighted[random.IntN(len(weighted))] }
}

func TestANodeHoldsACrowd(t *testing.T) {
	n := startNode(t, *limitMiB)
	before := n.ownBytes()
	for round := range uint64(*rounds) {
		random := rand.New(rand.NewPCG(*seed, round))
		behaviour, feature := pick(random, behaviours), pick(random, features)
		tenants := 1 + random.IntN(8)
		c, stopQuiet := newCrowd(t, arrivingAtOnce), beQuiet(t, n)
		for range *clients {
			route := fmt.Sprintf("%s/h%d/%s", n.URL, 1+random.IntN(2), feature())
			r := behaviours[behaviour()](c.ctx, route, fmt.Sprint("192.0.2.", 1+random.IntN(tenants)))
			if r.Header["Upgrade"] == nil && random.IntN(2) == 0 {
				c.join(r, c.http2, patience)
			} else {
				c.join(r, c.http1, patience)
			}
		}
		statuses, quiet := c.settle(), stopQuiet()
		shed := n.metric("sluice_memory_shed_requests_total")
		for status := range statuses {
			// A client that is rejected while it sends may get an error.
			if !slices.Contains([]int{0, 101, 200, 503}, status) {
				t.Errorf("clients got %d: %v", status, statuses)
			}
		}
		if statuses[http.StatusOK] == 0 || n.metric("sluice_request_memory_bytes") == 0 {
			t.Errorf("the gateway holds nothing of the crowd: %v", statuses)
		}
		c.leave()
		after := n.awaitReturn(before)
		t.Logf("seed %d, round %d: %d clients of %d tenants got %v, %.0f were shed so far, %d quiet requests; "+
			"MiB: %d before, %d at most, %d after", *seed, round, *clients, tenants, statuses, shed, quiet,
			before/mebibyte, n.peakBytes.Load()/mebibyte, after/mebibyte)
	}
	n.checkPeak()
}

func TestMeteredStreamsAfterLongPromptsFit(t *testing.T) {
	n := startNode(t, *limitMiB)
	before := n.ownBytes()
	c := newCrowd(t, 8)
	for i := range *streams {
		over := []*http.Transport{c.http1, c.http2}[i%2]
		c.join(behaviours["stream after a prompt"](c.ctx, n.URL+"/h1/meter", "192.0.2.1"), over, testkit.Timeout)
	}
	if statuses := c.settle(); statuses[http.StatusOK] != *streams {
		t.Errorf("%d clients got %v", *streams, statuses)
	}
	t.Logf("%d streams; MiB: %d before, %d at most, %.0f live", *streams, before/mebibyte,
		n.peakBytes.Load()/mebibyte, n.metric("sluice_memory_live_bytes")/mebibyte)
	n.checkPeak()
}

func (n *node) checkPeak() {
	if peak := n.peakBytes.Load(); peak >= int64(*limitMiB)*mebibyte {
		n.t.Errorf("the gateway took %d MiB of %d", peak/mebibyte, *limitMiB)
	}
}

// awaitReturn waits until the gateway holds nothing for requests, and has returned two thirds of what a crowd took.
func (n *node) awaitReturn(before int64) (after int64) {
	testkit.Eventually(n.t, testkit.Timeout, func() error {
		after = n.ownBytes()
		held, shedding := n.metric("sluice_request_memory_bytes"), n.metric("sluice_memory_shedding")
		if peak := n.peakBytes.Load(); held != 0 || shedding != 0 || after-before > (peak-before)/3 {
			return fmt.Errorf("%.0f bytes are held, shedding is %.0f; MiB: %d before, %d at most, %d now",
				held, shedding, before/mebibyte, peak/mebibyte, after/mebibyte)
		}
		return nil
	})
	return after
}
