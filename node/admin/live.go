package admin

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"sluice/internal/timetext"
	"sluice/telemetry/series"
)

// Live gives access to the traffic of the last day. With cluster, it covers every node that responds within a
// second; the others are returned as missing.
type Live interface {
	// Window covers the time d up to now, without its last part, whose length is skip.
	Window(ctx context.Context, d, skip time.Duration, cluster bool) LiveWindow
	History(ctx context.Context, k series.Key, d time.Duration, cluster bool) LiveHistory
}

// LiveWindow is the traffic of the time d up to now.
type LiveWindow struct {
	Report         *series.Report
	Nodes, Missing []string
}

// LiveHistory is the traffic of one series in steps. Steps without traffic are left out.
type LiveHistory struct {
	Starts         []int64 // Unix seconds
	Points         []*series.Point
	Nodes, Missing []string
}

// Traffic is the traffic of one series in /api/v1/live.
type Traffic struct {
	Name            string            `json:"name,omitempty"`
	Requests        uint64            `json:"requests"`
	Rate            float64           `json:"rate"` // requests per second
	Status          map[string]uint64 `json:"status"`
	ErrorRatio      float64           `json:"error_ratio"` // of 5xx
	Limited         uint64            `json:"limited"`
	Unauthenticated uint64            `json:"unauthenticated"`
	Forbidden       uint64            `json:"forbidden"`
	BytesIn         uint64            `json:"bytes_in"`
	BytesOut        uint64            `json:"bytes_out"`
	P50             float64           `json:"p50_ms"`
	P90             float64           `json:"p90_ms"`
	P95             float64           `json:"p95_ms"`
	P99             float64           `json:"p99_ms"`
}

var classNames = [...]string{"1xx", "2xx", "3xx", "4xx", "5xx", "other"}

func traffic(name string, p *series.Point, covered time.Duration) Traffic {
	n := p.Requests()
	t := Traffic{
		Name: name, Requests: n, Status: map[string]uint64{},
		Limited: p.Limited, Unauthenticated: p.Unauthenticated, Forbidden: p.Forbidden, BytesIn: p.BytesIn,
		BytesOut: p.BytesOut,
	}
	for i, c := range p.Classes {
		if c > 0 {
			t.Status[classNames[i]] = c
		}
	}
	if n > 0 {
		t.ErrorRatio = float64(p.Classes[series.Class5xx]) / float64(n)
	}
	if covered > 0 {
		t.Rate = rounded(float64(n) / covered.Seconds())
	}
	for q, ms := range map[float64]*float64{.5: &t.P50, .9: &t.P90, .95: &t.P95, .99: &t.P99} {
		*ms = rounded(p.Latency.Quantile(q).Seconds() * 1000)
	}
	return t
}

// rounded keeps three decimals, because more would suggest a precision that the values do not have.
func rounded(x float64) float64 { return math.Round(x*1000) / 1000 }

// Limits of the parameters.
const (
	minLive = time.Second
	maxLive = 24 * time.Hour
	maxTop  = 1000
)

// window returns the parameters window and scope.
func (c *call) window(byDefault time.Duration) (d time.Duration, cluster bool, err error) {
	var faults faultList
	d = byDefault
	if text := c.query("window"); text != "" {
		d, err = time.ParseDuration(text)
		if err != nil || d < minLive || d > maxLive {
			faults.parameter("window", "is not a duration from 1s to 24h, such as 30s or 5m")
		}
	}
	cluster = faults.scope(c.r.URL.Query()) != "node"
	return d, cluster, faults.err()
}

// LiveTraffic is the response to GET /api/v1/live.
type LiveTraffic struct {
	Time    time.Time `json:"time"`
	Seconds float64   `json:"seconds"` // that the numbers cover
	Nodes   []string  `json:"nodes"`
	Missing []string  `json:"missing"`
	Total   Traffic   `json:"total"`
	Routes  []Traffic `json:"routes"`
	Tenants []Traffic `json:"tenants"`
}

