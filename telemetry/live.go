package telemetry

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry/series"
)

// Live has this node's traffic of the last day, by route and by tenant. A request counts in the block of its
// tenant and route (a pair) where there is one, else in the route's block and in the tenant's. Once a second,
// new counts become a point in the store, and the counts of a pair are added to its tenant and its route.
//
// A route keeps its block. A tenant or a pair keeps its block until another one needs it more: see places.go.
type Live struct {
	stripes int
	store   *series.Store

	// Health checks have their own block and store, so that they cannot hide the failures of a few customers.
	checks     *liveBlock
	checkStore *series.Store

	// Requests whose clients gave up are counted a second time here. They have their own store, which is a part
	// of its own in the handover.
	gaveUp      *liveBlock
	gaveUpStore *series.Store

	mu      sync.Mutex
	routes  []*liveBlock // guarded by mu
	tenants []*liveBlock // guarded by mu
	pairs   []*liveBlock // guarded by mu; one tenant on one route each
	dropped []*liveBlock // guarded by mu; pairs whose last counts are still to be collected
	max     series.Options
	lastSec int64 // guarded by mu; the second that was collected last

	otherRoutes  *liveBlock
	otherTenants *liveBlock

	pairsFull atomic.Bool // MaxJoined is reached

	successor atomic.Pointer[func([]byte) error] // gets what is still counted; nil: there is none
}

// Layout of a block: first the sketch of durations, then the other counters.
const (
	liveClass           = series.Buckets
	liveLimited         = liveClass + 6
	liveUnauthenticated = liveLimited + 1
	liveForbidden       = liveUnauthenticated + 1
	liveBytesIn         = liveForbidden + 1
	liveBytesOut        = liveBytesIn + 1
	liveFailed          = liveBytesOut + 1 // in place of the class: see failedWith2xx
	liveSlots           = liveFailed + 1
)

// liveBlock counts the requests of one series.
type liveBlock struct {
	cells   cells
	invited atomic.Bool // in a tenant's block: the place of a pair is kept free for the tenant

	// The rest belongs to the collecting goroutine, under Live's lock.
	rank    // in a tenant's block, the weight is that of its requests outside pairs
	key     series.Key
	owner   *TenantMetrics    // in a tenant's block
	counted [liveSlots]uint64 // value of each counter when last collected
	route   *routeCells       // in a pair's block
	dropped bool              // likewise; it has no series any more
	pairs   *series.Point     // counts from pairs since the last collection; nil: there never were any

	// In a tenant's block:
	times     tenantTimes
	responses tenantResponses
	quota     float64 // used share; negative: unknown

	// In a route's block: refusals from pairs, in the order of refusalSlots.
	refused [len(refusalSlots)]uint64
}

func newLive(stripes int) *Live {
	l := &Live{stripes: stripes, store: series.New(series.Defaults), max: series.Defaults}
	l.checks = l.block(series.Key{Kind: series.Route, Name: none})
	l.checkStore = series.New(series.Defaults)
	l.gaveUp = l.block(series.Key{Kind: series.GaveUp})
	l.gaveUpStore = series.New(series.Defaults)
	l.otherRoutes = l.block(series.Key{Kind: series.Route, Name: other})
	l.otherTenants = l.block(series.Key{Kind: series.Tenant, Name: other})
	return l
}

func (l *Live) block(k series.Key) *liveBlock {
	slots := liveSlots
	if k.Kind == series.Tenant {
		slots += len(tenantStatuses)
	}
	return &liveBlock{cells: newCells(l.stripes, slots), key: k, quota: -1}
}

// route returns a new block for a route, or the shared one when there are too many.
func (l *Live) route(name string) *liveBlock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if name == other || len(l.routes) >= l.max.MaxRoutes {
		return l.otherRoutes
	}
	b := l.block(series.Key{Kind: series.Route, Name: name})
	l.routes = append(l.routes, b)
	return b
}

// tenantIdleSec is how long a tenant must have been idle before another one may take its block.
const tenantIdleSec = int64(time.Hour / time.Second)

