package proxy

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"sluice/auth"
	"sluice/internal/issuer"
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
		g := newFixture(t, http.HandlerFunc(seen), strings.NewReplacer("requests: 4", "requests: 4, by: "+by, "requests: 10", "requests: 1000").Replace(keyRoutes))
		get := func(tenant string) string {
			return limits(g.get("/export", "Authorization: "+g.token(issuer.Claims{Tenant: tenant})))
		}
		raise := func(revision int64, d time.Duration) {
			body := store.Tenant{RouteRaises: map[string]store.Raise{"export": raiseFor(d, 6)}}
			g.UsePolicies([]store.Object{object(t, store.KindTenant, "acme", revision, body)}, false)
		}
		var got [4]string
		got[0] = get("acme")
		raise(1, time.Hour)
		got[1], got[2] = get("acme"), get("globex")
		raise(2, -time.Second)
		if got[3] = get("acme"); got != want {
			t.Errorf("by %s: %q, want %q", by, got, want)
		}
	}
}

func TestARaiseOfAKeyEnds(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), keyRoutes)
	g.apply(strings.Replace(g.text, "auth:\n", "auth:\n  api_keys: {}\n", 1))
	id := auth.NewKeyID()
	text := auth.NewKey("slc", id)
	hash := auth.HashKey(text)
	for i, c := range []struct {
		lasts time.Duration
		want  string
	}{{time.Hour, "200 4/5"}, {-time.Second, "200 0/2"}} {
		key := store.Key{Tenant: "acme", Hash: hash[:], Limit: &store.Limit{Requests: 2}, Raise: new(raiseFor(c.lasts, 5))}
		g.UsePolicies([]store.Object{object(t, store.KindKey, id, int64(i+1), key)}, false)
		if got := limits(g.get("/api/x", "X-API-Key: "+text)); got != c.want {
			t.Errorf("a raise for %s: %s, want %s", c.lasts, got, c.want)
		}
	}
}
