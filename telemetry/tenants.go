package telemetry

import (
	"slices"
	"strconv"

	"sluice/telemetry/series"
)

// ActiveTenant is a tenant with live series and a request within the last hour.
type ActiveTenant struct {
	Tenant, Tier string // the tier is that of the last request that had one; "": none had
}

// ActiveTenants returns the tenants whose quota usage is worth asking for.
func (l *Live) ActiveTenants() (list []ActiveTenant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.tenants {
		if l.lastSec-b.lastSec >= tenantIdleSec {
			continue
		}
		c := ActiveTenant{Tenant: b.owner.name}
		if tier := b.owner.tier.Load(); tier != nil {
			c.Tier = *tier
		}
		list = append(list, c)
	}
	return list
}

// SetQuotaUsed sets how much of a tenant's quota the cluster has used, from its allocation table. A limit of
// 0 means that there is none.
func (l *Live) SetQuotaUsed(tenant string, used, limit int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.tenants {
		if b.owner.name == tenant {
			b.quota = -1
			if limit > 0 {
				b.quota = float64(used) / float64(limit)
			}
		}
	}
}

// recordTier stores the tier of a request. It writes only when the tier changes, so that processors do not
// contend for the cache line.
func (t *TenantMetrics) recordTier(tier *string) {
	if tier != nil && t.tier.Load() != tier {
		t.tier.Store(tier)
	}
}

// tenantSeconds has the buckets of a tenant's request times. There are fewer than for routes, because there
// may be hundreds of tenants.
var tenantSeconds = newBuckets(1e9, .005, .01, .025, .05, .1, .15, .25, .4, .5, .75, 1, 1.5, 2.5, 3.5, 5, 10)

// tenantStatuses are the statuses that are counted one by one for each tenant. All others count as the last
// entry.
var tenantStatuses = [...]string{
	"101", "200", "201", "202", "204", "206", "301", "302", "303", "304", "307", "308",
	"400", "401", "403", "404", "405", "406", "408", "409", "410", "412", "413", "415", "422", "429", "499",
	"500", "501", "502", "503", "504", other,
}

// limitedStatus is emitted for every tenant, even when it is 0, so that its ratio has data before the first
// refusal.
const limitedStatus = "429"

// statusIndexes maps a status to its index in tenantStatuses.
var statusIndexes = func() (indexes [600]uint8) {
	for status := range indexes {
		indexes[status] = uint8(indexOf(tenantStatuses[:], strconv.Itoa(status)))
	}
	return indexes
}()

func statusIndex(status int) int {
	if status < 0 || status >= len(statusIndexes) {
		return len(tenantStatuses) - 1
	}
	return int(statusIndexes[status])
}

// tenantResponses counts a tenant's requests by status since the tenant got its block.
type tenantResponses struct {
	read, counts [len(tenantStatuses)]uint64
}

// collect adds the new counts of a block's cells.
func (r *tenantResponses) collect(c *cells) {
	for i := range r.counts {
		now := c.sum(liveSlots + i)
		r.counts[i] += now - r.read[i]
		r.read[i] = now
	}
}

// tenantTimes counts a tenant's requests by duration. It costs no time in a request: its data are the
// sketches of the live series, which are finer than its buckets and have each duration to within a sixteenth.
type tenantTimes struct {
	counts []uint64 // by bucket of tenantSeconds; nil: none yet
	sum    float64  // seconds
}

func (t *tenantTimes) add(s *series.Sketch) {
	for i, n := range s {
		if n > 0 {
			d := series.Midpoint(i)
			t.count(tenantSeconds.index(uint64(d)), n)
			t.sum += d.Seconds() * float64(n)
		}
	}
}

func (t *tenantTimes) count(bucket int, n uint64) {
	if t.counts == nil {
		t.counts = make([]uint64, len(tenantSeconds.bounds)+1)
	}
	t.counts[bucket] += n
}

// refusalSlots are the refusals that are counted for each route.
var refusalSlots = [...]struct {
	status string
	slot   int
}{{"401", liveUnauthenticated}, {"403", liveForbidden}, {"429", liveLimited}}

// gatherTenants adds the samples of the tenants that have their own block, and of all others together.
func (l *Live) gatherTenants(s scrape) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range append(slices.Clip(l.routes), l.otherRoutes) {
		for i, of := range refusalSlots {
			s.emit("sluice_route_refusals_total", float64(b.cells.sum(of.slot)+b.refused[i]), b.key.Name, of.status)
		}
	}
	for _, b := range l.pairs {
		count := func(class int) uint64 {
			if class == series.Class2xx {
				return b.cells.sum(liveClass+class) + b.cells.sum(liveFailed)
			}
			return b.cells.sum(liveClass + class)
		}
		s.byClass("sluice_tenant_route_requests_total", count, b.owner.name, b.route.name)
	}
	for _, b := range append(slices.Clip(l.tenants), l.otherTenants) {
		name := b.key.Name
		if t := &b.times; t.counts != nil {
			h := &histogram{tenantSeconds, slices.Clone(t.counts), t.sum}
			s.add("sluice_tenant_seconds", sample{labels: []string{name}, hist: h})
		}
		for i, status := range tenantStatuses {
			evenIfZero := status == limitedStatus && name != other
			if n := b.responses.counts[i]; n > 0 || evenIfZero {
				s.emit("sluice_tenant_responses_total", float64(n), name, status)
			}
		}
		if b.quota >= 0 && l.lastSec-b.lastSec < tenantIdleSec {
			s.emit("sluice_tenant_quota_used_ratio", b.quota, name)
		}
	}
}
