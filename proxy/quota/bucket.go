package quota

import (
	"errors"
	"fmt"
	"iter"

	"sluice/conf"
	"sluice/limiter"
	"sluice/tenant/store"
)

// Bucket identifies a bucket in which requests are counted.
type Bucket struct {
	Name     string // as in RateLimit-Policy: tenant, route:NAME, or that of another limit of the tier
	Tier     string // of a tenant's quota
	Per      conf.Period
	TimeZone string // of a calendar period, if the limit names one
	Unit     conf.Unit
	// For a calendar period, it has the rule for the current day, week or month.
	limiter.RuleKey

	Size       int64         // as it was sold
	Corrected  int64         // steps that operators have added to the use; the rule has so much less than Size
	BillingDay int           // on which its month begins; 0: the tenant has none, or the window is no month
	Routes     []string      // of a tier's limit or a credit; nil: all
	Further    bool          // it is a tier's limit, and not the first
	Reserve    string        // usage.Credits or usage.Overage; "": it is a limit
	Of         string        // the limit that a reserve continues
	Credit     *store.Credit // nil: it is none

	Concurrent int64 // most requests in flight at this node; 0: any number
	InFlight   int64 // those of now
}

// TenantBucket is a bucket with the tenant that it counts.
type TenantBucket struct {
	Tenant string
	Bucket
}

// Used returns the used amount of the bucket with the operators' corrections, if the limiter has counted so much.
func (b *Bucket) Used(counted int64) int64 { return max(0, max(counted, b.Rule.Spent())+b.Corrected) }

// newBucket returns the bucket of the limit l for a name.
func (p *Plan) newBucket(l *rateLimit, name string) Bucket {
	node, rule := p.limits.node, l.rule.In(limiter.Now())
	b := Bucket{
		Name: l.name, Per: l.period, TimeZone: l.source.limit.TimeZone, Unit: l.unit,
		Size: l.source.limit.Requests, Corrected: l.corrected, BillingDay: int(l.billingDay),
	}
	if l.ofTier != nil {
		b.Routes = l.ofTier.Routes
	}
	if r := l.reserve; r != nil {
		b.Reserve, b.Of = r.kind, r.of
		b.Credit = r.credit
		b.Routes = r.routes
	}
	b.Rule, b.Key = rule, node.Limiter.KeyString(rule, name)
	if c := p.concurrencyOf(l); c != nil {
		b.Concurrent, b.InFlight = c.most, node.inFlight.InFlight(b.Key[0])
	}
	return b
}

// Quota returns the bucket of the tenant's quota. ok is false without a tenant or a configuration.
func (p *Plan) Quota() (b Bucket, ok bool) {
	if p.tier == nil {
		return Bucket{}, false
	}
	l := p.quota()
	if p.hasSeveralLimits() {
		l = p.onOwnTerms(p.tier.rateLimit, true)
	}
	b = p.newBucket(l, p.tenant)
	b.Tier = p.tier.name
	return b, true
}

// Buckets returns the buckets that count the tenant as a whole: first those of its tier's limits, beginning with the
// quota, then those of routes. Reserves follow their limits.
func (p *Plan) Buckets(routes iter.Seq[*Route]) (list []Bucket) {
	if p.tier == nil {
		return nil
	}
	add := func(l *rateLimit) {
		for ; l != nil; l = l.next {
			list = append(list, p.newBucket(l, p.tenant))
		}
	}
	if p.hasSeveralLimits() {
		for _, l := range p.tier.limits {
			at := len(list)
			add(p.onOwnTerms(l, true))
			list[at].Tier, list[at].Further = p.tier.name, at > 0
		}
	} else {
		quota, _ := p.Quota()
		list = append(list, quota)
	}
	for rt := range routes {
		if l := p.limitOf(rt); l != nil && l.countBy == "tenant" {
			add(p.routeLimitOnOwnTerms(l))
		}
	}
	return list
}

// Bucket returns the bucket of the tenant's quota or, if route is not empty, of its limit on that route. The errors are
// for operators to read.
func (p *Plan) Bucket(route string, routes iter.Seq[*Route]) (Bucket, error) {
	quota, ok := p.Quota()
	if !ok {
		return Bucket{}, errors.New("no configuration is in force, or no tenant is named")
	}
	if route == "" {
		return quota, nil
	}
	for rt := range routes {
		switch l := p.limitOf(rt); {
		case rt.name != route:
		case l == nil:
			return Bucket{}, fmt.Errorf("the route %s has no limit, and the tenant has none of its own there", route)
		case l.countBy == "route":
			return p.newBucket(l.rateLimit, ""), nil
		case l.countBy == "tenant":
			return p.newBucket(p.routeLimitOnOwnTerms(l), p.tenant), nil
		default:
			return Bucket{}, fmt.Errorf("the limit of the route %s counts by %s, not by tenant", route, l.countBy)
		}
	}
	return Bucket{}, fmt.Errorf("there is no route %s", route)
}
