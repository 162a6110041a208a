package crs

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func requestNamed(t *testing.T, name string) *Request {
	t.Helper()
	for _, c := range benchRequests() {
		if c.name == name {
			r := *c.r
			return &r
		}
	}
	t.Fatalf("no request %s", name)
	return nil
}

// While all slots are in use, a request that needs the engine waits until its time is over and is then refused. A
// request that does not need the engine does not wait.
func TestNoSlotAtTheGate(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	attack, plain, large := requestNamed(t, "attack"), requestNamed(t, "GET-10-args"), requestNamed(t, "form-100KB")
	e.Inspect(plain, &Settings{Threshold: 5, Limits: DefaultLimits}) // fills the cache for its head
	synctest.Test(t, func(t *testing.T) {
		gate := NewGate(1, 100*time.Millisecond)
		limits := DefaultLimits
		limits.Arguments = 5000
		set := &Settings{Threshold: 5, Limits: limits, Gate: gate}
		if !gate.enter(time.Time{}, nil) {
			t.Fatal("no slot at an unused gate")
		}
		for _, r := range []*Request{attack, large} {
			begin := time.Now()
			if v := e.Inspect(r, set); !v.Overload || !v.Refused || v.Engine {
				t.Errorf("%s without a slot: %+v", r.Target, v)
			}
			if waited := time.Since(begin); waited != 100*time.Millisecond {
				t.Errorf("%s waited %v, want 100ms", r.Target, waited)
			}
		}
		begin := time.Now()
		if v := e.Inspect(plain, set); v.Refused || time.Since(begin) != 0 {
			t.Errorf("a request that does not need the engine: %+v after %v", v, time.Since(begin))
		}

		// The client goes away.
		ctx, leave := context.WithCancel(t.Context())
		time.AfterFunc(30*time.Millisecond, leave)
		r := *attack
		r.Waiter = new(http.Request).WithContext(ctx)
		begin = time.Now()
		if v := e.Inspect(&r, set); !v.Overload || time.Since(begin) != 30*time.Millisecond {
			t.Errorf("after its client had gone: %+v after %v", v, time.Since(begin))
		}

		// The slot becomes free.
		time.AfterFunc(50*time.Millisecond, func() { <-gate.slots })
		begin = time.Now()
		if v := e.Inspect(attack, set); v.Overload || !v.Refused || !v.Engine || time.Since(begin) != 50*time.Millisecond {
			t.Errorf("with a slot after 50ms: %+v after %v", v, time.Since(begin))
		}
		if len(gate.slots) != 0 {
			t.Errorf("%d slots are in use after all inspections", len(gate.slots))
		}
	})
}

// An inspection that exceeds its time is given up, whatever it has found.
func TestTimeRunsOut(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	set := &Settings{Threshold: 5, Limits: DefaultLimits, Gate: NewGate(4, time.Nanosecond)}
	for _, name := range []string{"attack", "JSON-10KB", "multipart-100KB"} {
		if v := e.Inspect(requestNamed(t, name), set); !v.Overload || !v.Refused || v.Engine {
			t.Errorf("%s in a nanosecond: %+v", name, v)
		}
	}
	if len(set.Gate.slots) != 0 {
		t.Errorf("%d slots are in use after all inspections", len(set.Gate.slots))
	}
	set.Gate = NewGate(4, time.Hour)
	if v := e.Inspect(requestNamed(t, "JSON-10KB"), set); v.Refused {
		t.Errorf("the buffers of an inspection that was given up affect the next: %+v", v)
	}
}