// liveReport returns the traffic that the parameters window, scope and until select.
func (c *call) liveReport() (LiveWindow, error) {
	d, cluster, err := c.window(time.Minute)
	if err != nil {
		return LiveWindow{}, err
	}
	var skip time.Duration
	if text := c.query("until"); text != "" {
		until, err := timetext.Parse(text)
		if err != nil {
			return LiveWindow{}, badParameter("until", err.Error())
		}
		skip = max(0, time.Since(until))
	}
	return c.s.deps.Live.Window(c.r.Context(), d, skip, cluster), nil
}

func (s *Server) liveWindow(c *call) error {
	w, err := c.liveReport()
	if err != nil {
		return err
	}
	var faults faultList
	top := faults.wholeNumber(c.r.URL.Query(), "top", liveTop, 1, maxTop)
	if len(faults) > 0 {
		return invalid(faults...)
	}
	return c.ok(liveOf(w, top))
}

// liveOf returns the totals, and the top busiest routes and tenants.
func liveOf(w LiveWindow, top int) LiveTraffic {
	a := LiveTraffic{
		Time: time.Now().UTC(), Seconds: w.Report.Covered.Seconds(), Nodes: w.Nodes, Missing: NotNil(w.Missing),
		Routes: []Traffic{}, Tenants: []Traffic{},
	}
	total := new(series.Point)
	for k, p := range w.Report.Series {
		switch k.Kind {
		case series.Total:
			total = p
		case series.Route:
			a.Routes = append(a.Routes, traffic(k.Name, p, w.Report.Covered))
		case series.Tenant:
			a.Tenants = append(a.Tenants, traffic(k.Name, p, w.Report.Covered))
		}
	}
	a.Total = traffic("", total, w.Report.Covered)
	for _, list := range []*[]Traffic{&a.Routes, &a.Tenants} {
		slices.SortFunc(*list, func(x, y Traffic) int {
			return cmp.Or(cmp.Compare(y.Requests, x.Requests), cmp.Compare(x.Name, y.Name))
		})
		*list = (*list)[:min(top, len(*list))]
	}
	return a
}

var liveKinds = map[string]series.Kind{
	"total": series.Total, "route": series.Route, "tenant": series.Tenant, "operation": series.Operation,
}

// TrafficHistory is the response to GET /api/v1/live/history.
type TrafficHistory struct {
	Seconds float64       `json:"step_seconds"`
	Nodes   []string      `json:"nodes"`
	Missing []string      `json:"missing"`
	Steps   []historyStep `json:"steps"`
}

type historyStep struct {
	Time time.Time `json:"time"`
	Traffic
}

func (s *Server) liveHistory(c *call) error {
	d, cluster, err := c.window(time.Hour)
	if err != nil {
		return err
	}
	kind, ok := liveKinds[cmp.Or(c.query("kind"), "total")]
	if !ok {
		return badParameter("kind", "is not total, route, tenant or operation")
	}
	name := c.query("name")
	if (kind == series.Total) != (name == "") {
		return badParameter("name", "names the route or the tenant; total has none")
	}
	switch tenant, service := c.query("tenant"), c.query("service"); {
	case (kind == series.Operation) != (service != ""):
		return badParameter("service", "names the service of an operation; other kinds have none")
	case tenant != "" && kind != series.Route:
		return badParameter("tenant", "is only for the kind route")
	case tenant != "":
		kind, name = series.TenantRoute, series.Joined(tenant, name)
	case service != "":
		name = series.Joined(service, name)
	}
	h := s.deps.Live.History(c.r.Context(), series.Key{Kind: kind, Name: name}, d, cluster)
	step := series.StepFor(d)
	return c.ok(TrafficHistory{Seconds: step.Seconds(), Nodes: h.Nodes, Missing: NotNil(h.Missing),
		Steps: stepsOf(h, step)})
}

func stepsOf(h LiveHistory, step time.Duration) []historyStep {
	steps := []historyStep{}
	for i, p := range h.Points {
		steps = append(steps, historyStep{time.Unix(h.Starts[i], 0).UTC(), traffic("", p, step)})
	}
	return steps
}
