package quota

import (
	"errors"
	"fmt"
	"iter"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// Bucket identifies a bucket in which requests are counted.
type Bucket struct {
	*plan.Limit
	// For a calendar period, it has the rule for the current day, week or month.
	limiter.RuleKey

	Tier     string // of a tier's limit
	Per      conf.Period
	Size     int64 // in steps, as it was sold; the rule has Corrected less
	Further  bool  // it is a tier's limit, and not the first
	InFlight int64 // requests at this node, if the limit bounds them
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
	b := Bucket{Limit: l.Limit, Per: l.period, Size: l.size}
	b.Rule, b.Key = rule, node.Limiter.KeyString(rule, name)
	if l.OfTier != nil {
		b.Tier = p.tier.Name
	}
	if l.concurrent != nil {
		b.InFlight = node.inFlight.InFlight(b.Key[0])
	}
	return b
}

// Input returns everything from which the tenant's limits are resolved. It is zero without a tenant or a
// configuration.
func (p *Plan) Input(routes iter.Seq[*Route]) plan.Input {
	if p.tier == nil {
		return plan.Input{}
	}
	in := p.input()
	for rt := range routes {
		in.Routes = append(in.Routes, rt.limit.Route)
	}
	return in
}

// Quota returns the bucket of the tenant's quota. ok is false without a tenant or a configuration.
func (p *Plan) Quota() (b Bucket, ok bool) {
	switch {
	case p.tier == nil:
		return Bucket{}, false
	case p.own == nil || p.own.settings.IsPlain(): // so that a list of all tenants compiles nothing
		return p.newBucket(p.tier.limits.whole[0], p.tenant), true
	}
	return p.newBucket(p.ofTier().whole[0], p.tenant), true
}

// Buckets returns the buckets that count the tenant as a whole: first those of its tier's limits, beginning with the
// quota, then those of routes. Reserves follow their limits.
func (p *Plan) Buckets(routes iter.Seq[*Route]) (list []Bucket) {
	if p.tier == nil {
		return nil
	}
	add := func(l *rateLimit) {
		for ; l != nil; l = l.next {
			b := p.newBucket(l, p.tenant)
			b.Further = l.OfTier != nil && len(list) > 0
			list = append(list, b)
		}
	}
	for _, l := range p.ofTier().whole {
		add(l)
	}
	for rt := range routes {
		if l := p.limitOn(rt.limit); l != nil && l.By == plan.ByTenant {
			add(l)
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
		if rt.name != route {
			continue
		}
		switch l := p.limitOn(rt.limit); {
		case l == nil:
			return Bucket{}, fmt.Errorf("the route %s has no limit, and the tenant has none of its own there", route)
		case l.By == plan.ByRoute:
			return p.newBucket(l, ""), nil
		case l.By == plan.ByTenant:
			return p.newBucket(l, p.tenant), nil
		default:
			return Bucket{}, fmt.Errorf("the limit of the route %s counts by %s, not by tenant", route, l.By)
		}
	}
	return Bucket{}, fmt.Errorf("there is no route %s", route)
}

// CreditBuckets returns a bucket for each of the credits: see [plan.Input.Credits].
func (p *Plan) CreditBuckets(credits []store.Credit, routes iter.Seq[*Route]) []Bucket {
	list := make([]Bucket, len(credits))
	for i, l := range p.Input(routes).Credits(credits) {
		list[i] = p.newBucket(must.Get(p.limits.node.compile(l)), p.tenant)
	}
	return list
}
