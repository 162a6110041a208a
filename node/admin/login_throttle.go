package admin

import (
	"net/netip"
	"sync"
	"time"

	"sluice/internal/clock"
)

// Limits of failed logins.
const (
	loginBurst   = 10              // from one address
	loginRefill  = 6 * time.Second // until the next one is allowed
	maxThrottled = 4096            // addresses remembered
)

// loginThrottle counts failed logins by address, and IPv6 addresses by /64. Use newLoginThrottle to make one.
type loginThrottle struct {
	now func() time.Time

	mu   sync.Mutex
	full map[netip.Prefix]time.Time // when the address has its full burst again; guarded by mu
}

func newLoginThrottle(now func() time.Time) *loginThrottle {
	return &loginThrottle{now: now, full: map[netip.Prefix]time.Time{}}
}

func throttleKey(a netip.Addr) netip.Prefix {
	bits := 32
	if a.Is6() {
		bits = 64
	}
	p, _ := a.Prefix(bits) // the zero Addr has the zero Prefix, so connections without an address share one entry
	return p
}

// wait returns how long the address must wait before its next try, or 0.
func (t *loginThrottle) wait(a netip.Addr) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	full, known := t.full[throttleKey(a)]
	if !known {
		return 0
	}
	return max(0, full.Sub(t.now())-(loginBurst-1)*loginRefill)
}

// failed counts one failure.
func (t *loginThrottle) failed(a netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	who, now := throttleKey(a), t.now()
	full, known := t.full[who]
	if !known && len(t.full) >= maxThrottled {
		t.forget(now)
	}
	t.full[who] = clock.Latest(full, now).Add(loginRefill)
}

// forget makes room: it removes addresses with a full burst, or else the one with the shortest wait.
func (t *loginThrottle) forget(now time.Time) {
	var soonest netip.Prefix
	var when time.Time
	for who, full := range t.full {
		if !full.After(now) {
			delete(t.full, who)
		} else if when.IsZero() || full.Before(when) {
			soonest, when = who, full
		}
	}
	if len(t.full) >= maxThrottled {
		delete(t.full, soonest)
	}
}
