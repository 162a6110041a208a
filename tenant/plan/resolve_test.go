package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/must"
	"sluice/tenant/store"
)

// The expected values are those of plans.md, tenants.md and limits.md in docs/guides, and of
// docs/internals/policies.md. This price list joins their examples.
const manualPrices = `
listeners: [{address: ":0"}]
auth: {api_keys: {}}
services: {api: {upstreams: ["http://127.0.0.1:9"]}}
routes:
  - {name: chat, path: /chat, service: api, cost: {from: usage, unit: USD, price: 10, per: 1_000_000}}
  - {name: export, path: /export, service: api, limit: {requests: 10, per: 1h, tiers: {pro: 100}}}
  - {name: login, path: /login, service: api, auth: none, limit: {requests: 5, per: 1m, by: address}}
  - name: reports
    path: /reports
    service: api
    limit: {requests: 100, per: 1h, by: subject, burst: {rate: 2/s, size: 4}, concurrent: 3}
  - {name: legacy, path: /legacy, service: api, limit: {requests: 30, per: 1s, by: route}}
  - {name: rest, path: /*, service: api}
tiers:
  standard: {requests: 1000, per: 1h, burst: {rate: 50/s, size: 100}, concurrent: 20}
  trial: {requests: 100, per: 1m, window: fixed}
  berlin: {requests: 100000, per: month, time_zone: Europe/Berlin}
  pro:
    limits:
      - {requests: 1_000, per: 1h}
      - {name: monthly, requests: 200_000, per: month, overage: 100_000}
      - {name: ai, budget: 20, unit: USD, per: month, routes: [chat], overage: 30}
      - {name: exports, requests: 50, per: day, routes: [export]}
  prepaid:
    limits:
      - {requests: 1_000, per: 1h}
      - {name: ai, budget: 0, unit: USD, per: month, routes: [chat]}
limits: {default_tier: standard}
`

const (
	perMinute = conf.Period(time.Minute)
	perHour   = conf.Period(time.Hour)
)

var soon = now.Add(2 * time.Hour)

// tiersOf returns a function that gives the input for acme in a tier of a configuration.
func tiersOf(t *testing.T, text string) func(tier string) Input {
	doc := conftest.Document(t, text)
	catalog, routes := NewCatalog(doc, 1), Routes(doc)
	return func(tier string) Input {
		return Input{Catalog: catalog, ID: "acme", Tier: catalog.Tier(tier), Routes: routes, Now: now}
	}
}

// limitNamed returns the tenant's limit with a name, or the zero Limit.
func limitNamed(in Input, name string) Limit {
	for _, l := range Resolve(in) {
		if l.Name == name {
			return l
		}
	}
	return Limit{}
}

