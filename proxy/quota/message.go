package quota

import (
	"sluice/conf"
	"sluice/limiter"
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

// CompileMessage returns the route rt, which was compiled from r, as it applies to one kind of message. The pipeline
// gives it to the [Admission] once it knows the kind.
func (l *Limits) CompileMessage(rt *Route, r *conf.Route, m Message) (*Route, error) {
	out := *rt
	out.cost = price{tokens: m.Cost}
	if r.EnforcedLimit() == nil || !r.LimitHasOwnCost() {
		out.limitCost = out.cost
	}
	if r.ShadowLimit() != nil && !r.LimitHasOwnCost() {
		out.shadowCost = out.cost
	}
	out.unlimited, out.unbilled = m.Free, m.Free
	if m.Limit == nil {
		return &out, nil
	}
	limit, err := l.compileRouteLimit(plan.Message(r, m.LimitName, m.Limit), m.Limit, plan.Input.RouteLimit)
	out.messageLimit, out.messageWords = limit, m.Words
	return &out, err
}

// Terms say how one message is charged, apart from its kind. The zero value is for ordinary requests.
type Terms uint8

// The special terms.
const (
	Returnable Terms = iota + 1 // limits with a window of a minute or more can get it back: see [Payment.Void]
	Waived                      // it takes nothing from the limit of its kind
)

// UseTerms sets the terms of the request, before it is charged.
func (a *Admission) UseTerms(terms Terms) { a.request.terms = terms }

// UseEndpoint sets the name under which usage counts the request, in place of the record's operation.
func (a *Admission) UseEndpoint(name string) { a.request.endpoint = name }

// addMessage adds the limit of a kind of message, if that has one.
func (t *transaction) addMessage(kind *Route) {
	if kind.messageLimit == nil {
		return
	}
	cost := price{tokens: 1}
	if t.request.terms == Waived {
		cost.tokens = 0
	}
	t.addByRoute(t.request.plan.limitOn(kind.messageLimit), cost, ofMessage)
}

// TakeMessage counts the request under the limit of another kind of message too, and reports whether it fits.
func (a *Admission) TakeMessage(kind *Route) bool {
	later := a.request
	t := transaction{request: &later}
	t.addMessage(kind)
	later.now = limiter.Now()
	return len(t.lines) == 0 || t.ask(charge).admitted
}
