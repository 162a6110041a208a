package plan

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"sluice/conf"
	"sluice/tenant/store"
)

// Catalog has the tiers, and the units of all limits. It is immutable.
type Catalog struct {
	Revision uint64 // of the configuration's limits

	tiers       map[string]*Tier
	defaultTier string
	units       map[string]conf.Unit // by the name of a limit; absent: it counts requests
}

// Tier is a named list of limits. The first is the quota.
type Tier struct {
	Name   string
	Listed bool // it is written as a list of limits

	limits []Limit
	side   []Limit // see side.go
}

// NewCatalog returns the catalog of a configuration. While nodes have different ones, the higher revision is the later.
func NewCatalog(doc *conf.Document, revision uint64) *Catalog {
	c := &Catalog{Revision: revision, defaultTier: doc.Limits.DefaultTier, units: unitsOf(doc)}
	c.tiers = make(map[string]*Tier, len(doc.Tiers))
	for name, t := range doc.Tiers {
		c.tiers[name] = c.NewTier(doc, name, t, 0)
	}
	return c
}

// WithTiers returns a catalog that has these tiers in place of those of c.
func (c *Catalog) WithTiers(tiers map[string]*Tier) *Catalog {
	out := *c
	out.tiers = tiers
	return &out
}

// Tiers returns the tiers by name. The map belongs to the caller.
func (c *Catalog) Tiers() map[string]*Tier { return maps.Clone(c.tiers) }

// Tier returns the tier with a name, or the default tier if there is none.
func (c *Catalog) Tier(name string) *Tier { return cmp.Or(c.tiers[name], c.tiers[c.defaultTier]) }

// Unit returns what the limit with a name counts, unless that is a tier's budget.
func (c *Catalog) Unit(limit string) conf.Unit { return c.units[limit] }

// HasUnits reports whether any quota or limit of a route counts a cost that comes from responses.
func (c *Catalog) HasUnits() bool { return len(c.units) > 0 }

func unitsOf(doc *conf.Document) map[string]conf.Unit {
	units := map[string]conf.Unit{}
	for i := range doc.Routes {
		r := &doc.Routes[i]
		if u := r.QuotaCost().Counts(); u.Name != "" {
			units[conf.QuotaName] = u
			units[KeyName] = u
			units[AnonymousName] = u
		}
		if u := r.LimitCost().Counts(); u.Name != "" {
			units[RoutePrefix+r.Name] = u
		}
	}
	return units
}

// Limit returns a limit that nothing overrides, such as that of anonymous callers. Its name is also that of its count.
func (c *Catalog) Limit(name string, l store.Limit) Limit {
	return Limit{Name: name, Unit: c.units[name], Usual: l, Present: l, Count: name, Revision: c.Revision}
}

// NewTier returns a tier that was set at a time in Unix milliseconds. That is 0 for a tier of the configuration.
func (c *Catalog) NewTier(doc *conf.Document, name string, settings conf.Tier, atMS int64) *Tier {
	settings.Per = cmp.Or(settings.Per, conf.Period(time.Hour))
	out := &Tier{Name: name, Listed: len(settings.Limits) > 0}
	for i, defined := range append(settings.All(), settings.Side()...) {
		size := store.LimitOf(defined.Limit)
		size.Budget = float64(defined.Budget)
		l := c.Limit(conf.QuotaName, size)
		l.Name = defined.Name
		l.By = ByTenant
		l.Source = FromTier
		l.OfTier = &defined
		l.Routes = defined.Routes
		l.overage = float64(defined.Overage)
		if defined.Unit != "" {
			l.Unit, _ = doc.BudgetUnit(defined.Unit) // without such a route, the budget applies to no request
		}
		l.markAsOf(atMS)
		if defined.IsSide() {
			out.side = append(out.side, asSideLimit(l))
			continue
		}
		l.Count = countInTier(&defined, i, l.Unit)
		out.limits = append(out.limits, l)
	}
	return out
}

// countInTier names the count of a tier's limit after its unit and window, so that a tenant keeps its used quota when
// its tier changes. The keys of a calendar period have its word and its date, so such quotas need no name of their own.
func countInTier(l *conf.TierLimit, index int, u conf.Unit) string {
	switch {
	case l.Unit != "":
		return "plan:" + l.Name + "\x00" + StepName(u)
	case !l.IsQuota():
		return "plan:" + l.Name
	case index == 0 || l.Per.Calendar():
		return conf.QuotaName
	}
	return conf.QuotaName + "\x00" + l.Per.String()
}

// Names returns the names of the tier's limits, and then those of its side limits.
func (t *Tier) Names() (names []string) {
	for _, l := range slices.Concat(t.limits, t.side) {
		names = append(names, l.Name)
	}
	return names
}

// HasLimitsOf reports whether two tiers have the same limits.
func (t *Tier) HasLimitsOf(other *Tier) bool {
	same := func(a, b Limit) bool {
		sameSize := reflect.DeepEqual(Tidy(a.Usual), Tidy(b.Usual)) && a.overage == b.overage
		sameKind := a.Unit == b.Unit && a.By == b.By && a.Shadow == b.Shadow
		return a.Name == b.Name && slices.Equal(a.Routes, b.Routes) && sameKind && sameSize
	}
	return slices.EqualFunc(t.limits, other.limits, same) && slices.EqualFunc(t.side, other.side, same)
}

// quotaPer returns the index of the limit that a tenant's own quota with this window replaces: the one that counts all
// requests in that window, or else the first.
func (t *Tier) quotaPer(per conf.Period) int {
	return max(0, slices.IndexFunc(t.limits, func(l Limit) bool { return l.OfTier.IsQuota() && l.OfTier.Per == per }))
}
