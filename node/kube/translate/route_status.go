package translate

import (
	"cmp"
	"slices"
	"strings"

	"sluice/node/kube/object"
)

// outcome is what has become of the rules of a route.
type outcome struct {
	notice     string   // what the owner of an accepted route should know
	unresolved *fault   // the first reference that is wrong
	invalid    *fault   // the first rule that cannot be applied as it is written
	valid      bool     // some rule can
	dropped    []string // the names of all rules that cannot
}

// drop notes a rule that cannot be applied as it is written.
func (o *outcome) drop(rule string, why *fault) {
	o.invalid = cmp.Or(o.invalid, why)
	if !slices.Contains(o.dropped, rule) {
		o.dropped = append(o.dropped, rule)
	}
}

// outcomeAt joins the outcomes at some listeners. If none of them is served, it is that of the whole route.
func outcomeAt(placements []*placement, listeners ...*listener) (all outcome) {
	anyServes := slices.ContainsFunc(listeners, (*listener).serves)
	for _, at := range placements {
		isAmong := slices.ContainsFunc(at.listeners, func(l *listener) bool { return slices.Contains(listeners, l) })
		if anyServes && !isAmong {
			continue
		}
		all.notice = cmp.Or(all.notice, at.notice)
		all.unresolved = cmp.Or(all.unresolved, at.unresolved)
		all.invalid = cmp.Or(all.invalid, at.invalid)
		all.valid = all.valid || at.valid
		for _, rule := range at.dropped {
			all.drop(rule, at.invalid)
		}
	}
	return all
}

// report sets the status at each parent.
func (r *routeTranslation) report(placements []*placement) {
	statuses := make([]object.ParentStatus, len(r.attachments))
	for i, a := range r.attachments {
		o := outcomeAt(placements, a.listeners...)
		conditions := []object.Condition{condition("Accepted", a.refused), condition("ResolvedRefs", o.unresolved)}
		if a.refused == nil {
			conditions[0].Message = bounded(cmp.Or(unserved(a.listeners), o.notice))
		}
		switch {
		case o.invalid == nil || a.refused != nil:
		case o.valid:
			conditions = append(conditions, object.Condition{
				Type: "PartiallyInvalid", Status: "True", Reason: o.invalid.reason,
				Message: bounded("Dropped Rule " + strings.Join(o.dropped, ", ") + ": " + o.invalid.message),
			})
		default:
			conditions[0] = condition("Accepted", o.invalid)
		}
		statuses[i] = object.ParentStatus{ParentRef: a.ref, ControllerName: r.controller, Conditions: conditions}
	}
	r.statuses[r.key] = statuses
}

// unserved says why no request can come to any of the listeners, or returns "".
func unserved(listeners []*listener) string {
	if slices.ContainsFunc(listeners, (*listener).serves) {
		return ""
	}
	l := listeners[0]
	why := cmp.Or(l.invalid, l.parent.gateway.refused)
	return "the route gets no requests, because the listener " + l.Name + " is not served: " + why.message
}
