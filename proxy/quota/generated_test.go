package quota

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/must"
	"sluice/internal/shardmap"
	"sluice/limiter"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

const generatedTiers = `
tiers:
  standard: {requests: 10, burst: {rate: 5/s}}
  small: {requests: 40, per: day, concurrent: 3}
`

const generatedLists = `  pro:
    limits:
      - {requests: 20, concurrent: 4}
      - {name: monthly, requests: 500, per: month, overage: 50}
      - {name: exports, requests: 0, per: 30d, routes: [export]}
      - {name: ai, budget: 2.5, unit: USD, per: week}
  team:
    limits:
      - {name: base, requests: 900, per: month, time_zone: Asia/Tokyo}
      - {name: monthly, requests: 30, per: 1m}
`

const generatedRoutes = `
listeners: [{address: ":0"}]
auth: {api_keys: {}}
services: {app: {upstreams: ["http://127.0.0.1:9"]}}
routes:
  - {name: export, path: /export, service: app, limit: {requests: 6, per: month, tiers: {small: 60}}}
  - {name: user, path: /user, service: app, limit: {requests: 7, by: subject}}
  - {name: all, path: /all, service: app, limit: {requests: 8, by: route, per: 1m}}
  - {name: chat, path: /chat, service: app, cost: {from: header:X-Cost, unit: USD, quota: false}, limit: {budget: 1.5, per: day}}
  - {name: rest, path: /*, service: app}
`

// generator makes the settings of tenants from a seed.
type generator struct {
	*rand.Rand
	now time.Time
}

func pick[T any](g generator, values ...T) T { return values[g.IntN(len(values))] }

// sometimes calls f for one tenant in four.
func (g generator) sometimes(f func()) {
	if g.IntN(4) == 0 {
		f()
	}
}

func (g generator) past() time.Time {
	return g.now.Add(-time.Duration(1+g.IntN(999))*time.Second - pick(g, 0, 0, 3*conf.Day.Std(), 40*conf.Day.Std()))
}

func (g generator) end() time.Time {
	return g.now.Add(time.Duration(pick(g, -1, 1, 1, 3))*time.Hour + time.Duration(g.IntN(999))*time.Second)
}

func (g generator) limit() store.Limit {
	l := store.Limit{
		Requests: pick[int64](g, 1, 9, 70, 5000),
		Per:      pick(g, 0, conf.Period(time.Hour), conf.Period(time.Minute), conf.CalendarDay, conf.CalendarMonth),
	}
	g.sometimes(func() { l.Burst = &store.Burst{Rate: 2} })
	g.sometimes(func() { l.Concurrent = 9 })
	return l
}

func (g generator) raise(l store.Limit) store.Raise { return store.Raise{Limit: l, Until: g.end()} }

func (g generator) onRoute() (string, store.Limit) {
	route, l := pick(g, "export", "user", "all", "chat", "rest"), g.limit()
	if route == "chat" {
		l.Budget = pick(g, 0, 0.25, 80)
	}
	return route, l
}

func (g generator) size() (string, store.Limit) {
	name := pick(g, "tenant", "monthly", "exports", "ai", "base")
	if name == "ai" {
		return name, store.Limit{Budget: pick(g, 0.5, 7.25)}
	}
	return name, store.Limit{Requests: pick[int64](g, 3, 800)}
}

func (g generator) tenant(tiers []string) (t store.Tenant) {
	g.sometimes(func() { t.Tier = pick(g, tiers...) })
	g.sometimes(func() { t.Limit = new(g.limit()) })
	g.sometimes(func() { t.Raise = new(g.raise(g.limit())) })
	g.sometimes(func() { t.BillingDay = pick(g, 0, 1, 17) })
	route, l := g.onRoute()
	g.sometimes(func() { t.Routes = store.RouteLimits{route: l} })
	g.sometimes(func() { t.SetRouteRaise(route, g.raise(g.limit())) })
	route, l = g.onRoute()
	g.sometimes(func() { t.SetRouteRaise(route, g.raise(l)) })
	name, size := g.size()
	g.sometimes(func() {
		own := store.Amounts{Requests: size.Requests, Budget: size.Budget, Overage: pick(g, nil, new(0.0), new(4.0))}
		t.Limits = map[string]store.Amounts{name: own}
	})
	name, size = g.size()
	size.Per = pick(g, 0, conf.CalendarMonth, conf.Period(time.Hour))
	g.sometimes(func() { t.LimitRaises = map[string]store.Raise{name: g.raise(size)} })
	return t
}

func (g generator) account() (o store.Object) {
	var a store.Account
	booking := func(i int) store.Booking {
		b := store.Booking{ID: fmt.Sprint(i), Amount: pick(g, 2.0, 30), At: g.past(), Until: g.end()}
		b.Limit = pick(g, "tenant", "monthly", "exports", "ai", "gone", "route:export", "route:chat")
		if b.Limit == "ai" || b.Limit == "route:chat" {
			b.Unit = "USD"
		}
		return b
	}
	for i := range g.IntN(4) {
		saved := store.SavedUse{Count: g.IntN(2), Before: pick(g, 0, 1.0), Since: pick(g, 0, 1.0)}
		a.Credits = append(a.Credits, store.Credit{Booking: booking(i), Saved: saved, Pinned: g.IntN(4) == 0})
		c := store.Correction{Booking: booking(i), Per: pick(g, conf.Period(time.Hour), conf.CalendarMonth)}
		c.Amount *= pick(g, 1.0, -1)
		if c.Per.Calendar() {
			_, c.Until = conf.MonthFrom(pick(g, 1, 17), g.now, time.UTC)
		}
		a.Corrections = append(a.Corrections, c)
	}
	slices.SortFunc(a.Credits, func(a, b store.Credit) int { return a.Until.Compare(b.Until) })
	g.sometimes(func() { o = store.Object{Kind: store.KindAccount, UpdatedMS: g.past().UnixMilli(), Body: must.JSON(a)} })
	return o
}

