package quota

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"sluice/conf"
	"sluice/limiter"
	"sluice/proxy/inflight"
	"sluice/telemetry"
	"sluice/telemetry/usage"
	"sluice/tenant/hits"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// Node has the components that outlive configurations.
type Node struct {
	Limiter *limiter.Limiter
	Metrics *telemetry.Metrics
	Usage   *usage.Counter // nil: usage is not counted
	Hits    *hits.Record   // nil: hits are not recorded
	Shadows *ShadowQueue   // nil: shadow limits are not charged
	Log     *slog.Logger

	inFlight  inflight.Counts // requests that count for limits with concurrent
	postponed postponed
	users     roster // of the enforced limits for each user

	monthZones atomic.Pointer[conf.MonthZones] // of limits without a time zone; nil: UTC

	unrefunded     atomic.Pointer[refundTrouble] // the last one; nil: none
	refundWarnings telemetry.Throttle
}

// UseMonthZones takes the zones of months from objects of the store. If all is true, there are no other objects.
func (n *Node) UseMonthZones(objects []store.Object, all bool) {
	at := slices.IndexFunc(objects, func(o store.Object) bool { return o.Kind == store.KindMonthZones })
	switch {
	case at >= 0:
		n.monthZones.Store(new(store.MonthZonesIn(objects[at].Body)))
	case all:
		n.monthZones.Store(nil)
	}
}

// Limits are the compiled limits of a configuration and of the operators' policies. They do not change once a request
// sees them. Their maps are immutable, so a copy can be changed.
type Limits struct {
	node    *Node
	catalog *plan.Catalog    // with the operators' tiers
	tiers   map[string]*tier // those of catalog

	allLifted bool // limits.mode is shadow, so no limit rejects

	// OverriddenTiers are those of the configuration that an operator has replaced by other limits.
	OverriddenTiers []string

	selfService *conf.SelfService // nil: it is off

	anonymous  *rateLimit // nil: no limit
	perAddress *rateLimit // nil: no limit
	exempt     *telemetry.LimitMetrics

	concurrent bool // some limit of a tier or of the configuration bounds the requests in flight

	Policies
}

// tier has the compiled limits of a tier, which its tenants share unless they have settings of their own.
type tier struct {
	*plan.Tier
	limits tierLimits
}

// Compile compiles the limits of a document, without those of its routes. While nodes have different limits, the higher
// revision is the later one.
func Compile(doc *conf.Document, node *Node, revision uint64) (Limits, conf.Problems) {
	l := Limits{
		node: node, catalog: plan.NewCatalog(doc, revision), tiers: make(map[string]*tier, len(doc.Tiers)),
		allLifted: doc.Limits.Mode == "shadow", exempt: node.Metrics.Limit(exemptName), selfService: doc.SelfService,
	}
	var problems conf.Problems
	check := func(path string, err error) {
		if err != nil {
			problems = append(problems, doc.Fault(path, err))
		}
	}
	var err error
	for name, t := range l.catalog.Tiers() {
		l.tiers[name], err = l.compileTier(t)
		check("tiers."+name, err)
	}
	if l.tiers[doc.Limits.DefaultTier] == nil {
		check("limits.default_tier", fmt.Errorf("there is no tier %q", doc.Limits.DefaultTier))
	}
	if limit := doc.Limits.Anonymous; limit != nil {
		l.anonymous, err = l.compileShared(l.catalog.Limit(plan.AnonymousName, store.LimitOf(*limit)))
		check("limits.anonymous", err)
	}
	if limit := doc.Limits.Address; limit != nil {
		l.perAddress, err = l.compileShared(l.catalog.Limit("address", store.LimitOf(*limit)))
		check("limits.address", err)
	}
	return l, problems
}

// compileShared compiles a limit of the configuration or of a tier, for limits that no request sees yet.
func (l *Limits) compileShared(limit plan.Limit) (*rateLimit, error) {
	l.concurrent = l.concurrent || limit.Present.Concurrent > 0
	return l.node.compile(limit)
}

func (l *Limits) compileTier(t *plan.Tier) (*tier, error) {
	out := &tier{Tier: t}
	in := plan.Input{Catalog: l.catalog, Tier: t}
	for i, limit := range append(in.TierLimits(), in.SideLimits()...) {
		if i == 0 && plan.Size(limit.Present) == 0 {
			return out, errors.New("requests: its quota has none")
		}
		if _, err := l.compileShared(limit); err != nil {
			return out, err
		}
	}
	out.limits = l.node.compileTierLimits(in)
	return out, nil
}

// boundsConcurrency reports whether any limit bounds the requests in flight.
func (l *Limits) boundsConcurrency() bool { return l.concurrent || l.ownConcurrent }

// Revision returns the revision with which the configuration's limits were compiled, or 0 without a configuration.
func (l *Limits) Revision() uint64 {
	if l.catalog == nil {
		return 0
	}
	return l.catalog.Revision
}

// HasBudgets reports whether any limit counts a cost that comes from responses, or any tier has a list of limits.
func (l *Limits) HasBudgets() bool {
	for _, t := range l.tiers {
		if t.Listed || l.catalog.HasUnits() {
			return true
		}
	}
	return false
}
