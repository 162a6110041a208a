package quota

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/must"
	"sluice/internal/shardmap"
	"sluice/internal/testkit/midnight"
	"sluice/limiter"
	"sluice/proxy/body"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/meter"
	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/telemetry"
	"sluice/telemetry/usage"
	"sluice/tenant/auth"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

const planRoutes = `
listeners: [{address: ":0"}]
auth: {api_keys: {}}
services: {app: {upstreams: ["http://127.0.0.1:9"]}}
routes:
  - {name: chat, path: /chat, service: app, cost: {from: header:X-Cost, unit: USD, hold: "0.01", quota: false}}
  - {name: rows, path: /rows, service: app, cost: {from: header:X-Cost, unit: USD, decimals: 2, quota: false}}
  - {name: export, path: /export, service: app, limit: {requests: 2, per: 300d}}
  - {name: five, path: /five, service: app, cost: 5}
  - {name: rest, path: /*, service: app}
`

// customer is the tenant acme, whose tier has a list of limits. Its requests go through their limits as in the pipeline.
type customer struct {
	t      *testing.T
	caller caller.Caller
	doc    *conf.Document
	limits Limits
	routes []*Route
	reused exchange

	settings store.Tenant
	account  store.Object
	changes  int64
	counted  []usage.Cell
}

// newCustomer compiles a tier with these limits. more are further sections, or routes if it begins with a space.
func newCustomer(t *testing.T, limits, more string) *customer {
	t.Helper()
	midnight.Avoid(t, time.Minute, time.FixedZone("JST", 9*3600)) // some plans have the zone of Tokyo
	metrics := telemetry.NewMetrics(telemetry.MetricsOptions{})
	node := &Node{
		Limiter: limiter.New(limiter.Options{}), Metrics: metrics, Usage: usage.NewCounter(metrics.Stripes()),
		Log: slog.New(slog.DiscardHandler),
	}
	c := &customer{
		t: t, doc: conftest.Document(t, "tiers:\n  standard: {limits: ["+limits+"]}"+planRoutes+more),
		caller: caller.Caller{Tenant: "acme", Tier: "standard", Identity: &auth.Identity{Tenant: "acme"}},
	}
	var problems conf.Problems
	c.limits, problems = Compile(c.doc, node, 1)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	for i := range c.doc.Routes {
		rt, err := c.limits.CompileRoute(&c.doc.Routes[i], plan.NamesakesIn(c.doc.Routes), slices.Values(c.routes))
		if err != nil {
			t.Fatal(err)
		}
		c.routes = append(c.routes, rt)
	}
	return c
}

func (c *customer) compiler() *PolicyCompiler {
	return &PolicyCompiler{Limits: &c.limits, Doc: c.doc, HasRoute: func(name string) bool {
		return slices.ContainsFunc(c.doc.Routes, func(r conf.Route) bool { return r.Name == name })
	}}
}

// use replaces the tenant's settings or its account. A nil body deletes the account.
func (c *customer) use(kind string, body any) {
	c.t.Helper()
	c.changes++
	atMS := time.Now().UnixMilli() + c.changes
	switch {
	case kind == store.KindTenant:
		c.settings = body.(store.Tenant)
	case body == nil:
		c.account = store.Object{UpdatedMS: atMS}
	default:
		c.account = store.Object{Kind: kind, ID: "acme", UpdatedMS: atMS, Body: must.JSON(body)}
	}
	own, err := c.compiler().Tenant(&c.settings, atMS, c.account, store.Object{})
	if err != nil {
		c.t.Fatal(err)
	}
	c.limits.Tenants = with(c.limits.Tenants, "acme", own)
}

// with returns m with a value, or without the key if that is nil.
func with[V any](m shardmap.Map[*V], key string, value *V) shardmap.Map[*V] {
	e := m.Edit()
	shardmap.SetOrDelete(e, key, value)
	return e.Map
}

// answer is a response.
type answer struct {
	StatusCode int
	Header     http.Header
	body       string
}

// limits returns the status, the remaining quota and the limit.
func limits(a answer) string {
	return fmt.Sprintf("%d %s/%s", a.StatusCode, a.Header.Get("X-RateLimit-Remaining"), a.Header.Get("X-RateLimit-Limit"))
}

