package alert

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// assignCauses sets the cause of each alert that another one explains, so that one failure leads to one
// message. An alert of lower severity is not a cause, because it may have other receivers.
func assignCauses(alerts map[string]*Alert, services map[string]string, m *Measurements) {
	all := slices.DeleteFunc(slices.Collect(maps.Values(alerts)), func(a *Alert) bool { return a == nil || a.isLeftover })
	tenants := failingTenants(all, services)
	confined := newConfinement(m, services)
	explains := func(b, a *Alert) bool {
		switch {
		case b.ID == a.ID, rank(b.Severity) < rank(a.Severity), !coincides(b, a), !causes(b, a, services, tenants):
			return false
		case m.narrow.tickets[a.ID]: // only this ticket names the tenant whose failures page nobody
			return b.subject() != "operation" && b.State != Pending
		case b.subject() == "tenant" && a.subject() == "operation":
			return tenants[serviceOf(a, services)] <= 1 && confined.toTenant(b, a)
		}
		return true
	}
	for id, a := range alerts {
		if a == nil || a.isLeftover {
			continue
		}
		cause := ""
		for _, b := range all {
			if (cause == "" || b.Rule < cause) && explains(b, a) {
				cause = b.Rule
			}
		}
		if cause != a.Cause {
			withCause := *a // a points into the known state, which must not change
			withCause.Cause = cause
			alerts[id] = &withCause
		}
	}
}

// failingTenants counts the tenants whose error rate has an open alert, by service.
func failingTenants(all []*Alert, services map[string]string) map[string]int {
	counts := map[string]int{}
	seen := map[[2]string]bool{}
	for _, a := range all {
		service, tenant := serviceOf(a, services), a.Labels["tenant"]
		if key := [2]string{service, tenant}; a.isOpen() && a.Kind == ErrorRate && tenant != "" && !seen[key] {
			seen[key] = true
			counts[service]++
		}
	}
	return counts
}

// isOpen reports whether the alert is pending, firing or recovering.
func (a *Alert) isOpen() bool { return a != nil && a.State != Resolved }

// causeWithin is how much later than its cause an alert may begin. A later one may have a cause of its own,
// and one message too many is better than a failure that nobody notices.
const causeWithin = 10 * time.Minute

// pendingHold is how long an alert that has fired waits for a cause that is only pending, and may never fire.
const pendingHold = 30 * time.Second

// coincides reports whether b can be the cause of a, by their states and times.
func coincides(b, a *Alert) bool {
	switch {
	case a.startedAt().After(b.startedAt().Add(causeWithin)):
		return false
	case b.isFiring(), a.outlasts(b):
		return true
	}
	hasWaited := a.isFiring() && a.Seen.Sub(a.Fired) >= pendingHold
	return b.State == Pending && !hasWaited
}

// startedAt returns when the alert fired or, before that, when its value first crossed the bound.
func (a *Alert) startedAt() time.Time {
	if a.Fired.IsZero() {
		return a.Since
	}
	return a.Fired
}

func serviceOf(a *Alert, services map[string]string) string {
	return cmp.Or(a.Labels["service"], services[a.Labels["route"]])
}

// fewTenants is the largest number of failing tenants whose alerts are sent beside that of the operation.
const fewTenants = 2

// causes reports whether b can explain a, by their kinds and labels.
func causes(b, a *Alert, services map[string]string, tenants map[string]int) bool {
	switch a.Kind {
	case ErrorRate:
		service := serviceOf(a, services)
		if service == "" || serviceOf(b, services) != service {
			return false
		}
		if b.Kind == UpstreamDown {
			return true
		}
		ofTenant, ofOperation := a.Labels["tenant"] != "", a.Labels["operation"] != ""
		switch {
		case b.Kind != ErrorRate, !ofTenant && !ofOperation:
			return false
		case b.Labels["tenant"] != "":
			return ofOperation
		case b.Labels["operation"] != "":
			return ofTenant && tenants[service] > fewTenants
		}
		return ofOperation || a.Labels["route"] == b.Labels["route"]
	case ErrorRise, LatencyRise:
		return explainsRise(b, a, services)
	case AuthFailures:
		return b.Kind == AuthRise
	case Bans:
		return b.Kind == Attacks
	case LimitsAlone:
		return b.Kind == RedisDown || b.Kind == NodeLost
	case LogsDropped:
		return b.Kind == Disk
	case Degraded:
		if isLostCounts(a.Kind, a.Labels) {
			return b.Kind == LimitsLost
		}
		return b.Kind == Disk && slices.Contains([]string{"disk", "sessions", "usage"}, a.Labels["what"])
	}
	return false
}

// pendingGrace is how long a pending alert outlasts a gap, counted from when it was last written.
const pendingGrace = time.Minute

// keepPending returns the next state of an alert whose values may have a gap, as while a node does not respond. A
// pending alert stays pending, so that its time does not start again.
func keepPending(was, next *Alert, now time.Time) *Alert {
	wasPending := was != nil && was.State == Pending
	wouldEnd := next == nil || next.State == Resolved
	if wasPending && wouldEnd && now.Sub(was.Seen) <= pendingGrace {
		return was
	}
	return next
}