// admit gives t a block of its own, if one is free.
func (l *Live) admit(t *TenantMetrics) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.name != other && len(l.tenants) < l.max.MaxTenants {
		b := l.block(series.Key{Kind: series.Tenant})
		l.tenants = append(l.tenants, b)
		l.bindLocked(b, t)
	}
}

func (l *Live) bindLocked(b *liveBlock, t *TenantMetrics) {
	b.key.Name = t.name
	b.owner = t
	b.rank = rank{lastSec: l.lastSec}
	b.quota = -1
	t.live.Store(b)
}

// pair returns the block for a tenant's requests to a route; nil when there are too many pairs. It takes no
// lock for a known pair, nor when there are too many.
func (l *Live) pair(t *TenantMetrics, r *routeCells) *liveBlock {
	b := (*t.pairs.Load())[r]
	if b != nil || t.name == other || r.name == other {
		return b
	}
	if l.pairsFull.Load() && !t.live.Load().invited.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	next := maps.Clone(*t.pairs.Load())
	if b := next[r]; b != nil {
		return b
	}
	tenant := t.live.Load()
	invited := tenant.invited.Swap(false)
	if !l.hasRoomForPairLocked() {
		l.pairsFull.Store(true)
		return nil
	}
	b = l.block(series.Key{Kind: series.TenantRoute, Name: series.Joined(t.name, r.name)})
	b.owner = t
	b.route = r
	b.lastSec = l.lastSec
	if invited {
		b.weight = l.unpairedWeightLocked(tenant)
		tenant.weight = 0
	}
	next[r] = b
	l.pairs = append(l.pairs, b)
	t.pairs.Store(&next)
	return b
}

func (l *Live) hasRoomForPairLocked() bool {
	taken := len(l.pairs)
	for _, b := range l.tenants {
		if b.invited.Load() {
			taken++
		}
	}
	return taken < l.max.MaxJoined
}

func (l *Live) dropPairsLocked(selects func(*liveBlock) bool) {
	l.pairs = slices.DeleteFunc(l.pairs, func(b *liveBlock) bool {
		if !selects(b) {
			return false
		}
		next := maps.Clone(*b.owner.pairs.Load())
		delete(next, b.route)
		b.owner.pairs.Store(&next)
		l.store.Forget(b.key)
		b.dropped = true
		l.dropped = append(l.dropped, b)
		return true
	})
	l.pairsFull.Store(!l.hasRoomForPairLocked())
}

// observe counts a request in one block.
func (b *liveBlock) observe(stripe, bucket, class int, o *Observation) {
	c := &b.cells
	c.add(stripe, bucket, 1)
	if o.failedWith2xx() {
		c.add(stripe, liveFailed, 1)
	} else {
		c.add(stripe, liveClass+class, 1)
	}
	if o.BytesIn > 0 {
		c.add(stripe, liveBytesIn, uint64(o.BytesIn))
	}
	if o.BytesOut > 0 {
		c.add(stripe, liveBytesOut, uint64(o.BytesOut))
	}
	switch o.Status {
	case 429:
		c.add(stripe, liveLimited, 1)
	case 401:
		c.add(stripe, liveUnauthenticated, 1)
	case 403:
		c.add(stripe, liveForbidden, 1)
	}
}

// add adds the counts of a pair to b, the block of its tenant or of its route.
func (b *liveBlock) add(p *series.Point) {
	if b.pairs == nil {
		b.pairs = new(series.Point)
	}
	b.pairs.Merge(p)
	for i, n := range [...]uint64{p.Unauthenticated, p.Forbidden, p.Limited} {
		b.refused[i] += n
	}
}

