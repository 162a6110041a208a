package quota

import (
	"fmt"
	"log/slog"
	"sync/atomic"

	"sluice/conf"
	"sluice/limiter"
	"sluice/proxy/inflight"
	"sluice/telemetry"
	"sluice/telemetry/usage"
)

// Node has the components that outlive configurations.
type Node struct {
	Limiter *limiter.Limiter
	Metrics *telemetry.Metrics
	Usage   *usage.Counter // nil: usage is not counted
	Log     *slog.Logger

	inFlight inflight.Counts // requests that count for limits with concurrent

	monthZones atomic.Pointer[conf.MonthZones] // of limits without a time zone; nil: UTC

	unrefunded     atomic.Pointer[refundTrouble] // the last one; nil: none
	refundWarnings telemetry.Throttle
}

// Limits are the compiled limits of a configuration and of the operators' policies. They do not change once a request
// sees them. Their maps are immutable, so a copy can be changed.
type Limits struct {
	node     *Node
	revision uint64
	units    map[string]conf.Unit // by the name of a limit; absent: it counts requests
	shadow   bool

	selfService *conf.SelfService // nil: it is off

	fileTiers  map[string]*tier
	anonymous  *rateLimit // nil: no limit
	perAddress *rateLimit // nil: no limit
	exempt     *telemetry.LimitMetrics

	limitedRoutes bool // some route has a limit of its own
	listedTiers   bool // some tier has a list of limits
	concurrent    bool // some limit also bounds the requests in flight

	Policies
}

// Compile compiles the limits of a document, without those of its routes. While nodes have different limits, the higher
// revision is the later one.
func Compile(doc *conf.Document, node *Node, revision uint64) (Limits, conf.Problems) {
	l := Limits{
		node: node, revision: revision, units: unitsOf(doc), shadow: doc.Limits.Mode == "shadow",
		fileTiers: make(map[string]*tier, len(doc.Tiers)), exempt: node.Metrics.Limit(exemptName),
		selfService: doc.SelfService,
	}
	c := l.asOf(0)
	var problems conf.Problems
	check := func(path string, err error) {
		if err != nil {
			problems = append(problems, doc.Fault(path, err))
		}
	}
	for name, t := range doc.Tiers {
		compiled, err := c.compileTier(doc, name, t)
		check("tiers."+name, err)
		l.fileTiers[name] = compiled
		l.listedTiers = l.listedTiers || compiled.listed
	}
	l.tiers = l.fileTiers
	if l.tiers[doc.Limits.DefaultTier] == nil {
		check("limits.default_tier", fmt.Errorf("there is no tier %q", doc.Limits.DefaultTier))
	}
	var err error
	if limit := doc.Limits.Anonymous; limit != nil {
		l.anonymous, err = c.compileLimit(anonymousLimitName, *limit)
		check("limits.anonymous", err)
	}
	if limit := doc.Limits.Address; limit != nil {
		l.perAddress, err = c.compileLimit("address", *limit)
		check("limits.address", err)
	}
	return l, problems
}

// asOf returns a compiler for limits that were set at a time, in Unix milliseconds.
func (l *Limits) asOf(atMS int64) *compiler {
	return &compiler{out: l, revision: max(l.revision, uint64(max(0, atMS)))}
}

// unitsOf returns the unit of each limit that does not count requests. Tenants' own limits have the units of the
// configuration's.
func unitsOf(doc *conf.Document) map[string]conf.Unit {
	units := map[string]conf.Unit{}
	for i := range doc.Routes {
		r := &doc.Routes[i]
		if u := r.QuotaCost().Counts(); u.Name != "" {
			units[tenantLimitName] = u
			units[keyLimitName] = u
			units[anonymousLimitName] = u
		}
		if u := r.LimitCost().Counts(); u.Name != "" {
			units[routeLimitPrefix+r.Name] = u
		}
	}
	return units
}

// Revision returns the revision with which the configuration's limits were compiled.
func (l *Limits) Revision() uint64 { return l.revision }

// HasBudgets reports whether any limit counts a cost that comes from responses, or any tier has a list of limits.
func (l *Limits) HasBudgets() bool { return len(l.units) > 0 || l.listedTiers }
