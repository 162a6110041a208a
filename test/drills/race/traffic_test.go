package race

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/wait"
	"sluice/test/internal/production"
)

const (
	// A caller pauses for a multiple of its last call's duration. Otherwise the traffic saturates a slow machine, whose
	// nodes then fail their health checks.
	pauseFactor = 8
	minPause    = 100 * time.Millisecond
	maxPause    = 10 * time.Second

	// After each step, the traffic runs for at least so long, and until each caller has succeeded so often. The first
	// call may have begun before the step.
	stepLength       = 5 * time.Second
	successesPerStep = 2
)

// traffic is a set of callers that run until the test ends.
type traffic struct {
	t       *testing.T
	callers []*caller
	running sync.WaitGroup
}

// caller repeats one kind of call.
type caller struct {
	name              string
	optional          bool // no step waits for it
	succeeded, failed atomic.Int64
	lastError         atomic.Value // its text
}

// call returns an error unless it gets the expected response.
type call func() error

func startTraffic(t *testing.T, e *production.Example) *traffic {
	tr := &traffic{t: t}
	t.Cleanup(tr.running.Wait)
	enterprise := func(tenant string) testkit.Option {
		tier := map[string]any{"https://acme.example/tier": "enterprise"}
		return testkit.Bearer(e.Token(issuer.Claims{Tenant: tenant, Subject: tenant, TTL: 2 * time.Hour, Extra: tier}))
	}
	acme, dedicated, greedy := enterprise("acme"), enterprise(production.DedicatedTenant), enterprise("greedy")
	_, key := e.CreateKey("globex")
	e.Command(e.Nodes[0], "tenant", "set", "globex", "--tier", "enterprise", "--reason", "race")
	item := testkit.JSON(map[string]any{"name": "chair", "price": 12})
	invalid := testkit.JSON(map[string]any{"price": "high"})
	file := testkit.Body("application/octet-stream", make([]byte, 64<<10))

	balanced := e.Balanced("127.0.0.10")
	// On a busy machine, these slow nodes fail the health checks of HAProxy.
	viaHAProxy := tr.add("new connections through HAProxy", request(balanced, "GET", "/v1/items?count=1", 200, acme))
	viaHAProxy.optional = true
	for _, n := range e.Nodes {
		h1 := e.Client("127.0.0.11", n.Address, nil)
		h2 := e.Client("127.0.0.12", n.Address, production.WithHTTP2)
		attacker := e.Client("127.0.0.13", n.Address, nil)
		for name, c := range map[string]call{
			"tokens":            request(h2, "GET", "/items", 200, acme),
			"API keys":          request(h1, "GET", "/items", 200, key),
			"a further service": request(h2, "GET", "/items", 200, dedicated),
			"valid bodies":      request(h2, "PUT", "/items/7", 404, acme, item),
			"invalid bodies":    request(h1, "POST", "/items", 422, acme, invalid),
			"uploads":           request(h2, "PUT", "/upload", 200, acme, file),
			"a spent quota":     request(h1, "GET", "/items/export", 429, greedy),
			"attacks":           request(attacker, "GET", "/health?q=%3Cscript%3Ealert(1)%3C/script%3E", 403),
			"WebSockets":        echo(t.Context(), h1, acme),
			"the admin API":     monitor(n.Operator, testkit.Bearer(e.AdminToken())),
		} {
			tr.add(name+" at "+n.Name, c)
		}
	}
	return tr
}

func (tr *traffic) add(name string, do call) *caller {
	c := &caller{name: name}
	tr.callers = append(tr.callers, c)
	tr.running.Go(func() {
		pause := minPause
		for wait.Sleep(tr.t.Context(), pause) == nil {
			began := time.Now()
			err := do()
			pause = min(max(minPause, pauseFactor*time.Since(began)), maxPause)
			if err != nil {
				c.lastError.Store(err.Error())
				c.failed.Add(1)
				continue
			}
			c.succeeded.Add(1)
		}
	})
	return c
}

// awaitAll waits until each caller has succeeded again.
func (tr *traffic) awaitAll(step string) {
	tr.t.Helper()
	var before []int64
	for _, c := range tr.callers {
		before = append(before, c.succeeded.Load())
	}
	time.Sleep(stepLength)
	testkit.Eventually(tr.t, testkit.Timeout, func() error {
		var errs []error
		for i, c := range tr.callers {
			if !c.optional && c.succeeded.Load() < before[i]+successesPerStep {
				errs = append(errs, fmt.Errorf("after %s, %s: %v", step, c.name, c.lastError.Load()))
			}
		}
		return errors.Join(errs...)
	})
	var total int64
	for _, c := range tr.callers {
		total += c.succeeded.Load()
		if failed := c.failed.Swap(0); failed > 0 {
			tr.t.Logf("%s: %d other results, the last: %v", c.name, failed, c.lastError.Load())
		}
	}
	tr.t.Logf("after %s, %d calls have succeeded", step, total)
}

func request(c *testkit.Client, method, path string, want int, options ...testkit.Option) call {
	return func() error {
		r, err := c.Try(method, path, options...)
		if err != nil {
			return err
		}
		if r.Status != want {
			return fmt.Errorf("%s %s returns %d, want %d: %.200s", method, path, r.Status, want, r.Body)
		}
		return nil
	}
}

// echo keeps a WebSocket open for a few messages.
func echo(ctx context.Context, c *testkit.Client, who testkit.Option) call {
	return func() error {
		socket, _, err := production.OpenSocket(ctx, c, who)
		if err != nil {
			return err
		}
		defer socket.CloseNow()
		for range 3 {
			if err := socket.Write(ctx, websocket.MessageText, []byte("hello")); err != nil {
				return err
			}
			if _, _, err := socket.Read(ctx); err != nil {
				return err
			}
			time.Sleep(minPause)
		}
		return socket.Close(websocket.StatusNormalClosure, "")
	}
}

// monitored are pages that read the state which requests and gossip change.
var monitored = []string{
	"/metrics", "/api/v1/status", "/api/v1/cluster", "/api/v1/live", "/api/v1/tenants", "/api/v1/services",
	"/api/v1/bans", "/api/v1/alerts", "/api/v1/limit-hits", "/api/v1/usage/report",
}

// monitor reads the next page with each call.
func monitor(c *testkit.Client, token testkit.Option) call {
	next := 0
	return func() error {
		next = (next + 1) % len(monitored)
		return request(c, "GET", monitored[next], http.StatusOK, token)()
	}
}
