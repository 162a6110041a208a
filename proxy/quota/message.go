package quota

import (
	"sluice/conf"
	"sluice/tenant/plan"
)

// Message is a kind of request that its route tells apart by the body, such as the calls of one MCP tool.
type Message struct {
	Cost int64
	// Free says that neither the plan nor the route's limit applies, and that the request is not usage.
	Free bool

	Limit     *conf.RouteLimit // counts each request as one, and refunds none; nil: none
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
	p := r.limitOn(r.route.messageLimit.routeLimit)
	rule := p.rule.In(r.now)
	r.add(p, rule, r.routeKey(rule, p.plan.By), 1)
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

// Keep says that the tenant pays for the request however it ends, because its client has made it fail. Call it before
// [Receipt.Fail], which then refunds nothing.
func (r *Receipt) Keep() { r.kept = !r.failed }
