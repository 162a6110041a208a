package kong

import (
	"cmp"
	"slices"
	"time"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// window is a number of requests in a time.
type window struct {
	requests, seconds int64
}

// periods are the windows of rate-limiting in seconds.
var periods = map[string]int64{
	"second": 1, "minute": 60, "hour": 3600, "day": 86400, "month": 30 * 86400, "year": 365 * 86400,
}

// rateLimiting carries over the limits of both plugins. The longest window is the quota; the shortest one bounds how
// fast it is used.
func rateLimiting(m *migration, config draft.Value, e *draft.Route) {
	var windows []window
	for name, seconds := range periods {
		if n := config.Get(name).Int(); n > 0 {
			windows = append(windows, window{n, seconds})
		}
	}
	limits, sizes := config.Get("limit").List(), config.Get("window_size").List()
	for i := range min(len(limits), len(sizes)) {
		if n, seconds := limits[i].Int(), sizes[i].Int(); n > 0 && seconds > 0 {
			windows = append(windows, window{n, seconds})
		}
	}
	if len(windows) == 0 {
		e.Warn(m.source, "write the limit: there is no number of requests here")
		return
	}
	slices.SortFunc(windows, func(a, b window) int { return cmp.Compare(a.seconds, b.seconds) })
	long, short := windows[len(windows)-1], windows[0]
	l := new(conf.RouteLimit)
	l.Requests = min(long.requests, draft.Unlimited)
	l.Per = conf.Period(time.Duration(min(long.seconds, 366*86400)) * time.Second)
	if len(windows) > 1 {
		l.Burst = &conf.Burst{Rate: conf.Rate(float64(short.requests) / float64(short.seconds)), Size: short.requests}
		e.Note(m.source, "the shortest window becomes a burst, which refills while it is used: after a pause, that "+
			"window admits up to twice its limit; lower burst.size to admit less")
	}
	if len(windows) > 2 {
		e.Warn(m.source,
			"a limit has one window and a burst; the windows between the longest and the shortest are missing")
	}
	switch by := cmp.Or(config.Get("limit_by").Text(), config.Get("identifier").Text(), "consumer"); by {
	case "ip":
		l.By = "address"
	case "service":
		l.By = "route"
	case "path", "header":
		l.By = "address"
		e.Warn(m.source, "callers are counted by address, and not by "+by)
	case "credential", "consumer-group":
		e.Note(m.source, "callers are counted by tenant, and not by "+by)
	}
	if e.Value.Limit != nil {
		e.Note(m.source, "a route has one limit; this replaces an earlier one")
	}
	e.Value.Limit = l // callers without a tenant count by address, as in Kong
}

func requestSize(_ *migration, config draft.Value, e *draft.Route) {
	n := cmp.Or(config.Get("allowed_payload_size").Int(), 128) // Kong's default
	units := map[string]conf.Size{"bytes": 1, "kilobytes": 1 << 10}
	unit := cmp.Or(units[config.Get("size_unit").Text()], 1<<20)
	e.Value.MaxBody = conf.Size(min(n, 1<<30)) * unit
}
