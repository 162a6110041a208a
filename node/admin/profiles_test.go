package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// beginProfile calls for a profile. leave ends the call as a client that goes away does, and waits for its handler.
func beginProfile(t *testing.T, s *fixture, path string) (ended <-chan struct{}, leave func()) {
	ctx, cancel := context.WithCancel(t.Context())
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	r.Host = "localhost"
	r.RemoteAddr = "127.0.0.1:1"
	r.Header.Set("Authorization", asAdmin)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.ServeHTTP(httptest.NewRecorder(), r)
	}()
	leave = func() {
		cancel()
		<-done
	}
	t.Cleanup(leave)
	return done, leave
}

func (s *sampling) awaitCalls(t *testing.T, want int) {
	t.Helper()
	testkit.Await(t, "the calls for a profile", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.calls == want
	})
}

func samplesMutexes() bool { return runtime.SetMutexProfileFraction(-1) != 0 }

// samplesBlocking blocks for much longer than the rate, and reports whether the profile has counted that.
func samplesBlocking() bool {
	count := func() (n int64) {
		records := make([]runtime.BlockProfileRecord, 10_000)
		size, _ := runtime.BlockProfile(records)
		for _, r := range records[:size] {
			isOwn := func(pc uintptr) bool { return strings.HasSuffix(runtime.FuncForPC(pc).Name(), ".samplesBlocking") }
			if slices.ContainsFunc(r.Stack(), isOwn) {
				n += r.Count
			}
		}
		return n
	}
	before := count()
	<-time.After(20 * time.Millisecond)
	return count() > before
}

func TestWaitsAreSampledUntilTheLastCallHasEnded(t *testing.T) {
	for _, c := range []struct {
		name     string
		sampling *sampling
		isOn     func() bool
	}{{"mutex", mutexSampling, samplesMutexes}, {"block", blockSampling, samplesBlocking}} {
		t.Run(c.name, func(t *testing.T) {
			s, _ := newServer(t, new(bool))
			path := "/debug/pprof/" + c.name
			want := func(on bool, when string) {
				t.Helper()
				if on {
					testkit.Await(t, "sampling "+when, c.isOn)
				} else if c.isOn() {
					t.Fatalf("waits are sampled %s", when)
				}
			}
			expect(t, ask(t, s, "GET", path+"?debug=1", asAdmin), http.StatusOK)
			expect(t, ask(t, s, "GET", path+"?seconds=1", asOperator), http.StatusForbidden)
			for _, wrong := range []string{"0", "-1", "301", "1.5", "soon"} {
				if at := faults(t, ask(t, s, "GET", path+"?seconds="+wrong, asAdmin)); at != "seconds" {
					t.Errorf("seconds=%s has faults at %q", wrong, at)
				}
			}
			want(false, "before a call has asked for it")

			_, leaveFirst := beginProfile(t, s, path+"?seconds=300")
			_, leaveSecond := beginProfile(t, s, path+"?seconds=300")
			c.sampling.awaitCalls(t, 2)
			want(true, "during two calls")
			leaveFirst()
			want(true, "after one of two clients has left")
			leaveSecond()
			want(false, "after both clients have left")

			if profile := expect(t, ask(t, s, "GET", path+"?seconds=1", asAdmin), http.StatusOK); profile == "" {
				t.Error("the profile is empty")
			}
			want(false, "after the time is up")

			ended, _ := beginProfile(t, s, path+"?seconds=300")
			c.sampling.awaitCalls(t, 1)
			s.EndStreams()
			<-ended
			want(false, "after the listener has stopped")
		})
	}
}
