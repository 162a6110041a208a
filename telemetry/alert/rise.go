package alert

import (
	"math"
	"slices"
	"time"

	"sluice/telemetry/series"
)

// A rise compares a series with its own past. A fixed bound misses a fast route that becomes five times slower, and
// a fixed number of requests misses a small tenant whose every request fails.

const (
	// pastSpan is how far back the past reaches, and for how long an alert keeps the past that it began with. The
	// fault becomes part of the past, and would otherwise soon look usual.
	pastSpan = 24 * time.Hour
	// longFactor is the length of the period for series with few requests, as a multiple of the rule's.
	longFactor = 10
	// Lower usual values count as these, because a multiple of almost nothing harms nobody.
	leastErrors, leastLatencySec = 0.002, 0.05
	// leastBad is the smallest number of failed or slow requests that can be a rise.
	leastBad = 5
	// chance is the highest probability with which the past would have produced a rise.
	chance = 1e-5
)

func isRise(kind string) bool { return kind == ErrorRise || kind == LatencyRise }

// long returns the period that a rise looks at when the rule's own has too few requests.
func (r *Rule) long() time.Duration { return min(longFactor*r.Over, pastSpan) }

// past is the traffic of the day before a rule's long period.
type past struct {
	report *series.Report
	at     time.Time
}

// periods returns the periods whose requests the rules need now. A day takes long to add up, so it is needed only
// once in each rule's period.
func (e *Evaluator) periods(c *Config, now time.Time) Periods {
	periods := Periods{}
	var riseKinds []series.Kind
	pastDue := c != e.pastsFor
	for i := range c.Rules {
		r := &c.Rules[i]
		if r.onRequests() {
			periods.add(r.Over, r.seriesKinds())
		}
		if r.Widespread {
			periods.add(r.Over, []series.Kind{series.TenantRoute})
		}
		if isRise(r.Kind) {
			periods.add(r.long(), r.seriesKinds())
			riseKinds = append(riseKinds, r.seriesKinds()...)
			pastDue = pastDue || now.Sub(e.pasts[r.Over].at) >= r.Over
		}
	}
	if pastDue || periods[pastSpan] != nil { // any report of the day renews all pasts
		periods.add(pastSpan, riseKinds)
	}
	return periods
}

// addPasts gives the measurements the past for each rise.
func (e *Evaluator) addPasts(c *Config, m *Measurements, now time.Time) {
	kept := map[time.Duration]past{}
	m.pasts = map[time.Duration]*series.Report{}
	for i := range c.Rules {
		r := &c.Rules[i]
		if _, done := kept[r.Over]; done || !isRise(r.Kind) {
			continue
		}
		p := e.pasts[r.Over]
		if day, long := m.Reports[pastSpan], m.Reports[r.long()]; day != nil && long != nil {
			p = past{&series.Report{Series: make(map[series.Key]*series.Point, len(day.Series))}, now}
			for k, all := range day.Series {
				before := *all
				before.Subtract(pointOf(long, k))
				p.report.Series[k] = &before
			}
		}
		kept[r.Over], m.pasts[r.Over] = p, p.report
	}
	e.pasts, e.pastsFor = kept, c
}

func pointOf(r *series.Report, k series.Key) *series.Point {
	if p := r.Series[k]; p != nil {
		return p
	}
	return &noTraffic
}

// noTraffic stands for a series that a report lacks. It is only read.
var noTraffic series.Point

// rises returns a sample for each series that has risen, or whose alert fires.
func (r *Rule) rises(m *Measurements, known map[string]*Alert, now time.Time) (samples []Sample) {
	short, long := m.Reports[r.Over], m.Reports[r.long()]
	before := m.pasts[r.Over]
	if short == nil || long == nil || before == nil {
		return nil
	}
	tenants := map[string]int{} // that have a sample, by route
	open := r.openRises(known, now)
	for k := range long.Series {
		if !r.covers(k) {
			continue
		}
		var was *Alert
		if len(open) > 0 { // usually there is none, which spares hundreds of series their labels and ids
			was = open[identify(r.Name, clipped(labelsOf(k)))]
		}
		s, ok := r.rise(k, short, long, pointOf(before, k), was)
		if !ok {
			continue
		}
		s.Labels = clipped(labelsOf(k))
		samples = append(samples, s)
		if k.Kind == series.TenantRoute {
			tenants[s.Labels["route"]]++
		}
	}
	// What many tenants of a route have is a fault of the route. So is what a tenant has only after the route's alert
	// has fired: as the fault enters their pasts, tenants stop counting as risen one by one.
	return slices.DeleteFunc(samples, func(s Sample) bool {
		if r.By != "" || s.Labels["tenant"] == "" {
			return false
		}
		route := known[identify(r.Name, map[string]string{"route": s.Labels["route"]})]
		named := route != nil && route.isFiring() && (r.Kind == LatencyRise || route.Cause != r.Name)
		afterRoute := named && !known[identify(r.Name, s.Labels)].isOpen()
		return tenants[s.Labels["route"]] > fewTenants || afterRoute
	})
}

