package firewall

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"sluice/conf"
	"sluice/internal/memory"
	"sluice/proxy/inflight"
	"sluice/waf/crs"
)

// gates are the ways to the slots for expensive inspections. Tenants take turns at the slots. A group that must count
// as one tenant first takes turns at a single place, whose holder waits in the next queue for the whole group:
//
//	a client waits:     addresses ──▶ slots ◀── tenants
//	                                    ▲
//	in the background:  addresses ──▶ place ◀── tenants
type gates struct {
	settings   conf.WAFEngine
	foreground crs.Gate // a client waits for the verdict
	background crs.Gate // nobody does
	immediate  crs.Gate // it takes a free slot, and never waits
}

// The keys of groups in a queue. Those of callers are hashes.
const (
	allAnonymous = iota // anybody can have many addresses
	allBackground
)

// gatesFor returns the live gates if their settings are the same, or else new ones.
func gatesFor(settings *conf.WAFEngine, live *gates) *gates {
	if live != nil && live.settings == *settings {
		return live
	}
	limit := time.Duration(settings.Time)
	slots := newQueue(cmp.Or(settings.Concurrency, max(1, runtime.GOMAXPROCS(0)/2)))
	background := newQueue(1)
	enterBackground := func(w crs.Waiter, deadline time.Time) func() {
		deadline = deadline.Add(-limit / 5) // or under lasting overload, each would get its slot too late to finish
		leave := background.enter(w, deadline)
		if leave == nil {
			return nil
		}
		defer leave()
		return take(slots.tenants, allBackground, w, deadline)
	}
	enterNow := func(w crs.Waiter, _ time.Time) func() { return take(slots.tenants, allBackground, w, time.Time{}) }
	return &gates{
		settings:   *settings,
		foreground: crs.Gate{Time: limit, Enter: slots.enter},
		background: crs.Gate{Time: limit, Enter: enterBackground},
		immediate:  crs.Gate{Time: limit, Enter: enterNow},
	}
}

// queue gives its places to tenants in turn. Anonymous addresses take turns within one turn.
type queue struct{ tenants, addresses *inflight.Places }

func newQueue(places int) queue { return queue{inflight.NewTurns(places), inflight.NewTurns(1)} }

func (q queue) enter(w crs.Waiter, deadline time.Time) (leave func()) {
	key, class := w.Account.Owner()
	if class == memory.Tenant {
		return take(q.tenants, key, w, deadline)
	}
	leaveAddresses := take(q.addresses, key, w, deadline)
	if leaveAddresses == nil {
		return nil
	}
	defer leaveAddresses()
	return take(q.tenants, allAnonymous, w, deadline)
}

// take takes a place. It returns nil if none is free before the deadline passes or the client goes.
func take(places *inflight.Places, key uint64, w crs.Waiter, deadline time.Time) (leave func()) {
	who := inflight.Caller{Key: key}
	if place := places.TryEnter(who); place != nil {
		return func() { places.Leave(place) }
	}
	timeout := time.Until(deadline)
	if timeout <= 0 {
		return nil
	}
	ctx := context.Background()
	if w.Request != nil {
		ctx = w.Request.Context() // not earlier, because creating it has a cost
	}
	place, err := places.Enter(ctx, who, timeout, timeout)
	if err != nil {
		return nil
	}
	return func() { places.Leave(place) }
}
