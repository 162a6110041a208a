package quota

import (
	"testing"
	"time"

	"sluice/conf"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

func raiseFor(d time.Duration, requests int64) store.Raise {
	return store.Raise{Limit: store.Limit{Requests: requests}, Until: time.Now().Add(d), Reason: "import"}
}

func TestARaiseOnARouteIsForOneTenantAndEnds(t *testing.T) {
	for by, want := range map[string][4]string{
		"tenant": {"200 3/4", "200 4/6", "200 3/4", "200 1/4"},
		"route":  {"200 3/4", "200 5/6", "200 2/4", "200 1/4"}, // the tenant has a count of its own meanwhile
	} {
		route := "  - {name: dump, path: /dump, service: app, limit: {requests: 4, by: " + by + "}}"
		c := newCustomer(t, "{requests: 1000}", route)
		get := func(tenant string) string {
			c.caller.Tenant = tenant
			return limits(c.call("/dump"))
		}
		raise := func(d time.Duration) {
			c.use(store.KindTenant, store.Tenant{RouteRaises: map[string]store.Raise{"dump": raiseFor(d, 6)}})
		}
		var got [4]string
		got[0] = get("acme")
		raise(time.Hour)
		got[1], got[2] = get("acme"), get("globex")
		raise(-time.Second)
		got[3] = get("acme")
		if got != want {
			t.Errorf("by %s: %q, want %q", by, got, want)
		}
	}
}

func TestARaiseOfAKeyEnds(t *testing.T) {
	c := newCustomer(t, "{requests: 1000}", "")
	c.caller.Key = &auth.Key{ID: "k"}
	for i, step := range []struct {
		lasts time.Duration
		want  string
	}{{time.Hour, "200 4/5"}, {-time.Second, "200 0/2"}} {
		key := &store.Key{Limit: &store.Limit{Requests: 2}, Raise: new(raiseFor(step.lasts, 5))}
		limit, err := c.compiler().Key(key, time.Now().UnixMilli()+int64(i))
		if err != nil {
			t.Fatal(err)
		}
		c.limits.Keys = with(c.limits.Keys, "k", limit)
		if got := limits(c.call("/")); got != step.want {
			t.Errorf("a raise for %s: %s, want %s", step.lasts, got, step.want)
		}
	}
}

func TestARaiseNeverLowersALimit(t *testing.T) {
	low := raiseFor(time.Hour, 1)
	plain := newCustomer(t, "{requests: 10}", "")
	plain.use(store.KindTenant, store.Tenant{Raise: &low})
	if got := limits(plain.call("/")); got != "200 9/10" {
		t.Errorf("%s, want the tier's 10", got)
	}
	c := newCustomer(t, "{requests: 100}", "  - {name: dump, path: /dump, service: app, limit: {requests: 2, tiers: {standard: 8}}}")
	c.use(store.KindTenant, store.Tenant{RouteRaises: map[string]store.Raise{"dump": raiseFor(time.Hour, 4)}})
	if got := limits(c.call("/dump")); got != "200 7/8" {
		t.Errorf("on a route: %s, want the 8 of the tier there", got)
	}
}

func TestARaiseWithANameChangesOnlyThatLimit(t *testing.T) {
	c := newCustomer(t, "{requests: 10}, {name: monthly, requests: 20, per: month}, {name: ai, budget: 2, unit: USD}", "")
	c.expect("/chat?n=1", 200)
	until := time.Now().Add(time.Hour)
	for want, raises := range map[string]map[string]store.Raise{
		"monthly 1/50, ai 10000/20000": {"monthly": raiseFor(time.Hour, 50)},
		"monthly 1/20, ai 10000/25000": {"monthly": raiseFor(time.Hour, 5), "ai": {Limit: store.Limit{Budget: 2.5}, Until: until}},
		"monthly 1/20, ai 10000/20000": {
			"monthly": raiseFor(-time.Second, 50), "ai": {Limit: store.Limit{Budget: 9, Per: conf.CalendarDay}, Until: until},
		},
	} {
		c.use(store.KindTenant, store.Tenant{LimitRaises: raises})
		c.has("tenant 1/10, " + want)
	}
}
