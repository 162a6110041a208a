package proxy

import (
	"errors"
	"fmt"
	"time"

	"sluice/auth"
	"sluice/conf"
	"sluice/limiter"
)

// Bucket identifies a bucket in which requests are counted.
type Bucket struct {
	Name string // as in RateLimit-Policy: tenant, or route:NAME
	Tier string // of a tenant's quota
	Per  conf.Period
	Unit conf.Unit
	// For a calendar period, it has the rule for the current day, week or month.
	limiter.RuleKey

	Concurrent int64 // most requests in flight at this node; 0: any number
	InFlight   int64 // those of now
}

// requestOf returns a request of the tenant at this moment, with a credential of that tier. The operators'
// policies override the tier. It has none if there is no configuration yet, or no tenant.
func (g *Gateway) requestOf(tenant, tier string) *request {
	req := &request{snapshot: g.live(), start: time.Now(), identity: &auth.Identity{Tenant: tenant, Tier: tier}}
	req.setTenant()
	return req
}

// newBucket returns the bucket of the limit p for a name.
func (g *Gateway) newBucket(req *request, p *rateLimit, name string) Bucket {
	rule := p.rule.In(limiter.Now())
	b := Bucket{Name: p.name, Per: p.period, Unit: p.unit}
	b.Rule, b.Key = rule, g.deps.Limiter.KeyString(rule, name)
	if l := req.concurrencyOf(p); l != nil {
		b.Concurrent, b.InFlight = l.most, g.inFlight.InFlight(b.Key[0])
	}
	return b
}

// quotaBucket returns the bucket of the tenant's quota. The request has a tier.
func (g *Gateway) quotaBucket(req *request, tenant string) Bucket {
	b := g.newBucket(req, req.quota(), tenant)
	b.Tier = req.tier.name
	return b
}

// Buckets returns the buckets that count a tenant as a whole: first that of its quota, then those of routes. tier
// is the tier of its credentials.
func (g *Gateway) Buckets(tenant, tier string) []Bucket {
	req := g.requestOf(tenant, tier)
	if req.tier == nil {
		return nil
	}
	list := []Bucket{g.quotaBucket(req, tenant)}
	for _, rt := range req.snapshot.routes {
		if l := req.limitOf(rt); l != nil && l.countBy == "tenant" {
			list = append(list, g.newBucket(req, l.rateLimit, tenant))
		}
	}
	return list
}

// HasBudgets reports whether any limit counts a cost that comes from responses.
func (g *Gateway) HasBudgets() bool { return len(g.live().units) > 0 }

// Bucket returns the bucket of a tenant's quota or, if route is not empty, of its limit on that route. tier is the
// tier of its credentials. The errors are for operators to read.
func (g *Gateway) Bucket(tenant, tier, route string) (Bucket, error) {
	req := g.requestOf(tenant, tier)
	if req.tier == nil {
		return Bucket{}, errors.New("no configuration is in force, or no tenant is named")
	}
	if route == "" {
		return g.quotaBucket(req, tenant), nil
	}
	for _, r := range req.snapshot.routes {
		switch l := req.limitOf(r); {
		case r.name != route:
		case l == nil:
			return Bucket{}, fmt.Errorf("the route %s has no limit, and the tenant has none of its own there", route)
		case l.countBy == "route":
			return g.newBucket(req, l.rateLimit, ""), nil
		case l.countBy == "tenant":
			return g.newBucket(req, l.rateLimit, tenant), nil
		default:
			return Bucket{}, fmt.Errorf("the limit of the route %s counts by %s, not by tenant", route, l.countBy)
		}
	}
	return Bucket{}, fmt.Errorf("there is no route %s", route)
}

// TenantQuotas returns a function that finds the quota of a tenant, for use with many tenants. tier is the tier of
// its credentials. The function is for one goroutine, and uses the configuration of this moment.
func (g *Gateway) TenantQuotas() func(tenant, tier string) (Bucket, bool) {
	req := g.requestOf("", "")
	return func(tenant, tier string) (Bucket, bool) {
		req.identity.Tenant, req.identity.Tier = tenant, tier
		req.tier = nil
		req.setTenant()
		if req.tier == nil {
			return Bucket{}, false
		}
		return g.quotaBucket(req, tenant), true
	}
}