// sizeInWords returns all settings of a limit.
func sizeInWords(l store.Limit) string {
	words := []string{SizeText(l), Tidy(l).Window, l.TimeZone}
	if l.Burst != nil {
		words = append(words, fmt.Sprintf("burst %v/%d", float64(l.Burst.Rate), l.Burst.Size))
	}
	if l.Concurrent != 0 {
		words = append(words, fmt.Sprintf("concurrent %d", l.Concurrent))
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

// inWords returns what a limit admits, whom it counts and who has set it.
func inWords(l Limit) string {
	if l.Name == "" {
		return "none"
	}
	text := fmt.Sprintf("%s by %s from %s", sizeInWords(l.Present), l.By, l.Source)
	if l.Raise != nil {
		text += ", raised"
	}
	for _, r := range l.Reserves {
		text += fmt.Sprintf(", then %v %s", Size(r.Present), r.Name)
	}
	return text
}

func raisedTo(requests int64, per conf.Period) store.Raise {
	return store.Raise{Limit: store.Limit{Requests: requests, Per: per}, Until: soon}
}

func TestTheLimitsOfATenant(t *testing.T) {
	in := tiersOf(t, manualPrices)
	own := func(name string, a store.Amounts) store.Tenant {
		return store.Tenant{Limits: map[string]store.Amounts{name: a}}
	}
	quota := func(l store.Limit) store.Tenant { return store.Tenant{Limit: &l} }
	onRoute := func(name string) store.Tenant {
		return store.Tenant{Routes: store.RouteLimits{name: {Requests: 50, Per: perMinute}}}
	}
	routeRaise := func(name string, r store.Raise) store.Tenant {
		return store.Tenant{RouteRaises: map[string]store.Raise{name: r}}
	}
	namedRaise := func(name string, r store.Raise) store.Tenant {
		return store.Tenant{LimitRaises: map[string]store.Raise{name: r}}
	}
	const standard = "1000 per 1h burst 50/100 concurrent 20 by tenant from tier"
	const overage = ", then 100000 monthly-overage"
	for _, c := range []struct {
		tier        string
		settings    store.Tenant
		limit, want string
	}{
		{"standard", store.Tenant{}, "tenant", standard},
		{"removed", store.Tenant{}, "tenant", standard},
		{"standard", store.Tenant{}, "route:export", "10 per 1h by tenant from route"},
		{"pro", store.Tenant{}, "route:export", "100 per 1h by tenant from route"},
		{"pro", store.Tenant{}, "route:login", "5 per 1m by address from route"},
		{"pro", store.Tenant{}, "route:rest", "none"},
		{"pro", store.Tenant{}, "ai", "20 per month by tenant from tier, then 30 ai-overage"},
		{"prepaid", store.Tenant{}, "ai", "0 per month by tenant from tier"},

		// An own quota replaces the limit on all routes with its window, or else the first.
		{"standard", quota(store.Limit{Requests: 20}), "tenant", "20 per 1h concurrent 20 by tenant from tenant"},
		{"standard", quota(store.Limit{Requests: 20, Concurrent: 2}), "tenant",
			"20 per 1h concurrent 2 by tenant from tenant"},
		{"trial", quota(store.Limit{Requests: 20, Budget: 7}), "tenant", "20 per 1h by tenant from tenant"},
		{"pro", quota(store.Limit{Requests: 9, Per: conf.CalendarMonth}), "monthly",
			"9 per month by tenant from tenant" + overage},
		{"pro", quota(store.Limit{Requests: 9, Per: conf.CalendarMonth}), "tenant", "1000 per 1h by tenant from tier"},
		{"pro", quota(store.Limit{Requests: 9, Per: conf.CalendarDay}), "tenant", "9 per day by tenant from tenant"},

		{"pro", own("monthly", store.Amounts{Requests: 500}), "monthly",
			"500 per month by tenant from tenant" + overage},
		{"pro", own("ai", store.Amounts{Budget: 0.5}), "ai", "0.5 per month by tenant from tenant, then 30 ai-overage"},
		{"pro", own("ai", store.Amounts{Requests: 7}), "ai", "20 per month by tenant from tier, then 30 ai-overage"},
		{"pro", own("ai", store.Amounts{Overage: new(0.0)}), "ai", "20 per month by tenant from tier"},
		{"prepaid", own("ai", store.Amounts{Overage: new(0.5)}), "ai",
			"0 per month by tenant from tier, then 0.5 ai-overage"},

		// An own limit on a route counts all requests of the tenant together.
		{"pro", onRoute("reports"), "route:reports", "50 per 1m by tenant from tenant"},
		{"pro", onRoute("login"), "route:login", "50 per 1m by tenant from tenant"},
		{"pro", onRoute("rest"), "route:rest", "50 per 1m by tenant from tenant"},
		{"pro", onRoute("rest"), "route:export", "100 per 1h by tenant from route"},

		// A raise never lowers a limit, in the long run.
		{"trial", store.Tenant{Raise: new(raisedTo(5999, perHour))}, "tenant", "100 per 1m fixed by tenant from tier"},
		{"trial", store.Tenant{Raise: new(raisedTo(6000, perHour))}, "tenant",
			"6000 per 1h by tenant from tier, raised"},
		{"pro", store.Tenant{Limit: &store.Limit{Requests: 5000}, Raise: new(raisedTo(2000, perHour))}, "tenant",
			"5000 per 1h by tenant from tenant"},
		{"pro", store.Tenant{Limit: &store.Limit{Requests: 10}, Raise: new(raisedTo(20, perHour))}, "tenant",
			"20 per 1h by tenant from tenant, raised"},
		{"pro", namedRaise("exports", raisedTo(60, 0)), "exports", "60 per day by tenant from tier, raised"},
		{"pro", namedRaise("exports", raisedTo(49, 0)), "exports", "50 per day by tenant from tier"},
		{"pro", namedRaise("exports", raisedTo(60, perHour)), "exports", "50 per day by tenant from tier"},
		{"pro", routeRaise("export", raisedTo(50, perHour)), "route:export", "100 per 1h by tenant from route"},
		{"pro", routeRaise("reports", raisedTo(200, perHour)), "route:reports",
			"200 per 1h by subject from route, raised"},
		{"pro", routeRaise("login", raisedTo(9, perMinute)), "route:login", "9 per 1m by tenant from route, raised"},
		{"pro", routeRaise("legacy", raisedTo(9000, perMinute)), "route:legacy",
			"9000 per 1m by tenant from route, raised"},
		{"pro", routeRaise("rest", raisedTo(9, perHour)), "route:rest", "none"},
	} {
		if got := inWords(limitNamed(in(c.tier).For(&c.settings), c.limit)); got != c.want {
			t.Errorf("%s in %s with %s:\n got %s\nwant %s", c.limit, c.tier, must.JSON(c.settings), got, c.want)
		}
	}
}

func TestARaiseEndsByItselfAndTheLimitAfterItIsNewer(t *testing.T) {
	in := tiersOf(t, manualPrices)("pro")
	r := raisedTo(9000, 0)
	for name, settings := range map[string]store.Tenant{
		"tenant":        {Raise: &r},
		"exports":       {LimitRaises: map[string]store.Raise{"exports": r}},
		"route:export":  {RouteRaises: map[string]store.Raise{"export": r}},
		"route:reports": {RouteRaises: map[string]store.Raise{"reports": r}},
		"route:login":   {RouteRaises: map[string]store.Raise{"login": r}},
	} {
		raised := in.For(&settings)
		raised.Now = soon.Add(-1)
		during := limitNamed(raised, name)
		if Size(during.Present) != 9000 || !during.HoldsAt(raised.Now) || during.HoldsAt(soon) {
			t.Errorf("%s is %s until %v, want 9000 until %v", name, inWords(during), during.Until, soon)
		}
		raised.Now = soon
		after, usual := limitNamed(raised, name), limitNamed(in, name)
		if inWords(after) != inWords(usual) || after.Count != usual.Count || !after.HoldsAt(soon.AddDate(1, 0, 0)) {
			t.Errorf("after the raise, %s is %+v, want %+v", name, after, usual)
		}
		if after.By == during.By && after.Revision <= during.Revision {
			t.Errorf("%s has the revision %d after the raise, and %d during it", name, after.Revision, during.Revision)
		}
	}
}

func TestTheLimitOfAKeyIsInAdditionToTheTenants(t *testing.T) {
	in := tiersOf(t, manualPrices)("standard")
	for want, r := range map[string]*store.Raise{
		"100 per 1m by key from key": {Limit: store.Limit{Requests: 200, Per: perMinute}, Until: now},
		"200 per 1m by key from key, raised": {
			Limit: store.Limit{Requests: 200, Budget: 1, Per: perMinute}, Until: soon,
		},
	} {
		stored := store.Key{Limit: &store.Limit{Requests: 100, Budget: 1, Per: perMinute}, Raise: r}
		key := NewKey(&stored, soon.UnixMilli())
		limits := Resolve(in, &key)
		last := limits[len(limits)-1]
		if got := inWords(last); got != want || len(limits) != len(Resolve(in))+1 {
			t.Errorf("the last of %d limits is %s, want %s", len(limits), got, want)
		}
		if last.Revision != uint64(soon.UnixMilli()) {
			t.Errorf("the revision is %d, want the time of the key's change", last.Revision)
		}
	}
}

// Nodes of two versions share these names, and another name would refill the quota.
func TestCountsKeepTheirNamesInEveryTierAndSize(t *testing.T) {
	in := tiersOf(t, manualPrices)
	resized := store.Tenant{Limit: &store.Limit{Requests: 5}, Routes: store.RouteLimits{"export": {Requests: 5}}}
	for _, c := range []struct{ tier, limit, want string }{
		{"standard", "tenant", "tenant"},
		{"berlin", "tenant", "tenant"},
		{"pro", "monthly", "tenant"},
		{"pro", "ai", "plan:ai\x000.0001 USD"},
		{"prepaid", "ai", "plan:ai\x000.0001 USD"},
		{"pro", "exports", "plan:exports"},
		{"pro", "route:export", "route:export"},
	} {
		for _, settings := range []store.Tenant{{}, resized} {
			if got := limitNamed(in(c.tier).For(&settings), c.limit).Count; got != c.want {
				t.Errorf("%s in %s counts as %q, want %q", c.limit, c.tier, got, c.want)
			}
		}
	}
}

const namesakePrices = `
listeners: [{address: ":0"}]
auth: {api_keys: {}}
services: {api: {upstreams: ["http://127.0.0.1:9"]}}
routes:
  - {path: /a, service: api, tenants: [globex], limit: {requests: 1}}
  - {path: /a, service: api, tiers: [gold], limit: {requests: 2}}
  - {path: /a, service: api, limit: {requests: 3, by: subject}}
  - {path: /b, service: api, tenants: [globex], limit: {requests: 4}}
  - {path: /llm, service: api, limit: {budget: 2.5, cost: {from: usage, unit: USD, price: 10, per: 1_000_000}}}
  - {path: /tokens, service: api, cost: {from: usage}}
tiers:
  standard: {requests: 10}
  gold: {limits: [{requests: 10}, {name: minute, requests: 5, per: 1m}]}
`

func TestRoutesWithOneNameHaveSeparateCounts(t *testing.T) {
	in := tiersOf(t, namesakePrices)
	for _, c := range []struct {
		tenant, tier string
		want         []float64
	}{
		{"acme", "standard", []float64{10, 3, 4, 2.5}},
		{"globex", "standard", []float64{10, 1, 3, 4, 2.5}},
		{"globex", "gold", []float64{10, 5, 1, 2, 3, 4, 2.5}},
	} {
		input := in(c.tier)
		input.ID = c.tenant
		var got []float64
		counts := map[string]bool{}
		for _, l := range Resolve(input) {
			got = append(got, Size(l.Present))
			counts[l.Count] = true
		}
		if !slices.Equal(got, c.want) || len(counts) != len(got) || !counts["route:/a"] || !counts["route:/b"] {
			t.Errorf("%+v: the sizes %v with the counts %#v", c, got, counts)
		}
	}
}

func TestALimitCountsInStepsOfItsUnit(t *testing.T) {
	in := tiersOf(t, namesakePrices)("standard")
	own := in.For(&store.Tenant{Routes: store.RouteLimits{"/llm": {Budget: 0.75}}})
	for _, c := range []struct {
		in                 Input
		limit, step, count string
		want               int64
	}{
		{in, "tenant", "tokens", "tenant", 10},
		{in, "route:/b", "", "route:/b", 4},
		{in, "route:/llm", "0.0001 USD", "route:/llm\x000.0001 USD", 25_000},
		{own, "route:/llm", "0.0001 USD", "route:/llm\x000.0001 USD", 7_500},
	} {
		l := limitNamed(c.in, c.limit)
		got := l.InSteps()
		if got.Requests != c.want || got.Per != perHour || StepName(l.Unit) != c.step || l.Count != c.count {
			t.Errorf("%s has %+v of %q in %q, want %d an hour of %q in %q",
				c.limit, got, StepName(l.Unit), l.Count, c.want, c.step, c.count)
		}
		if l.HasBudget() != (c.limit == "route:/llm") {
			t.Errorf("%s has a budget: %v", c.limit, l.HasBudget())
		}
	}
	for amount, want := range map[float64]int64{-1: 0, 0: 0, 0.00001: 1, 0.00026: 3, 24.5: 245_000, 1e9: 1<<31 - 1} {
		if got := Steps(amount, conf.Unit{Name: "USD", Decimals: 4}); got != want {
			t.Errorf("%v USD are %d steps, want %d", amount, got, want)
		}
	}
}

func TestTiersDifferByAnySettingOfALimit(t *testing.T) {
	doc := conftest.Document(t, manualPrices)
	catalog := NewCatalog(doc, 1)
	for name, change := range map[string]func(*conf.TierLimit){
		"nothing": func(*conf.TierLimit) {},
		"name":    func(l *conf.TierLimit) { l.Name = "llm" },
		"budget":  func(l *conf.TierLimit) { l.Budget++ },
		"overage": func(l *conf.TierLimit) { l.Overage++ },
		"unit":    func(l *conf.TierLimit) { l.Unit = "EUR" },
		"routes":  func(l *conf.TierLimit) { l.Routes = nil },
	} {
		settings := doc.Tiers["pro"]
		settings.Limits = slices.Clone(settings.Limits)
		change(&settings.Limits[2])
		changed := catalog.WithTiers(map[string]*Tier{"pro": catalog.NewTier(doc, "pro", settings, 77)})
		if got := changed.Tier("pro").HasLimitsOf(catalog.Tiers()["pro"]); got != (name == "nothing") {
			t.Errorf("after a change of %s, the limits are the same: %v", name, got)
		}
		l := Resolve(Input{Catalog: changed, Tier: changed.Tier("pro")})[0]
		if l.Revision != 77 || !changed.Tier("pro").Listed || catalog.Tier("trial").Listed {
			t.Errorf("%s: the revision is %d, want 77 in a tier that is a list", name, l.Revision)
		}
	}
}
