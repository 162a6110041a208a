package quota

import (
	"sluice/internal/problem"
	"sluice/limiter"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/inflight"
	"sluice/proxy/meter"
	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// Receipt has the charges of one request. It is used again after Reset, and must not be copied.
type Receipt struct {
	progress

	// Only the elements that numCharges counts are valid, so they are not cleared. The slices grow to the most charges
	// that a request has had, mostly one or two, because every open stream keeps a receipt.
	charges  []limiter.Charge
	charged  [limiter.MaxCharges]*rateLimit // the limit of each charge
	turns    []turn                         // with inTurns
	holds    []fixedHold                    // of fixedHolds
	traces   []trace.Charge
	decision limiter.Decision

	// Storage for results, so that they need no allocation. Each is overwritten before it is used.
	fieldValues [4]string
	rejection   reject.Rejection
	exceeded    problem.Limit
}

// progress is the part of a receipt that Reset clears.
type progress struct {
	Plan
	limiter *limiter.Limiter
	head    *inbound.Head
	caller  *caller.Caller
	record  *telemetry.Record
	now     limiter.Instant

	route      *Route // nil: none is selected yet
	otherRoute *Route // that of another reading of the request; nil: none
	free       bool   // a preflight costs nothing

	numCharges int
	collected  bool      // the charges are known, even if there are none
	inTurns    bool      // some limit has a reserve or a correction
	unlimited  bool      // over a limit of requests in flight in shadow mode, so it takes nothing from the quotas
	metering   *metering // nil: the cost does not come from the response

	ended      bool
	endedBy    outcome.Cause
	refunds    bool // the tenant does not pay the fixed cost
	incomplete bool // it pays a measured cost only as far as that has reached the client
	void       bool // see Void

	allowances chargeSet // charges to what the tenant has bought
	fixedHolds chargeSet // the charges that hold their fixed cost now
	returned   chargeSet // those that get it back, whatever the outcome
	ofMaker    chargeSet // the charge to the limit of the API key that has made the caller's key
	ofMessage  chargeSet // the charge to the limit of the kind of message

	endpoint     string // see CountAs
	holdsAll     bool   // see HoldAll
	waived       bool   // see WaiveMessage
	subscription bool   // it is a stream whose client waits for whatever may come

	counted    [limiter.MaxCharges + 1]*inflight.Count // where the request counts as in flight
	numCounted int
}

// chargeSet has a bit for each charge of a request.
type chargeSet uint8

func (s chargeSet) has(i int) bool { return s&(1<<i) != 0 }

func (s *chargeSet) add(i int) { *s |= 1 << i }

// Open begins the receipt of a request. The caller is read when the request is charged, and decisions are written into
// the record.
func (r *Receipt) Open(l *Limits, who *caller.Caller, rec *telemetry.Record, head *inbound.Head) {
	r.limits, r.limiter = l, l.node.Limiter
	r.caller, r.record = who, rec
	r.head = head
	r.at, r.now = head.Start, limiter.At(head.Start)
}

// Reset makes the receipt ready for the next request.
func (r *Receipt) Reset() {
	r.decision.Forget()
	r.progress = progress{}
}

// UseRoute sets the route of the request, and that of another reading of it. Both may be nil.
func (r *Receipt) UseRoute(rt, other *Route, preflight bool) {
	r.route, r.otherRoute = rt, other
	r.free = preflight
}

// TierName returns the name of the caller's tier, or nil without a tenant. It outlives the request.
func (r *Receipt) TierName() *string {
	if !r.collected {
		r.Plan = r.limits.PlanOf(r.caller.Tenant, r.caller.Tier, r.at)
	}
	if r.tier == nil {
		return nil
	}
	return &r.tier.Name
}

// Settle ends the receipt of a finished request, after End or Void. It charges a cost that the response has reported,
// completes the record, and counts the usage.
func (r *Receipt) Settle(o meter.Outcome) {
	if r.void {
		r.record.Cost = 0
		return
	}
	if r.collected && r.record.LimitResult != "" {
		r.record.Cost = r.route.cost.tokens
	}
	if r.metering != nil {
		r.chargeCost(o)
	}
	if r.limits.node.Usage != nil && r.route != nil && !r.route.unbilled {
		r.countUsage()
	}
}

// Trace returns the charges for a request trace. They are valid until the next call.
func (r *Receipt) Trace() []trace.Charge {
	d, list := &r.decision, r.traces[:0]
	for i := range min(r.numCharges, d.N) {
		q, l := &d.Quotas[i], r.charged[i]
		c := trace.Charge{
			Name: l.name, Limit: q.Limit, Remaining: q.Remaining, ResetAfter: q.ResetAfter, Wait: q.Wait,
			BurstLimit: q.BurstLimit, BurstRemaining: q.BurstRemaining, BurstRefused: q.BurstRefused,
			Shadow: r.charges[i].Shadow, InHeaders: i == d.Tightest && r.record.LimitResult != "",
			Zone: q.Zone.String(), Unit: l.unit.Name, Decimals: l.unit.Decimals,
			Corrected: l.corrected, BillingDay: uint8(l.plan.BillingDay),
		}
		if l.reserve != nil {
			c.Reserve, c.Corrected = l.reserve.kind, 0
		}
		list = append(list, c)
	}
	r.traces = list
	return list
}