// call charges and settles a request. The service reports the parameter n as its cost.
func (c *customer) call(target string) answer { return c.callWith(target, served) }

// ending is what becomes of an admitted request.
type ending struct {
	status    int // of the service; 0: it does not respond
	by        outcome.Cause
	delivered outcome.Delivery
}

var served = ending{status: http.StatusOK}

func (c *customer) callWith(target string, end ending) answer {
	defer c.reused.Reset()
	return c.begin(&c.reused, target)(end)
}

// exchange has what the pipeline keeps for a request.
type exchange struct {
	Admission
	Payment
}

// begin charges a request. The function that it returns ends the request, unless that was rejected.
func (c *customer) begin(x *exchange, target string) func(ending) answer {
	r, w := httptest.NewRequest(http.MethodGet, target, nil), httptest.NewRecorder()
	head := &inbound.Head{HTTP: r, Path: r.URL.Path, Start: time.Now()}
	i := slices.IndexFunc(c.routes, func(rt *Route) bool { return rt.path == head.Path })
	if i < 0 {
		i = slices.IndexFunc(c.routes, func(rt *Route) bool { return rt.path == "/*" })
	}
	x.Open(&c.limits, &c.caller, &telemetry.Record{Time: head.Start, Method: r.Method}, head)
	x.UseRoute(c.routes[i], nil)
	payment, rej := x.Charge(r.Method, new(body.Request))
	x.Payment = payment
	return func(end ending) answer {
		if rej != nil {
			response := rej.Prepare(w.Header(), reject.Request{HTTP: r}, nil)
			x.Standing().SetHeaders(w.Header())
			response.Write(w)
			x.End(outcome.Outcome{By: outcome.Rejection})
			x.Book(x.Close(meter.Outcome{}))
			return answer{w.Code, w.Header().Clone(), w.Body.String()}
		}
		w.Header().Set("X-Cost", r.URL.Query().Get("n"))
		if end.status >= http.StatusInternalServerError {
			x.End(outcome.Outcome{By: end.by, Delivered: end.delivered})
		}
		if end.status != 0 {
			x.MeterResponse(end.status, w.Header())
			x.Standing().SetHeaders(w.Header())
			w.WriteHeader(end.status)
		}
		x.End(outcome.Outcome{By: end.by, Delivered: end.delivered})
		x.Book(x.Close(meter.Outcome{Sent: true, Complete: end.status != 0, Left: end.by == outcome.Client}))
		return answer{w.Code, w.Header().Clone(), w.Body.String()}
	}
}

func (c *customer) buckets() []Bucket {
	p := c.limits.PlanOf("acme", "standard", time.Now())
	return p.Buckets(slices.Values(c.routes))
}

// expect sends a request for each status.
func (c *customer) expect(path string, statuses ...int) (last answer) {
	c.t.Helper()
	for i, want := range statuses {
		last = c.call(path)
		if last.StatusCode != want {
			c.t.Fatalf("request %d to %s: %d %s, want %d", i+1, path, last.StatusCode, last.body, want)
		}
	}
	return last
}

// has checks the used amount of each bucket, in steps.
func (c *customer) has(want string) {
	c.t.Helper()
	var got []string
	for _, b := range c.buckets() {
		if used := b.Used(c.limits.node.Limiter.Usage(b.Rule, b.Key).Used); used > 0 {
			got = append(got, fmt.Sprintf("%s %d/%d", b.Name, used, b.Size))
		}
	}
	if strings.Join(got, ", ") != want {
		c.t.Errorf("used: %s\nwant: %s", strings.Join(got, ", "), want)
	}
}

// invoice returns the amount of a reserve in usage reports.
func (c *customer) invoice(kind, limit, unit string) string {
	c.counted = append(c.counted, c.limits.node.Usage.Collect()...)
	var cells []usage.Cell
	for _, cell := range c.counted {
		if cell.Unit == usage.ReserveUnit(kind, limit, unit) {
			cells = append(cells, usage.Cell{Cost: cell.Cost})
		}
	}
	return usage.Merge(append(cells, usage.Cell{}))[0].Cost.String()
}

func booking(id, limit string, amount float64, unit string, lasts time.Duration) store.Booking {
	return store.Booking{ID: id, Limit: limit, Amount: amount, Unit: unit, At: time.Unix(1e9, 0), Until: time.Now().Add(lasts)}
}
