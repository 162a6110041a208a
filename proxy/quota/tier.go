package quota

import (
	"fmt"

	"sluice/conf"
	"sluice/telemetry/usage"
)

// tier is a named quota, with any further limits.
type tier struct {
	name      string
	limit     conf.Limit // the quota
	rateLimit *rateLimit // the first of limits
	limits    []*rateLimit
	listed    bool  // it is written as a list of limits
	atMS      int64 // when an operator set it, in Unix milliseconds; 0: it is the configuration's
}

// compileTier compiles a tier with all its limits.
func (c *compiler) compileTier(doc *conf.Document, name string, t conf.Tier) (*tier, error) {
	all := t.All()
	out := &tier{name: name, limit: all[0].Limit, listed: len(t.Limits) > 0}
	for i := range all {
		l := &all[i]
		s := limitSource{name: l.Name, limit: l.Limit, unit: c.out.units[tenantLimitName], revision: c.revision}
		if l.Unit != "" {
			s.unit, _ = doc.BudgetUnit(l.Unit) // without such a route, the budget applies to no request
		}
		if l.Budget != 0 {
			s.limit.Requests = countable(float64(l.Budget), s.unit)
		}
		s.count = countOf(l, i, s.unit)
		s.mayBeEmpty = i > 0
		p, err := c.compileWithOverage(s, float64(l.Overage))
		if err != nil {
			return out, err
		}
		p.ofTier = l
		out.limits = append(out.limits, p)
	}
	out.rateLimit = out.limits[0]
	return out, nil
}

// countOf names the count of a tier's limit after its unit and window, so that a tenant keeps its used quota when its
// tier changes. The keys of a calendar period have its word and its date, so such quotas need no name of their own.
func countOf(l *conf.TierLimit, index int, u conf.Unit) string {
	switch {
	case l.Unit != "":
		return "plan:" + l.Name + "\x00" + stepName(u)
	case !l.IsQuota():
		return "plan:" + l.Name
	case index == 0 || l.Per.Calendar():
		return tenantLimitName
	}
	return tenantLimitName + "\x00" + l.Per.String()
}

// compileWithOverage compiles a limit, and the reserve for so much overage if that is above 0.
func (c *compiler) compileWithOverage(s limitSource, overage float64) (*rateLimit, error) {
	p, err := c.compileSource(s)
	if err != nil || overage == 0 {
		return p, err
	}
	s.count += "\x00" + usage.Overage
	s.limit.Requests = countable(overage, s.unit)
	p.next, err = c.compileReserve(s, usage.Overage)
	return p, err
}

// compileReserve compiles credits or overage of the limit that s names. It has the burst of that limit, which is not
// charged while the reserve is.
func (c *compiler) compileReserve(s limitSource, kind string) (*rateLimit, error) {
	of := s.name
	s.name += "-" + kind
	s.limit.Concurrent = 0
	p, err := c.compileSource(s)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", kind, err)
	}
	p.reserve = &reserve{kind: kind, of: of, usageUnit: usage.ReserveUnit(kind, of, s.unit.Name)}
	return p, nil
}

// replacedBy returns the limit that a tenant's own quota with this window replaces: the one that counts the same, or
// else the first.
func (t *tier) replacedBy(per conf.Period) *rateLimit {
	for _, p := range t.limits {
		if p.ofTier.IsQuota() && p.period == per {
			return p
		}
	}
	return t.rateLimit
}
