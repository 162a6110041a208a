package plan

import (
	"slices"
	"testing"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/tenant/store"
)

const priceList = `
listeners: [{address: ":0"}]
auth: {api_keys: {}}
tiers:
  standard: {requests: 10}
  pro:
    limits:
      - {requests: 10, burst: {rate: 5/s, size: 6}}
      - {name: monthly, requests: 500, per: month, time_zone: Asia/Tokyo, concurrent: 2}
services: {app: {upstreams: ["http://127.0.0.1:9"]}}
routes:
  - {path: /export, service: app, tiers: [pro], limit: {requests: 90}}
  - {path: /export, service: app, limit: {requests: 9}}
  - {name: rest, path: /*, service: app}
`

var now = time.Date(2027, 3, 10, 12, 0, 0, 0, time.UTC)

func inputOf(t *testing.T, tier string) Input {
	doc := conftest.Document(t, priceList)
	catalog := NewCatalog(doc, 1)
	return Input{Catalog: catalog, ID: "acme", Tier: catalog.Tier(tier), Routes: Routes(doc), Now: now}
}

func sizes(in Input, t *store.Tenant) (list []string) {
	for _, l := range Resolve(in.For(t)) {
		list = append(list, l.Name+" "+SizeText(l.Present))
	}
	return list
}

func raise(t *testing.T, in Input, settings store.Tenant, o Override) (store.Tenant, []string) {
	t.Helper()
	o.Until = now.Add(time.Hour)
	raised, warnings, err := Raise(in, settings, o, func(*Limit, store.Limit) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return raised, warnings
}

func TestARaiseOnARouteBuildsOnTheLimitOfTheTenantsTier(t *testing.T) {
	for tier, want := range map[string]string{"standard": "route:/export 20 per 1h", "pro": "route:/export 90 per 1h"} {
		in := inputOf(t, tier)
		raised, _ := raise(t, in, store.Tenant{}, Override{Kind: OfRoute, Name: "route:/export", Limit: store.Limit{Requests: 20}})
		if got := sizes(in, &raised); got[len(in.Tier.limits)] != want {
			t.Errorf("%s has %q, want %s", tier, got, want)
		}
	}
}

func TestARaiseKeepsTheTimeZoneOfTheLimitWithItsWindow(t *testing.T) {
	hourly := store.Tenant{Limit: &store.Limit{Requests: 30}}
	monthly := store.Limit{Requests: 900, Per: conf.CalendarMonth}
	raised, _ := raise(t, inputOf(t, "pro"), hourly, Override{Kind: OfQuota, Limit: monthly})
	if zone := raised.Raise.Limit.TimeZone; zone != "Asia/Tokyo" {
		t.Errorf("the raise has the zone %q, and so another count", zone)
	}
}

func TestAnOfferEndsNoOtherRaise(t *testing.T) {
	in := inputOf(t, "pro")
	monthly := Override{Kind: OfQuota, Limit: store.Limit{Requests: 900, Per: conf.CalendarMonth}}
	settings, _ := raise(t, in, store.Tenant{}, monthly)
	offers := in.For(&settings).Offers(&Resolve(in.For(&settings))[0], 35)
	settings, warnings := raise(t, in, settings, Override{Kind: offers.Kind, Name: "tenant", Limit: *offers.Quota})
	want := []string{"tenant 70 per 1h", "monthly 900 per month"}
	if got := sizes(in, &settings)[:2]; !slices.Equal(got, want) || warnings != nil {
		t.Errorf("%q with the warnings %q, want %q", got, warnings, want)
	}
	_, warnings = raise(t, in, settings, Override{Kind: OfQuota, Limit: store.Limit{Requests: 99, Per: conf.Period(time.Hour)}})
	if want := "This ends the raise of the limit monthly. To raise both, give their names (--limit)."; !slices.Contains(warnings, want) {
		t.Errorf("a second raise of the quota warns %q", warnings)
	}
}

func TestOnlyRaisesThatHelpAreOffered(t *testing.T) {
	in := inputOf(t, "pro")
	limits := Resolve(in)
	if o := in.Offers(&limits[0], 0); o.Burst == nil || *o.Burst.Burst != (store.Burst{Rate: 10, Size: 12}) || o.Concurrent != nil {
		t.Errorf("for the quota: %+v", o)
	}
	if o := in.Offers(&limits[1], 0); o.Kind != OfName || o.Quota.Requests != 1000 || o.Concurrent != nil {
		t.Errorf("a raise by name changes only the size, but the offers are %+v", o)
	}
	limits[1].Present.Requests = 0
	if o := in.Offers(&limits[1], 0); o.Quota != nil {
		t.Errorf("for a prepaid limit: %+v", o.Quota)
	}
}

func TestOverridesWithoutEffectAreNamed(t *testing.T) {
	until := func(d time.Duration, requests int64) store.Raise {
		return store.Raise{Limit: store.Limit{Requests: requests}, Until: now.Add(d)}
	}
	in := inputOf(t, "pro").For(&store.Tenant{
		Limit:       &store.Limit{Requests: 700, Per: conf.CalendarMonth},
		Limits:      map[string]store.Amounts{"monthly": {Requests: 600}, "gone": {Requests: 5}, "tenant": {Overage: new(3.0)}},
		Routes:      store.RouteLimits{"old": {Requests: 5}, "/export": {Requests: 5}},
		Raise:       new(until(time.Hour, 4)),
		RouteRaises: map[string]store.Raise{"rest": until(time.Hour, 50), "/export": until(-time.Hour, 50)},
	})
	want := []string{
		"The tenant's raise of the quota has no effect, because the limit is 10 per 1h.",
		"The tenant's own size of the limit gone has no effect, because the tier pro has no such limit.",
		"The tenant's own size of the limit monthly has no effect, because its own quota of 700 per month replaces it.",
		"The tenant's own size on the route old has no effect, because no route has that name.",
		"The tenant's raise on the route rest has no effect, because no route with that name has a limit.",
	}
	if got := in.Notes(Resolve(in)); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
