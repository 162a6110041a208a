package quota

import (
	"testing"
	"time"

	"sluice/auth"
	"sluice/internal/shardmap"
	"sluice/store"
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
		c.limits.Keys = shardmap.Update(c.limits.Keys, map[string]*KeyLimit{"k": limit})
		if got := limits(c.call("/")); got != step.want {
			t.Errorf("a raise for %s: %s, want %s", step.lasts, got, step.want)
		}
	}
}
