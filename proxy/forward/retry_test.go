package forward

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestPausesGrow(t *testing.T) {
	rules := retryRules{backoff: 25 * time.Millisecond}
	for attempt, most := range []time.Duration{25, 50, 100, 200, 400, 800, 1000, 1000, 1000} {
		most *= time.Millisecond
		for range 100 {
			if got := rules.pause(attempt + 1); got < most/2 || got > most {
				t.Fatalf("try %d: %v, want from %v to %v", attempt+1, got, most/2, most)
			}
		}
	}
}

func TestRetryAfterIsRespectedWithinReason(t *testing.T) {
	for after, want := range map[string]struct {
		status int
		wait   time.Duration
	}{"1": {200, time.Second}, "3600": {503, 0}, "": {200, 0}, "soon": {200, 0}} {
		t.Run("after "+after, func(t *testing.T) {
			t.Parallel()
			var asked atomic.Int64
			up, _ := counting(t, func(w http.ResponseWriter, _ *http.Request) {
				if asked.Add(1) == 1 {
					w.Header().Set("Retry-After", after)
					w.WriteHeader(503)
					return
				}
				io.WriteString(w, "well")
			})
			g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q], retry: {on: [503]}}", up))
			g.earnRetries()
			began := time.Now()
			a := g.get("/x")
			if took := time.Since(began); a.StatusCode != want.status || took < want.wait {
				t.Errorf("%d after %v, want %d after %v", a.StatusCode, took, want.status, want.wait)
			}
			if want.status == 503 && a.Header.Get("Retry-After") != after {
				t.Errorf("the client was not told how long to wait: %v", a.Header)
			}
		})
	}
}

func TestTheLastOpenCircuitGivesAQuickAnswer(t *testing.T) {
	up, n := counting(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) })
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q], breaker: {window: 1s, for: 1h}}", up))
	end := time.Now().Add(time.Minute)
	var a answer
	for a = g.get("/x"); !strings.Contains(a.body, "no-upstream"); a = g.get("/x") {
		if time.Now().After(end) {
			t.Fatalf("the circuit does not open: %d %s", a.StatusCode, a.body)
		}
	}
	before := n.Load()
	if a = g.get("/x"); a.StatusCode != 503 || a.Header.Get("Retry-After") == "" || !strings.Contains(a.body, "/no-upstream") {
		t.Errorf("%d %v %s", a.StatusCode, a.Header, a.body)
	}
	if n.Load() != before {
		t.Error("the service got a request")
	}
}