// collect moves the new counts of b into p.
func (b *liveBlock) collect(p *series.Point) {
	for i := range p.Classes {
		p.Classes[i] = b.take(liveClass + i)
	}
	p.Classes[series.Class5xx] += b.take(liveFailed)
	if p.Requests() > 0 {
		for i := range p.Latency {
			p.Latency[i] = b.take(i)
		}
		p.Unauthenticated = b.take(liveUnauthenticated)
		p.Forbidden = b.take(liveForbidden)
		p.Limited = b.take(liveLimited)
		p.BytesIn = b.take(liveBytesIn)
		p.BytesOut = b.take(liveBytesOut)
		b.weight += weightOf(p.Requests(), p.Limited)
	}
	if b.pairs != nil && b.pairs.Requests() > 0 {
		p.Merge(b.pairs)
		*b.pairs = series.Point{}
	}
}

// take returns by how much a counter has grown since the last call.
func (b *liveBlock) take(i int) uint64 {
	before := b.counted[i]
	b.counted[i] = b.cells.sum(i)
	return b.counted[i] - before
}

// Store returns the store of the series, for queries. It has no health checks.
func (l *Live) Store() *series.Store { return l.store }

// HealthChecks returns the store of the health checks. It has the total and the route none.
func (l *Live) HealthChecks() *series.Store { return l.checkStore }

// GaveUp returns the store with the one series of the kind [series.GaveUp].
func (l *Live) GaveUp() *series.Store { return l.gaveUpStore }

// Run collects once a second until ctx is done.
func (m *Metrics) Run(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	began := time.Now().Unix()
	m.live.store.Begin(began)
	m.live.checkStore.Begin(began)
	for {
		select {
		case <-ctx.Done():
			m.collectLive(time.Now().Unix())
			m.live.tellSuccessor()
			return ctx.Err()
		case now := <-tick.C:
			m.collectLive(now.Unix() - 1)
			m.live.tellSuccessor()
		}
	}
}

// Follow passes to the successor what this process still counts while it drains.
func (l *Live) Follow(send func([]byte) error) { l.successor.Store(&send) }

func (l *Live) tellSuccessor() {
	send := l.successor.Load()
	if send == nil {
		return
	}
	if later := l.store.Later(); later != nil && (*send)(later) != nil {
		l.successor.Store(nil) // it has ended
	}
}

// Live returns the traffic of the last day.
func (m *Metrics) Live() *Live { return m.live }

// collectLive adds the counts since the last call to the series, as those of the second t.
func (m *Metrics) collectLive(t int64) {
	l := m.live
	l.mu.Lock()
	l.lastSec = t
	// Pairs come first, because their counts are added to routes and tenants.
	blocks := slices.Concat(l.dropped, l.pairs, l.routes, l.tenants, []*liveBlock{l.otherRoutes, l.otherTenants})
	l.dropped = nil
	l.mu.Unlock()

	var total, checks, gaveUp series.Point
	l.checks.collect(&checks)
	if checks.Requests() > 0 {
		l.checkStore.Add(t, l.checks.key, &checks)
		l.checkStore.Add(t, series.Key{Kind: series.Total}, &checks)
	}
	l.gaveUp.collect(&gaveUp)
	if gaveUp.Requests() > 0 {
		l.gaveUpStore.Add(t, l.gaveUp.key, &gaveUp)
	}
	for _, b := range wait.InSlices(blocks) {
		l.collect(t, b, &total)
	}
	if total.Requests() > 0 {
		l.store.Add(t, series.Key{Kind: series.Total}, &total)
	}
	for o := range m.operations.all {
		o.collect(t, l.store)
	}

	m.reviewPlaces(t)
}

// collect adds the new counts of b to its series, and those of a route to total.
func (l *Live) collect(t int64, b *liveBlock, total *series.Point) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var p series.Point
	b.collect(&p)
	if p.Requests() == 0 {
		return
	}
	b.lastSec = t
	if !b.dropped {
		l.store.Add(t, b.key, &p)
	}
	switch b.key.Kind {
	case series.Route:
		total.Merge(&p)
	case series.Tenant:
		b.times.add(&p.Latency)
		b.responses.collect(&b.cells)
	case series.TenantRoute:
		b.route.live.add(&p)
		b.owner.live.Load().add(&p)
	}
}
