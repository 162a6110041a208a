package crs

import (
	"testing"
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

// countingGate always has a slot, and counts those that are in use.
func countingGate(limit time.Duration, inUse *int) *Gate {
	return &Gate{Time: limit, Enter: func(Waiter, time.Time) func() {
		*inUse++
		return func() { *inUse-- }
	}}
}

// Only a request that needs the engine or has a large body needs a slot.
func TestNoSlotAtTheGate(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	plain := requestNamed(t, "GET-10-args")
	e.Inspect(plain, &Settings{Threshold: 5, Limits: DefaultLimits}) // fills the cache for its head
	set := &Settings{Threshold: 5, Limits: DefaultLimits, Gate: ClosedGate}
	for _, name := range []string{"attack", "form-100KB"} {
		if v := e.Inspect(requestNamed(t, name), set); !v.Overload || !v.Refused || v.Engine {
			t.Errorf("%s without a slot: %+v", name, v)
		}
	}
	if v := e.Inspect(plain, set); v.Refused {
		t.Errorf("a request that does not need the engine: %+v", v)
	}
}

// An inspection that exceeds its time is given up, whatever it has found.
func TestTimeRunsOut(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	inUse := 0
	set := &Settings{Threshold: 5, Limits: DefaultLimits, Gate: countingGate(time.Nanosecond, &inUse)}
	for _, name := range []string{"attack", "JSON-10KB", "multipart-100KB"} {
		if v := e.Inspect(requestNamed(t, name), set); !v.Overload || !v.Refused || v.Engine {
			t.Errorf("%s in a nanosecond: %+v", name, v)
		}
	}
	set.Gate = countingGate(time.Hour, &inUse)
	if v := e.Inspect(requestNamed(t, "JSON-10KB"), set); v.Refused {
		t.Errorf("the buffers of an inspection that was given up affect the next: %+v", v)
	}
	if inUse != 0 {
		t.Errorf("%d slots are in use after all inspections", inUse)
	}
}
