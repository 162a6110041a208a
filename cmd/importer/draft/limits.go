package draft

import (
	"fmt"
	"math"
	"slices"

	"sluice/conf"
)

// Unlimited is a quota for callers that had none before. Without it, the defaults of sluice would refuse requests
// that another gateway admits.
const Unlimited = 1_000_000_000

// withoutQuotas gives nobody a quota, as in gateways that have none by default.
func (d *Draft) withoutQuotas() {
	d.Quotas = "There were no quotas. Write the number of requests that each caller may make in an hour."
	d.Settings.Limits.Anonymous = &conf.Limit{Requests: Unlimited}
	if slices.ContainsFunc(d.Routes, func(e *Route) bool { return e.Value.Service != "" && e.Value.Auth != "none" }) {
		d.Settings.Tiers = map[string]conf.Tier{"standard": {Limit: conf.Limit{Requests: Unlimited}}}
	}
}

// Burst returns a limit that only bounds the rate: its window admits whatever the rate does. It keeps the concurrency
// limit of before, which may be nil. ok is false when before also has a burst, or counts other callers.
func Burst(before *conf.RouteLimit, rate conf.Rate, size int64, by string) (l *conf.RouteLimit, ok bool) {
	l = &conf.RouteLimit{By: by, Limit: conf.Limit{
		Requests: int64(math.Ceil(rate.PerSecond()*3600)) + size,
		Burst:    &conf.Burst{Rate: rate, Size: size},
	}}
	if before == nil {
		return l, true
	}
	if before.Burst != nil || before.By != by {
		return l, false
	}
	l.Concurrent = before.Concurrent
	return l, true
}

// Concurrent adds a concurrency limit to l, which may be nil. ok is false when l has one, or counts other callers.
func Concurrent(l *conf.RouteLimit, most int64, by string) (_ *conf.RouteLimit, ok bool) {
	if l == nil {
		l = &conf.RouteLimit{By: by, Limit: conf.Limit{Requests: Unlimited}}
	}
	if l.By != by || l.Concurrent != 0 {
		return l, false
	}
	l.Concurrent = min(max(most, 1), 1_000_000)
	return l, true
}

// shareLimits makes routes that count together in the source do so here. A limit by address that all routes have
// becomes limits.address. Of others it says that each route counts by itself.
func (d *Draft) shareLimits() {
	var limited []*Route
	proxied := 0
	for _, e := range d.Routes {
		if e.Off || e.Value.Service == "" {
			continue
		}
		proxied++
		if l := e.Value.Limit; l != nil && l.By == "" && e.Value.Auth == "none" {
			l.By = "address" // there is no tenant
		}
		if e.Counter != "" && e.Value.Limit != nil {
			limited = append(limited, e)
		}
	}
	for _, routes := range Groups(limited, func(e *Route) string { return e.Counter }) {
		name, first := routes[0].Counter, routes[0].Value.Limit
		switch {
		case len(routes) == 1:
		case len(routes) == proxied && first.By == "address":
			d.Settings.Limits.Address = &first.Limit
			for _, e := range d.Routes {
				if e.Counter == name {
					e.Value.Limit = nil
				}
			}
		default:
			routes[0].Remark(Remark{Why: fmt.Sprintf("the limit of %s counts for each of its %d routes by itself, "+
				"so callers may send more requests in total", name, len(routes)), Protects: true})
		}
	}
}
