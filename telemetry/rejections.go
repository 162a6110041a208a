package telemetry

import "sync/atomic"

// rejectedTenant counts the 429s of one tenant. Its place goes by them alone, so larger tenants cannot hide it.
type rejectedTenant struct {
	name  string
	count atomic.Uint64
	rank  // only reviews use it
}

func (m *Metrics) countRejection(tenant string) {
	if tenant == "" || !isLabel(tenant) {
		tenant = other
	}
	t := m.rejected.get(tenant)
	t.count.Add(1)
	if t.name != tenant {
		m.places.rejectedBallot.Load().vote(tenant, rejectionWeight)
	}
}

// reviewRejected lets the places of rejected tenants change hands, and frees those without a 429 for an hour.
func (m *Metrics) reviewRejected(now int64, halves bool) {
	var holders []*rejectedTenant
	for t := range m.rejected.all {
		if n := t.count.Load(); n > t.requests || t.lastSec == 0 {
			t.weight += rejectionWeight * (n - t.requests)
			t.requests, t.lastSec = n, now
		}
		if halves {
			t.weight /= 2
		}
		if t.name != other && now-t.lastSec < tenantIdleSec {
			holders = append(holders, t)
		}
	}
	votes := m.places.rejectedBallot.Load()
	if len(holders) < m.rejected.limit {
		m.rejected.remove(func(_ string, t *rejectedTenant) bool { return t.lastSec > 0 && now-t.lastSec >= tenantIdleSec })
	} else {
		exchange(now, &m.places.rejected, votes.leaders(m.rejected.has), holders, func(c *candidate, t *rejectedTenant) {
			votes.withdraw(c.name)
			m.rejected.replace(t.name, c.name, &rejectedTenant{name: c.name, rank: c.rank})
		})
	}
	if halves {
		m.places.rejectedBallot.Store(newBallot())
	}
}
