package detector

import (
	"fmt"
	"sync/atomic"
	"time"

	"sluice/waf/bans"
)

// surgeKinds are the kinds of clients whose requests are counted, besides tenants.
var surgeKinds = [...]bans.Kind{bans.Address, bans.Subject, bans.Key}

// maxTenants bounds how many tenants are compared with their past.
const maxTenants = 10000

// tenant counts one tenant's requests and signals within a tick.
type tenant struct {
	requests atomic.Uint32
	signals  [numSignals]atomic.Uint32

	usual     [1 + numSignals]baseline // belongs to Run
	idleTicks int
}

// countRequest counts a request, with or without a fault. It returns the hashes of its sender in the order of
// surgeKinds, 0 for a missing one.
func (d *Detector) countRequest(s *Settings, o *Observation) (by [len(surgeKinds)]uint64) {
	counts := d.counts.Load()
	floor := uint32(s.surge.count)
	for i, kind := range surgeKinds {
		hash, ok := d.hashOf(kind, o)
		if !ok {
			continue
		}
		by[i] = hash
		if o.countsAs(kind, surgeKinds[:]) && counts.add(hash) == floor {
			d.track(hash, o, kind)
		}
	}
	if o.Tenant != "" {
		if t := d.tenants.get(o.Tenant, maxTenants); t != nil {
			t.requests.Add(1)
			for i := range numSignals {
				if o.Signals&(1<<i) != 0 {
					t.signals[i].Add(1)
				}
			}
		}
	}
	return by
}

// track begins to compare a client with its past once it exceeds the minimum of a surge.
func (d *Detector) track(hash uint64, o *Observation, kind bans.Kind) {
	d.mu.Lock()
	defer d.mu.Unlock()
	t, last := d.tracked[hash], o.detached()
	if t == nil {
		if len(d.tracked) >= maxTracked {
			return
		}
		// Earlier ticks were below the minimum, which is enough to know.
		t = &tracked{target: last.target(kind), usual: baseline{ticks: warmUp}}
		d.tracked[hash] = t
	}
	t.last = last
}

// forgetAfterTicks is after how many ticks without a request a tenant or a client is removed: one hour.
const forgetAfterTicks = int(time.Hour / Tick)

// tick compares the counts of all clients and tenants with their usual ones.
func (d *Detector) tick(now time.Time) {
	s := d.settings.Load()
	past := d.counts.Swap(d.nextCounts)
	d.nextCounts = past // only the next tick uses it
	defer past.clear()
	d.windows.sweep(now.Add(-2 * s.longest()).UnixNano())
	d.offenders.tick()
	if s.off {
		return
	}
	d.tickClients(s, past, now)
	d.tickTenants(s, now)
}

func (s *Settings) longest() time.Duration {
	longest := Tick
	for i := range s.rules {
		longest = max(longest, s.rules[i].per)
	}
	return longest
}

func (d *Detector) tickClients(s *Settings, past *sketch, now time.Time) {
	found := make(map[*Finding]Observation)
	d.mu.Lock()
	for hash, t := range d.tracked {
		x := float64(past.count(hash))
		if x > 0 {
			t.idle = 0
		} else if t.idle++; t.idle > forgetAfterTicks {
			delete(d.tracked, hash)
			continue
		}
		// The first rise is compared with the minimum, because there is no past yet.
		usual, alarm := t.usual.observe(x, s.surge.count*s.factor, s.factor)
		if alarm {
			found[surge(t.target, x, usual)] = t.last
		}
	}
	d.mu.Unlock()
	for f, o := range found {
		o.Time = now
		d.report(s, &s.surge, f, &o)
	}
}

func surge(target bans.Target, x, usual float64) *Finding {
	return &Finding{
		Rule: Surge, Target: target, Count: x, Limit: usual,
		Reason: fmt.Sprintf("surge: %.0f requests in %s, usually %.0f", x, Tick, usual),
	}
}

// signalWords describe a tenant's failures, in the order of the signals.
var signalWords = [numSignals]string{
	"failed authentications", "rejections", "requests over a limit", "attacks", "malformed requests",
}

// anomalyShare is the minimum of an anomaly, as a share of that of a surge.
const anomalyShare = 0.1

func (d *Detector) tickTenants(s *Settings, now time.Time) {
	d.tenants.keep(func(name string, t *tenant) bool {
		o := Observation{Time: now, Tenant: name}
		target := bans.Target{Kind: bans.Tenant, Value: name}
		x := float64(t.requests.Swap(0))
		if usual, alarm := t.usual[0].observe(x, s.surge.count, s.factor); alarm {
			d.report(s, &s.surge, surge(target, x, usual), &o)
		}
		for i := range t.signals {
			x := float64(t.signals[i].Swap(0))
			if usual, alarm := t.usual[i+1].observe(x, s.surge.count*anomalyShare, s.factor); alarm {
				d.report(s, &limits{}, &Finding{
					Rule: Anomaly, Target: target, Count: x, Limit: usual,
					Reason: fmt.Sprintf("anomaly: %.0f %s in %s, usually %.0f", x, signalWords[i], Tick, usual),
				}, &o)
			}
		}
		t.idleTicks++
		if x > 0 {
			t.idleTicks = 0
		}
		return t.idleTicks <= forgetAfterTicks
	})
}