// openRises returns the open alerts of the rule that still keep the past that they began with, by id.
func (r *Rule) openRises(known map[string]*Alert, now time.Time) map[string]*Alert {
	open := map[string]*Alert{}
	for id, a := range known {
		if a.Rule == r.Name && a.keepsUsual(now) {
			open[id] = a
		}
	}
	return open
}

// keepsUsual reports whether the alert is still compared with the past that it began with. a may be nil.
func (a *Alert) keepsUsual(now time.Time) bool { return a.isOpen() && now.Sub(a.Began) <= pastSpan }

// covers reports whether a rule looks at a series.
func (r *Rule) covers(k series.Key) bool {
	return slices.Contains(r.seriesKinds(), k.Kind) && (r.Only == "" || r.Only == k.Name)
}

// rise compares the requests of the rule's period, or else those of its long period, with the past. was is the open
// alert of the series, or nil.
func (r *Rule) rise(
	key series.Key, period, longPeriod *series.Report, before *series.Point, was *Alert,
) (s Sample, ok bool) {
	short, long := pointOf(period, key), pointOf(longPeriod, key)
	switch {
	case was != nil:
		s.Usual = was.Usual
	case r.Kind == LatencyRise && before.Latency.Count() < r.Requests:
		return s, false // without a past, no duration is known to be wrong; an error is
	default:
		s.Usual = math.Round(level(r.Kind, before)*1e6) / 1e6
	}
	usual := usualLevel(r.Kind, s.Usual)
	bad := func(p *series.Point) float64 { // the failed requests, or those beyond the bound
		if r.Kind == ErrorRise {
			return float64(p.Classes[series.Class5xx])
		}
		bound := time.Duration(r.Fire.Value * usual * float64(time.Second))
		return math.Round(p.Latency.Above(bound) * float64(p.Latency.Count()))
	}
	// One bad request in a hundred is assumed, which matters only for a short past.
	expected := (bad(before) + 1) / float64(before.Requests()+100)
	n, k := float64(short.Requests()), bad(short)
	// The long period may have a fault that is over. The rule's period tells which of the two rates holds now.
	lasts := logLikelihood(k, n*bad(long)/float64(max(long.Requests(), 1)), n*expected)
	from := longPeriod
	switch {
	case isSignificant(k, n, expected):
		from = period
	case was != nil && was.isFiring():
		stillRecovering := was.State == Recovering && lasts < 0
		if lasts < -3 || stillRecovering {
			from = period
		}
	case k == 0 || lasts < 0 || !isSignificant(bad(long), float64(long.Requests()), expected):
		return s, false
	}
	s.Value = level(r.Kind, pointOf(from, key)) / usual
	s.Covered = from.Covered
	return s, true
}

// level returns what a rise of this kind compares.
func level(kind string, p *series.Point) float64 {
	if kind == LatencyRise {
		return p.Latency.Quantile(.95).Seconds()
	}
	return float64(p.Classes[series.Class5xx]) / float64(max(p.Requests(), 1))
}

// usualLevel returns the level of which the value of a rise is a multiple.
func usualLevel(kind string, usual float64) float64 {
	if kind == LatencyRise {
		return max(usual, leastLatencySec)
	}
	return max(usual, leastErrors)
}

// isSignificant reports whether k bad requests of n are too many for the probability p, by Chernoff's bound on the tail
// of the binomial distribution.
func isSignificant(k, n, p float64) bool {
	if k < leastBad || k <= n*p {
		return false
	}
	exponent := k * math.Log(k/(n*p))
	if k < n {
		exponent += (n - k) * math.Log((n-k)/(n*(1-p)))
	}
	return math.Exp(-exponent) < chance
}

// logLikelihood returns the logarithm of how much likelier k events are when risen are due than when usual are,
// by the Poisson distribution.
func logLikelihood(k, risen, usual float64) float64 {
	if k == 0 || risen == 0 {
		return usual - risen
	}
	return k*math.Log(risen/usual) + usual - risen
}

// explainsRise reports whether b explains the rise a. An error rate comes before a rise of errors. Of rises, the
// one that names the fault best comes first: the tenant and the operation for errors, and the operation for durations.
func explainsRise(b, a *Alert, services map[string]string) bool {
	route, other := a.Labels["route"], b.Labels["route"]
	tenant, others := a.Labels["tenant"], b.Labels["tenant"]
	service := serviceOf(a, services)
	switch {
	case tenant != "" && others != "" && tenant != others:
		return false
	case others != "" && a.subject() == "operation" && a.Kind == LatencyRise: // it may be slow for all
		return false
	case route != "" && other != "":
		if route != other {
			return false
		}
	case service == "" || service != serviceOf(b, services):
		return false
	}
	if b.Kind != a.Kind {
		return b.Kind == UpstreamDown || (a.Kind == ErrorRise && b.Kind == ErrorRate)
	}
	order := []string{"tenant", "operation", "route"}
	if a.Kind == LatencyRise {
		order = []string{"operation", "route", "tenant"}
	}
	return slices.Index(order, b.subject()) < slices.Index(order, a.subject())
}

// subject returns the narrowest label of a rise.
func (a *Alert) subject() string {
	for _, label := range []string{"tenant", "operation"} {
		if a.Labels[label] != "" {
			return label
		}
	}
	return "route"
}
