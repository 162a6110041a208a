package openapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/wait"
)

// refresh reads the sources that are due, and waits for them.
func (l *Library) refresh(ctx context.Context, now time.Time) {
	var all sync.WaitGroup
	l.startDue(ctx, now, &all)
	all.Wait()
}

func TestFetchesFollowTheSpeedOfTheService(t *testing.T) {
	const never = 9999
	for _, c := range []struct {
		name                   string
		unreachable, hasNoCopy bool
		result                 error
		takes, wantBegins      []time.Duration // in seconds
	}{
		{name: "fast", takes: []time.Duration{1, 1, 1}, wantBegins: []time.Duration{0, 31, 62}},
		{name: "slow", takes: []time.Duration{3, 3, 3}, wantBegins: []time.Duration{0, 33, 96}},
		{name: "very slow", hasNoCopy: true, takes: slices.Repeat([]time.Duration{20}, 12),
			wantBegins: []time.Duration{0, 50, 130, 240, 380, 550, 750, 980, 1240, 1530, 1850, 2170}},
		{name: "slow at first", takes: []time.Duration{8, 8, 0, 0}, wantBegins: []time.Duration{0, 38, 106, 136}},
		{name: "comes to need over a minute", takes: append([]time.Duration{0}, slices.Repeat([]time.Duration{70}, 12)...),
			wantBegins: []time.Duration{0, 30, 90, 152, 214, 276, 338, 400, 462, 524, 586, 648, 748}},
		{name: "slow once", takes: []time.Duration{0, never, 0, 0}, wantBegins: []time.Duration{0, 30, 90, 120}},
		{name: "hangs", takes: []time.Duration{never, never, never}, wantBegins: []time.Duration{0, 60, 122}},
		{name: "slow for a while",
			takes: []time.Duration{0, 8, 8, 8, 0}, wantBegins: []time.Duration{0, 30, 68, 106, 144}},
		{name: "hangs for a while",
			takes: []time.Duration{0, never, never, never, 0}, wantBegins: []time.Duration{0, 30, 90, 152, 214}},
		{name: "slow, then hangs",
			takes: []time.Duration{9, 9, never, never, 9}, wantBegins: []time.Duration{0, 39, 108, 198, 318}},
		{name: "needs over a minute", hasNoCopy: true, takes: slices.Repeat([]time.Duration{70}, 13),
			wantBegins: []time.Duration{0, 32, 94, 156, 218, 280, 342, 404, 466, 528, 590, 690, 820}},
		{name: "hangs from the start", hasNoCopy: true,
			takes: slices.Repeat([]time.Duration{never}, 6), wantBegins: []time.Duration{0, 32, 94, 156, 218, 280}},
		{name: "down", hasNoCopy: true, unreachable: true, result: io.EOF,
			takes: []time.Duration{0, never, never, 3, 0}, wantBegins: []time.Duration{0, 2, 14, 26, 31}},
		{name: "fails slowly", hasNoCopy: true, result: io.EOF,
			takes: []time.Duration{5, 5, 5}, wantBegins: []time.Duration{0, 7, 22}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var p pace
			var begins []time.Duration
			start := time.Now()
			for _, seconds := range c.takes {
				begins = append(begins, time.Since(start)/time.Second)
				err := p.measure(t.Context(), func(ctx context.Context) error {
					if !c.unreachable {
						httptrace.ContextClientTrace(ctx).GotConn(httptrace.GotConnInfo{})
					}
					if err := wait.For(ctx, time.After(seconds*time.Second)); err != nil {
						return err
					}
					return c.result
				})
				time.Sleep(p.pause(30*time.Second, c.hasNoCopy && err != nil))
			}
			if !slices.Equal(begins, c.wantBegins) {
				t.Errorf("%s: fetches begin at %d s, want %d", c.name, begins, c.wantBegins)
			}
		})
	}
}

func TestADocumentThatStaysSlowIsPacedInTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pace
		for i := range 101 {
			if got := p.pause(time.Second, false); got != time.Second {
				t.Fatalf("the pause after %d fetches is %v, want the interval", i, got)
			}
			_ = p.measure(t.Context(), func(ctx context.Context) error { // it never fails
				httptrace.ContextClientTrace(ctx).GotConn(httptrace.GotConnInfo{})
				if i > 0 {
					time.Sleep(3 * time.Second)
				}
				return nil
			})
		}
		if got := p.pause(time.Second, false); got != time.Minute {
			t.Errorf("the last pause is %v, want a minute", got)
		}
	})
}

func TestAHangingServiceGetsOneRequestAndDelaysNoOther(t *testing.T) {
	var hanging, served atomic.Int64
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/fast" {
			served.Add(1)
			return
		}
		hanging.Add(1)
		<-r.Context().Done()
	}))
	t.Cleanup(service.Close)
	library := NewLibrary("", nil)
	open := func(name string) *Source {
		return must.Get(library.Open(Location{Service: name, URLs: []string{service.URL + "/" + name}}))
	}
	library.Use(open("fast"), open("slow"))
	var all sync.WaitGroup
	t.Cleanup(all.Wait)
	testkit.Await(t, "three fetches beside one that hangs", func() bool {
		library.startDue(t.Context(), time.Now().Add(time.Hour), &all)
		return served.Load() >= 3 && hanging.Load() > 0
	})
	if n := hanging.Load(); n != 1 {
		t.Errorf("the hanging service has %d requests, want 1", n)
	}
}