// generatedCustomer returns the tenant acme with a key, and with the settings of a seed.
func generatedCustomer(t *testing.T, node *Node, docs []*conf.Document, seed uint64) *customer {
	g := generator{rand.New(rand.NewPCG(seed, 0)), time.Now()}
	c := &customer{t: t, doc: pick(g, docs...)}
	c.limits, _ = Compile(c.doc, node, uint64(g.past().UnixMilli()))
	for i := range c.doc.Routes {
		rt, err := c.limits.CompileRoute(&c.doc.Routes[i], plan.NamesakesIn(c.doc.Routes), slices.Values(c.routes))
		c.routes = append(c.routes, must.Get(rt, err))
	}
	edited := map[string]store.Object{}
	g.sometimes(func() {
		edited["small"] = store.Object{ID: "small", UpdatedMS: g.past().UnixMilli(), Body: []byte(`{"requests": 33}`)}
	})
	compiler := c.compiler()
	compiler.UseTiers(new(shardmap.Map[store.Object]).With(edited), nil, func(_ store.Object, err error) { t.Fatal(err) })

	tiers := []string{"standard", "small", "pro", "team"}[:len(c.doc.Tiers)]
	c.settings = g.tenant(tiers)
	var deletions store.Object
	if g.IntN(10) == 0 {
		deletions.Body = must.JSON(map[string]any{"deletions": []store.Deletion{{At: g.past(), BillingDay: pick(g, 20, 31)}}})
	}
	own := must.Get(compiler.Tenant(&c.settings, g.past().UnixMilli(), g.account(), deletions))
	c.limits.Tenants = with(c.limits.Tenants, "acme", own)

	key := store.Key{Limit: pick(g, nil, new(g.limit()))}
	g.sometimes(func() { key.Raise = new(g.raise(g.limit())) })
	c.limits.Keys = with(c.limits.Keys, "k", must.Get(compiler.Key(&key, g.past().UnixMilli())))
	c.caller = caller.Caller{
		Tenant: "acme", Tier: pick(g, tiers...), Key: &auth.Key{ID: "k"}, Address: netip.MustParseAddr("192.0.2.1"),
		Identity: &auth.Identity{Tenant: "acme", Subject: "ann"},
	}
	if c.settings.Tier != "" {
		c.caller.Tier = c.settings.Tier
	}
	return c
}

// chargesAt describes each limit and reserve that a request to any route is charged to, one in a line. The last word is
// the revision.
func (c *customer) chargesAt(at time.Time) (lines []string) {
	for _, rt := range c.routes {
		r := new(Admission)
		r.Open(&c.limits, &c.caller, new(telemetry.Record), &inbound.Head{Start: at})
		r.UseRoute(rt, nil)
		r.transaction.list()
		for _, listed := range r.transaction.lines {
			first, ch := listed.limit, listed.charge
			by := slices.IndexFunc([][]string{{"acme"}, {"k"}, {""}, {"", "ann"}}, func(names []string) bool {
				return r.request.limiter.KeyString(ch.Rule, names...) == ch.Key
			})
			var concurrent int64
			if first.concurrent != nil {
				concurrent = first.concurrent.most
			}
			for l := first; l != nil; l = l.after(r.request.route.name) {
				rule := l.rule.In(r.request.now)
				inside := reflect.ValueOf(*rule)
				line := fmt.Sprintf("%s%s key=%x/%d tokens=%d spent=%d closed=%v concurrent=%d %d", l.policyField,
					l.policyFieldRest, inside.FieldByName("digest").Uint(), by, rule.Limit(), rule.Spent(), l.closed,
					concurrent, inside.FieldByName("revision").Uint())
				if !slices.Contains(lines, line) {
					lines = append(lines, line)
				}
			}
		}
	}
	return lines
}

// chargesOfSeeds returns the charges of so many generated tenants, now and after some of their raises have ended.
func chargesOfSeeds(t *testing.T, seeds int) (all []string) {
	node := &Node{
		Limiter: limiter.New(limiter.Options{}), Metrics: telemetry.NewMetrics(telemetry.MetricsOptions{}),
		Log: slog.New(slog.DiscardHandler),
	}
	docs := []*conf.Document{
		conftest.Document(t, generatedTiers+generatedRoutes),
		conftest.Document(t, generatedTiers+generatedLists+generatedRoutes),
	}
	for seed := range uint64(seeds) {
		c := generatedCustomer(t, node, docs, seed)
		for _, later := range []time.Duration{0, 2 * time.Hour} {
			for _, line := range c.chargesAt(time.Now().Add(later)) {
				all = append(all, fmt.Sprintf("%d+%.0fh %s", seed, later.Hours(), strings.ReplaceAll(line, `"`, "")))
			}
		}
	}
	return all
}
