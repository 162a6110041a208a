package proxy

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sluice/internal/testkit/long"
)

func TestAnIdempotentRequestIsRetriedWithItsBody(t *testing.T) {
	long.Test(t)
	unavailable := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }
	for name, c := range map[string]struct {
		method  string
		size    int
		unsized bool
		header  []string
		tries   int64
	}{
		"small":             {method: "PUT", size: 100, tries: 2},
		"DELETE":            {method: "DELETE", size: 100, tries: 2},
		"the largest":       {method: "PUT", size: 1 << 20, tries: 2},
		"without a length":  {method: "PUT", size: 100_000, unsized: true, tries: 2},
		"with Expect":       {method: "PUT", size: 100, header: []string{"Expect: 100-continue"}, tries: 2},
		"too large":         {method: "PUT", size: 1<<20 + 1, tries: 1},
		"too large at last": {method: "PUT", size: 4 << 20, unsized: true, tries: 1},
		"POST":              {method: "POST", size: 100, tries: 1},
	} {
		for failure, fail := range map[string]http.HandlerFunc{"503": unavailable, "reset": hangUp} {
			for _, protocol := range []string{"auto", "h2c"} {
				t.Run(fmt.Sprint(name, ", ", failure, ", ", protocol), func(t *testing.T) {
					content := make([]byte, c.size)
					_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
					var tries atomic.Int64
					handler := func(w http.ResponseWriter, r *http.Request) {
						if got, err := io.ReadAll(r.Body); !bytes.Equal(got, content) {
							t.Errorf("the service got %d other bytes, %v", len(got), err)
						}
						if tries.Add(1) == 1 {
							fail(w, r)
						}
					}
					url, _ := counting(t, handler)
					if protocol == "h2c" {
						url = http2Server(t, handler)
					}
					const service = "{upstreams: [%q], protocol: %s, retry: {on: [reset, 503], backoff: 1ms}}"
					g := forwardFixture(t, fmt.Sprintf(service, url, protocol))
					g.earnRetries()
					var body io.Reader = bytes.NewReader(content)
					if c.unsized {
						body = io.MultiReader(body)
					}
					a := g.do(c.method, "/x", body, c.header...)
					if tries.Load() != c.tries || (a.StatusCode == http.StatusOK) != (c.tries == 2) {
						t.Errorf("status %d after %d tries, want %d tries", a.StatusCode, tries.Load(), c.tries)
					}
				})
			}
		}
	}
}

func TestCopiesForRetriesHaveABoundOnTheNode(t *testing.T) {
	const size, room, uploads = 100_000, 3, 8
	arrived, fail := make(chan struct{}), make(chan struct{})
	var tries atomic.Int64
	url, _ := counting(t, func(w http.ResponseWriter, r *http.Request) {
		if n, err := io.Copy(io.Discard, r.Body); n != size {
			t.Errorf("the service got %d bytes, %v", n, err)
		}
		if tries.Add(1) <= uploads {
			arrived <- struct{}{}
			<-fail
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q], retry: {on: [503], backoff: 1ms}}", url))
	// Copies may fill half of the budget, and one caller gets half of what others leave of that.
	ofOthers := g.memory.Stats().SizeBytes/2 - (2*room+1)*size
	g.occupyMemory(ofOthers)
	g.earnRetries()

	var served atomic.Int64
	var clients sync.WaitGroup
	for range uploads {
		clients.Go(func() {
			if g.do("PUT", "/x", bytes.NewReader(make([]byte, size))).StatusCode == http.StatusOK {
				served.Add(1)
			}
		})
	}
	for range uploads {
		<-arrived
	}
	close(fail)
	clients.Wait()
	if served.Load() != room {
		t.Errorf("%d uploads were retried, want the %d that had room", served.Load(), room)
	}
	var metrics strings.Builder
	g.deps.Metrics.WriteTo(&metrics)
	want := fmt.Sprintln(`sluice_retry_bodies_not_kept_total{service="other"}`, uploads-room)
	if !strings.Contains(metrics.String(), want) {
		t.Errorf("the metrics have no %s", want)
	}
	g.awaitMemory(ofOthers)
}
