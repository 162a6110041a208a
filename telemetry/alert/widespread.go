package alert

import (
	"slices"
	"time"

	"sluice/telemetry/series"
)

// A rule with the option widespread does not begin an alert for a few failures, which happen by chance, or for the
// failures of one tenant, which get a ticket. The option does not change when an alert ends, because a page would
// otherwise flap whenever a second tenant comes and goes.

// leastFailures is how many requests of a route must fail within the period of such a rule.
const leastFailures = 5

// leastServed is how many successes other tenants need within that period to count as served. A probe has fewer.
const leastServed = 5

// tenantErrors is the name of the rule whose ticket takes the place of such a rule's alert.
const tenantErrors = "tenant_errors"

// narrowFaults are the faults of one evaluation that are not widespread. The keys are the ids of alerts.
type narrowFaults struct {
	routes  map[string]bool   // alerts that must not begin, although they are beyond their threshold
	overdue map[string]bool   // alerts that must fire now, because no ticket has taken their place
	tickets map[string]bool   // alerts of tenants that take the place of a route's
	samples map[string]Sample // of such tenants, which may have fewer requests than their rule needs
}

// streak is a time in which a route has been beyond its threshold at every evaluation, with enough failures.
type streak struct {
	since  time.Time
	excuse string // the id of the ticket of the last tenant without which the rule did not hold; "": there was none
}

// isReported reports whether the ticket of the excuse has fired, or has been pending for nearly the whole streak. That
// is not so if a fault for all hits one tenant after the other.
func (s streak) isReported(r *Rule, ticket *Alert, now time.Time) bool {
	pendingSince := now
	if ticket.isOpen() {
		if ticket.isFiring() {
			return true
		}
		pendingSince = ticket.Since
	}
	return s.excuse != "" && pendingSince.Sub(s.since) <= r.Fire.For/4
}

// findNarrowFaults applies the option widespread of all rules.
func (e *Evaluator) findNarrowFaults(c *Config, m *Measurements, known map[string]*Alert, now time.Time) narrowFaults {
	found := narrowFaults{map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]Sample{}}
	before := e.streaks
	e.streaks = map[string]streak{}
	silencesOfAllTenants := slices.DeleteFunc(e.Silences(), func(s Silence) bool {
		return s.Rule != tenantErrors || s.Labels["tenant"] != ""
	})
	for i := range c.Rules {
		r := &c.Rules[i]
		report := m.Reports[r.Over]
		if !r.Widespread || report == nil {
			continue
		}
		for key, p := range report.Series {
			if !r.covers(key) {
				continue
			}
			share, ok := r.value(p, report.Covered, 0)
			if !ok || r.Clear.Matches(share) {
				continue
			}
			id := identify(r.Name, clipped(labelsOf(key)))
			mayBegin := r.Fire.Matches(share) && !known[id].isSent()
			f := failuresOf(report, key)
			ticketID, ticket := c.ticketFor(f.worst, m, r.Fire.For)
			mayExcuse := false
			switch {
			case mayBegin && f.all < leastFailures:
				found.routes[id] = true
			case mayBegin:
				s, ok := before[id]
				if !ok {
					s.since = now
				}
				isSilenced := matched(silencesOfAllTenants, &Alert{Rule: tenantErrors, Labels: ticket.Labels})
				mayExcuse = ticket.isDue && f.areMostlyOneTenants() && !isSilenced && !e.admitsVisitors(key.Name)
				isExcused := mayExcuse && f.spareOthers(r)
				if isExcused {
					s.excuse = ticketID
				}
				e.streaks[id] = s
				found.tickets[s.excuse] = true
				isHeldBack := known[id] != nil && known[id].isFiring() // its streak is that of its cause
				found.overdue[id] = !isHeldBack && now.Sub(s.since) >= r.Fire.For && !s.isReported(r, known[s.excuse], now)
				found.routes[id] = isExcused && !found.overdue[id]
			}
			// A ticket that has begun lasts as long as the route's alert would, so it survives a varying share.
			if ticket.hasValue && (mayExcuse || known[ticketID].isOpen()) {
				found.samples[ticketID] = ticket.Sample
			}
		}
	}
	return found
}

func (e *Evaluator) admitsVisitors(route string) bool {
	return e.o.AdmitsVisitors != nil && e.o.AdmitsVisitors(route)
}

// routeFailures says how the 5xx of a route are spread over its tenants.
type routeFailures struct {
	all     uint64     // also those without a tenant
	worst   series.Key // the series of the tenant that has the most; zero: no tenant has any
	ofWorst uint64

	// othersServed counts the successes of all other tenants. A redirect or a 4xx is none, because the gateway sends
	// these without asking the service, also to anonymous visitors of a tenant's domain.
	othersServed uint64
}

func failuresOf(report *series.Report, route series.Key) routeFailures {
	f := routeFailures{all: pointOf(report, route).Classes[series.Class5xx]}
	served := func(p *series.Point) uint64 { return p.Classes[series.Class1xx] + p.Classes[series.Class2xx] }
	for key, p := range report.Series {
		if _, name := series.Parts(key.Name); key.Kind != series.TenantRoute || name != route.Name {
			continue
		}
		f.othersServed += served(p)
		failed := p.Classes[series.Class5xx]
		if failed > f.ofWorst || (failed == f.ofWorst && key.Name < f.worst.Name) {
			f.worst, f.ofWorst = key, failed
		}
	}
	f.othersServed -= served(pointOf(report, f.worst))
	f.ofWorst = min(f.ofWorst, f.all) // the two series are not read at the same instant
	return f
}

func (f routeFailures) areMostlyOneTenants() bool { return f.ofWorst > f.all-f.ofWorst }

// spareOthers reports whether other tenants are served, and the rule does not hold without the worst one. The rest of
// the failures is compared only with the successes of other tenants, so that no stranger can dilute it.
func (f routeFailures) spareOthers(r *Rule) bool {
	rest := f.all - f.ofWorst
	return f.othersServed >= leastServed && !r.Fire.Matches(float64(rest)/float64(rest+f.othersServed))
}

// ticketSample is what the rule tenant_errors measures for a tenant on a route.
type ticketSample struct {
	Sample
	hasValue bool
	isDue    bool // the value is beyond the threshold
}

// ticketFor returns the id and the sample of the alert of tenant_errors for a tenant on a route. The default rule needs
// no minimum of requests here. One that an operator has written keeps its meaning, so it may have no ticket, or
// none within the time that a page would take.
func (c *Config) ticketFor(pair series.Key, m *Measurements, within time.Duration) (id string, t ticketSample) {
	i := slices.IndexFunc(c.Rules, func(r Rule) bool { return r.Name == tenantErrors && r.Kind == ErrorRate })
	if i < 0 {
		return "", t
	}
	r := c.Rules[i]
	report := m.Reports[r.Over]
	if report == nil || !r.covers(pair) {
		return "", t
	}
	if r.Source == "default" {
		r.Requests = 1
	} else if r.Fire.For > within {
		return "", t
	}
	t.Labels, t.Covered = clipped(labelsOf(pair)), report.Covered
	t.failures = pointOf(report, pair).Classes[series.Class5xx]
	t.Value, t.hasValue = r.value(pointOf(report, pair), report.Covered, 0)
	t.isDue = t.hasValue && r.Fire.Matches(t.Value)
	return identify(r.Name, t.Labels), t
}
