package callout

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/wait"
)

// tunnelled has the target of the last CONNECT to the proxy.
var tunnelled atomic.Value

// net/http reads the variables once in a process.
func TestMain(m *testing.M) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tunnelled.Store(r.Method + " " + r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	defer proxy.Close()
	os.Setenv("HTTPS_PROXY", proxy.URL)
	os.Setenv("NO_PROXY", "none.test")
	m.Run()
}

func TestTheProxyIsUsedUnlessAClientIsDirect(t *testing.T) {
	request := Request{URL: "https://receiver.test/in"}
	if _, err := request.Send(t.Context(), NewClient(Options{}), 0); err == nil || tunnelled.Load() != "CONNECT receiver.test:443" {
		t.Errorf("the proxy got %v, with the result %v", tunnelled.Load(), err)
	}
	dialed := make(chan string, 1)
	dial := func(_ context.Context, _, address string) (net.Conn, error) {
		dialed <- address
		return nil, errors.New("no network")
	}
	_, _ = request.Send(t.Context(), NewClient(Options{Direct: true, Dial: dial}), 0)
	if got := <-dialed; got != "receiver.test:443" {
		t.Errorf("a direct client dials %s", got)
	}
}

func TestTheLoopBacksOffAndHonoursRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		down := errors.New("down")
		results := []error{down, down, down, down, Later(down, 30*time.Second), Later(down, time.Hour), nil, down, Later(down, time.Hour), nil}
		most := []time.Duration{1, 2, 4, 4, 30, 60, 0, 1, 0} // seconds after each
		var at []time.Time
		wake := wait.NewSignal()
		Loop{
			Retry: Retry{Min: time.Second, Max: 4 * time.Second, MaxRetryAfter: time.Minute}, Wake: wake,
			Next: func(context.Context, bool) bool { return len(at) < len(results) },
			Deliver: func(context.Context) error {
				at = append(at, time.Now())
				if len(at) == 9 {
					wake.Send()
				}
				return results[len(at)-1]
			},
		}.Run(t.Context())
		for i, want := range most {
			want *= time.Second
			least := want / 2
			if want >= 30*time.Second {
				least = want
			}
			if got := at[i+1].Sub(at[i]); got < least || got > want {
				t.Errorf("the delay after delivery %d is %v, want %v to %v", i, got, least, want)
			}
		}
	})
}

func TestABatchSettlesBelowALimitAndGrowsWhenThatEnds(t *testing.T) {
	var b Batch
	send := func(requests, accepted int) (sizes []int, rejected int) {
		for range requests {
			size := b.Limit(1000)
			if size > accepted {
				b.Shrink(size)
				rejected++
				continue
			}
			b.Succeeded(size, time.Millisecond, time.Second)
			sizes = append(sizes, size)
		}
		return sizes, rejected
	}
	if sizes, rejected := send(1000, 100); slices.Min(sizes) <= 50 || rejected > 65 {
		t.Errorf("with a limit of 100, the smallest request has %d, and %d are rejected", slices.Min(sizes), rejected)
	}
	send(20, 0)
	if sizes, _ := send(200, 1000); sizes[0] != 1 || sizes[len(sizes)-1] != 1000 {
		t.Errorf("after the limit, the sizes go from %d to %d", sizes[0], sizes[len(sizes)-1])
	}
}
