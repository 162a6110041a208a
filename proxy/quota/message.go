package quota

import (
	"sluice/conf"
	"sluice/limiter"
	"sluice/proxy/outcome"
	"sluice/tenant/plan"
)

// Message is a kind of request that its route tells apart by the body, such as the calls of one MCP tool.
type Message struct {
	Cost int64
	// Free says that neither the plan nor the route's limit applies, and that the request is not usage.
	Free bool

	Limit     *conf.RouteLimit // counts each request as one, even if it fails; nil: none
	LimitName string           // in headers, logs and metrics
	Words     string           // what the limit is for, such as "the tool export"
}

// messageLimit is the compiled limit of a [Message].
type messageLimit struct {
	*routeLimit
	words string
}

// CompileMessage returns the route rt, which was compiled from r, as it applies to one kind of message. The pipeline
// gives it to [Receipt.UseRoute] once it knows the kind.
func (l *Limits) CompileMessage(rt *Route, r *conf.Route, m Message) (*Route, error) {
	out := *rt
	out.cost = price{tokens: m.Cost}
	if r.Limit == nil || r.Limit.Cost == nil {
		out.limitCost = out.cost
	}
	out.unlimited, out.unbilled = m.Free, m.Free
	if m.Limit == nil {
		return &out, nil
	}
	limit, err := l.compileRouteLimit(plan.Message(r, m.LimitName, m.Limit))
	out.messageLimit = &messageLimit{limit, m.Words}
	return &out, err
}

// collectMessage lists a charge for the limit of the request's kind of message.
func (r *Receipt) collectMessage() {
	cost := int64(1)
	if r.waived {
		cost = 0
	}
	first := r.numCharges
	r.addByRoute(r.limitOn(r.route.messageLimit.routeLimit), cost)
	for i := first; i < r.numCharges; i++ {
		r.ofMessage.add(i)
	}
}

// WaiveMessage says that the request takes nothing from the limit of its kind of message. Call it before Charge.
func (r *Receipt) WaiveMessage() { r.waived = true }

// TakeMessage counts the request under the limit of another kind of message too, and reports whether it fits.
func (r *Receipt) TakeMessage(kind *Route) bool {
	if kind.messageLimit == nil {
		return true
	}
	other := Receipt{progress: r.progress}
	other.numCharges = 0
	other.addByRoute(r.limitOn(kind.messageLimit.routeLimit), 1)
	d := &other.decision
	r.limiter.Decide(limiter.Now(), other.charges, d)
	return d.Admitted
}

// HoldAll makes ReturnMessage and Void possible, for limits with a window of a minute or more. Call it before Charge.
func (r *Receipt) HoldAll() { r.holdsAll = true }

// ReturnMessage makes End give the request back to the limit of its kind of message.
func (r *Receipt) ReturnMessage() { r.returned |= r.ofMessage }

// Void ends a request that has had no effect, in place of End. It goes back to all limits, and is not usage.
func (r *Receipt) Void() {
	r.void = true
	r.returned = r.fixedHolds
	r.End(outcome.Outcome{By: outcome.Unsent})
}

// messageDetail explains a rejection by the limit of the request's kind of message. It returns "" if used is another.
func (r *Receipt) messageDetail(used *rateLimit, burst bool) string {
	if r.route == nil || r.route.messageLimit == nil || used.name != r.route.messageLimit.Name {
		return ""
	}
	l := r.route.messageLimit
	if burst {
		return "Requests come faster than the limit of " + l.words + " allows"
	}
	return "The limit of " + l.words + ", " + used.amountText() + r.countedBy(used) + ", is used up"
}

// CountAs names the request's endpoint in usage, in place of the record's operation.
func (r *Receipt) CountAs(endpoint string) { r.endpoint = endpoint }
