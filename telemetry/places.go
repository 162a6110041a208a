package telemetry

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/telemetry/series"
)

// There are four kinds of places: a tenant's counters of requests and of 429s, its live block, and a pair's. A free
// place goes to the first that comes. After that, places change hands by weight, and slowly, because each change ends
// series in Prometheus and begins new ones.
const (
	reviewSec       = 5   // how often places change hands
	halfLifeSec     = 600 // of weights
	rejectionWeight = 4   // of a request that gets 429; any other has 1
	minWeight       = 20  // a challenger needs more than this, plus twice the weight of the holder
	maxExchanges    = 50  // of one kind at once; each review earns one more
)

// places is the state of the reviews.
type places struct {
	ballot         atomic.Pointer[ballot]
	rejectedBallot atomic.Pointer[ballot]
	watched        atomic.Pointer[func() Watched] // nil: nobody is

	mu        sync.Mutex // held by a review and by a scrape, so that a scrape sees each place once
	reviewSec int64      // guarded by mu, like the fields below
	// The exchanges of each kind that later reviews have to earn back.
	counters, blocks, pairs, rejected int
}

// Watched has the tenants that keep their places, because an alert would otherwise end without reason. Those that are
// true also get places, because a rule names them.
type Watched map[string]bool

// Watch sets the function that each review calls while there are more tenants than places.
func (m *Metrics) Watch(tenants func() Watched) { m.places.watched.Store(&tenants) }

// rank decides who gets a place.
type rank struct {
	weight      uint64
	requests    uint64 // of a tenant
	lastSec     int64  // the last second with a request
	kept, named bool   // see [Watched]
}

func (r *rank) standing() *rank { return r }

func weightOf(requests, rejections uint64) uint64 { return requests + (rejectionWeight-1)*rejections }

// bar returns the weight that a challenger must exceed.
func (r *rank) bar(now int64) uint64 {
	switch {
	case r.kept:
		return math.MaxUint64
	case now-r.lastSec >= tenantIdleSec:
		return 0
	}
	return 2*r.weight + minWeight
}

// claim returns the weight of r as a challenger.
func (r *rank) claim() uint64 {
	if r.named {
		return math.MaxUint64
	}
	return r.weight
}

type ranked interface{ standing() *rank }

// exchange calls replace for the heaviest challengers and the holders with the lowest bars. It may reorder both lists.
func exchange[C, H ranked](now int64, spent *int, challengers []C, holders []H, replace func(C, H)) {
	*spent = max(0, *spent-1)
	if len(challengers) == 0 {
		return
	}
	slices.SortFunc(challengers, func(a, b C) int { return cmp.Compare(b.standing().claim(), a.standing().claim()) })
	slices.SortFunc(holders, func(x, y H) int {
		a, b := x.standing(), y.standing()
		return cmp.Or(cmp.Compare(a.bar(now), b.bar(now)), cmp.Compare(a.requests, b.requests))
	})
	for i := range min(len(challengers), len(holders), maxExchanges-*spent) {
		if challengers[i].standing().claim() <= holders[i].standing().bar(now) {
			return
		}
		replace(challengers[i], holders[i])
		*spent++
	}
}

// reviewPlaces lets places change hands, if that is due. It follows a collection, so blocks have hardly any new counts.
func (m *Metrics) reviewPlaces(now int64) {
	p, l := &m.places, m.live
	p.mu.Lock()
	defer p.mu.Unlock()
	if since := now - p.reviewSec; since >= 0 && since < reviewSec {
		return
	}
	halves := now/halfLifeSec != p.reviewSec/halfLifeSec
	p.reviewSec = now
	m.reviewRejected(now, halves)
	all := m.weighTenants(now)
	watched := m.markWatched(all)
	votes := p.ballot.Load()
	leaders := votes.leaders(m.tenants.has)
	for name, named := range watched {
		if named && len(all) >= m.tenants.limit && !m.tenants.has(name) && isLabel(name) && name != other {
			leaders = slices.DeleteFunc(leaders, func(c *candidate) bool { return c.name == name })
			leaders = append(leaders, &candidate{rank{named: true}, name})
		}
	}
	exchange(now, &p.counters, leaders, all, func(c *candidate, t *TenantMetrics) {
		votes.withdraw(c.name)
		m.replaceTenant(t, c, now)
	})

	l.mu.Lock()
	defer l.mu.Unlock()
	var waiting, holders []*TenantMetrics
	for t := range m.tenants.published {
		if t.live.Load() != l.otherTenants {
			holders = append(holders, t)
		} else if t.lastSec == now {
			waiting = append(waiting, t)
		}
	}
	exchange(now, &p.blocks, waiting, holders, l.passBlockLocked)
	l.reviewPairsLocked(now, &p.pairs)
	l.forgetInheritedLocked(series.Tenant, l.tenants, l.max.MaxTenants)
	l.forgetInheritedLocked(series.TenantRoute, l.pairs, l.max.MaxJoined)
	if halves {
		p.ballot.Store(newBallot()) // the new seed parts tenants that have shared a slot
		for _, t := range all {
			t.weight /= 2
		}
		for _, b := range slices.Concat(l.tenants, l.pairs) {
			b.weight /= 2
		}
	}
}

