package crowd

import (
	"context"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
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

// caller is a tenant with its token, or an anonymous address.
type caller struct{ address, token string }

func newRequest(ctx context.Context, method, url string, from caller, body io.Reader) *http.Request {
	r, _ := http.NewRequestWithContext(ctx, method, url, body)
	r.Header.Set("X-Forwarded-For", from.address)
	if from.token != "" {
		r.Header.Set("Authorization", "Bearer "+from.token)
	}
	r.Header.Set("Accept", "*/*")
	r.Header.Set("Accept-Encoding", "gzip")
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	return r
}

// behaviours make the requests of clients that stay until ctx ends. route is a URL.
var behaviours = map[string]func(ctx context.Context, route string, from caller) *http.Request{
	"upload to a slow service": func(ctx context.Context, route string, from caller) *http.Request {
		return newRequest(ctx, "PUT", route+"/store", from, strings.NewReader(upload))
	},
	"quick request": func(ctx context.Context, route string, from caller) *http.Request {
		return newRequest(ctx, "POST", route+"/small", from, strings.NewReader(small))
	},
	"quick upload": func(ctx context.Context, route string, from caller) *http.Request {
		return newRequest(ctx, "POST", route+"/small", from, strings.NewReader(upload))
	},
	"announced upload": func(ctx context.Context, route string, from caller) *http.Request {
		r := newRequest(ctx, "POST", route+"/store", from, io.MultiReader(strings.NewReader(upload[:9]), stalled{ctx}))
		r.ContentLength = int64(len(upload))
		return r
	},
	"unfinished upload": func(ctx context.Context, route string, from caller) *http.Request {
		body := io.MultiReader(strings.NewReader(upload[:len(upload)*9/10]), stalled{ctx})
		r := newRequest(ctx, "POST", route+"/store", from, body)
		r.ContentLength = int64(len(upload))
		return r
	},
	"unfinished upload without a length": func(ctx context.Context, route string, from caller) *http.Request {
		return newRequest(ctx, "PUT", route+"/store", from, io.MultiReader(strings.NewReader(prompt), stalled{ctx}))
	},
	"slow reader": func(ctx context.Context, route string, from caller) *http.Request {
		return newRequest(ctx, "GET", route+"/file", from, nil)
	},
	"slow reader of JSON": func(ctx context.Context, route string, from caller) *http.Request {
		return newRequest(ctx, "GET", route+"/export", from, nil)
	},
	"stream after a prompt": func(ctx context.Context, route string, from caller) *http.Request {
		return newRequest(ctx, "POST", route+"/stream", from, strings.NewReader(prompt))
	},
	"tunnel": func(ctx context.Context, route string, from caller) *http.Request {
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