// weighTenants returns the tenants that have a counter, with their present weights.
func (m *Metrics) weighTenants(now int64) (all []*TenantMetrics) {
	for t := range m.tenants.all {
		if t.name == other {
			continue
		}
		isNew := t.lastSec == 0
		t.weigh(now)
		if isNew { // after an upgrade, its history has the requests that the predecessor has weighed
			var p series.Point
			m.live.store.Window(&p, series.Key{Kind: series.Tenant, Name: t.name}, time.Unix(now, 0), 2*halfLifeSec*time.Second)
			t.weight = max(t.weight, weightOf(p.Requests(), p.Limited))
		}
		all = append(all, t)
	}
	return all
}

// markWatched marks the watched ones among the tenants, and returns all that are watched.
func (m *Metrics) markWatched(all []*TenantMetrics) (watched Watched) {
	isCrowded := len(all) >= m.live.max.MaxTenants || m.live.pairsFull.Load()
	if get := m.places.watched.Load(); get != nil && isCrowded {
		watched = (*get)()
	}
	for _, t := range all {
		t.named, t.kept = watched[t.name]
	}
	return watched
}

// weigh adds the requests since the last review to the weight of t.
func (t *TenantMetrics) weigh(now int64) {
	var requests uint64
	for class := range classes {
		requests += t.cells.sum(class)
	}
	rejections := t.cells.sum(slotRejections)
	t.weight += weightOf(requests-t.requests, rejections-t.rejections)
	if requests > t.requests || t.lastSec == 0 {
		t.lastSec = now
	}
	t.requests, t.rejections = requests, rejections
}

// replaceTenant gives the places of a tenant to a candidate. Its series end. Their counts do not move to other,
// where Prometheus would take them for new requests.
func (m *Metrics) replaceTenant(t *TenantMetrics, c *candidate, now int64) {
	l, next := m.live, m.newTenant(c.name)
	next.rank = rank{weight: c.weight, lastSec: now, kept: c.named, named: c.named}
	// A request that still has the old handle counts for the new tenant. Preventing that would need a lock.
	t.cells.passOn(&next.cells)
	l.mu.Lock()
	l.dropPairsLocked(func(b *liveBlock) bool { return b.owner == t })
	if t.live.Load() != l.otherTenants {
		l.passBlockLocked(next, t)
	}
	l.mu.Unlock()
	m.tenants.replace(t.name, c.name, next)
}

// passBlockLocked passes the live block of one tenant to another. Its history moves to other. Requests since the last
// collection count for the new owner.
func (l *Live) passBlockLocked(to, from *TenantMetrics) {
	b := from.live.Swap(l.otherTenants)
	l.store.Forget(b.key)
	b.times = tenantTimes{}
	clear(b.responses.counts[:])
	b.invited.Store(false)
	l.bindLocked(b, to)
}

// reviewPairsLocked drops light pairs for tenants with many requests outside pairs. Their next one makes the new pair.
func (l *Live) reviewPairsLocked(now int64, spent *int) {
	if l.pairsFull.Load() {
		l.dropPairsLocked(func(b *liveBlock) bool { return now-b.lastSec >= tenantIdleSec })
	}
	var waiting []*invitation
	for _, b := range l.tenants {
		if b.weight > minWeight && !b.invited.Load() && l.pairsFull.Load() {
			waiting = append(waiting, &invitation{rank{weight: l.unpairedWeightLocked(b)}, b})
		}
	}
	for _, pair := range l.pairs {
		pair.kept = pair.owner.kept
	}
	exchange(now, spent, waiting, slices.Clone(l.pairs), func(i *invitation, pair *liveBlock) {
		i.tenant.invited.Store(true)
		l.dropPairsLocked(func(b *liveBlock) bool { return b == pair })
	})
}

// invitation is the challenge of a tenant for one more pair.
type invitation struct {
	rank
	tenant *liveBlock
}

// unpairedWeightLocked returns the least weight that the heaviest of a tenant's routes without a pair has. Only their
// sum is known, and with that, a tenant of many routes would keep replacing pairs that are as busy as its own.
func (l *Live) unpairedWeightLocked(tenant *liveBlock) uint64 {
	unpaired := len(l.routes) - len(*tenant.owner.pairs.Load())
	return tenant.weight / uint64(max(1, unpaired))
}

// forgetInheritedLocked makes room in the store for all blocks of a kind. A predecessor's series may have taken it.
func (l *Live) forgetInheritedLocked(kind series.Kind, blocks []*liveBlock, most int) {
	held := map[string]bool{other: true}
	for _, b := range blocks {
		held[b.key.Name] = true
	}
	inherited := slices.DeleteFunc(l.store.Keys(kind), func(name string) bool { return held[name] })
	for _, name := range inherited[min(len(inherited), most-len(blocks)):] {
		l.store.Forget(series.Key{Kind: kind, Name: name})
	}
}

// RestoreLive adds the series of a predecessor. Its tenants keep their places, as far as these are free.
func (m *Metrics) RestoreLive(encoded []byte) error {
	err := m.live.store.Restore(encoded)
	for _, name := range m.live.store.Keys(series.Tenant) {
		m.Tenant(name)
	}
	return err
}
