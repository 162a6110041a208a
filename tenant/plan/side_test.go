package plan

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sluice/tenant/store"
)

// sidePrices has places for further limits of the tier, and for one of the route.
const sidePrices = `
auth: {api_keys: {}}
services: {s: {upstreams: ["http://127.0.0.1:8000"]}}
tiers: {standard: {limits: [{requests: 1000}, %s {name: monthly, requests: 9000, per: month, overage: 5}]}}
routes: [{name: export, path: /*, service: s, %s}]
`

func TestSideLimitsFollowATenantsSettingsAndChangeNoOtherLimit(t *testing.T) {
	const side = `{name: trial, requests: 300, mode: shadow}, {name: user, requests: 200, by: subject},
  {name: lower, requests: 100, by: subject, mode: shadow},`
	with := tiersOf(t, fmt.Sprintf(sidePrices, side, "limit: {requests: 7, mode: shadow}"))("standard")
	without := tiersOf(t, fmt.Sprintf(sidePrices, "", ""))("standard")
	account := store.Account{Credits: []store.Credit{
		{Booking: booked("trial", 10, "", soon)}, {Booking: booked("route:export", 10, "", soon)},
	}}
	own := func(name string, requests int64) store.Tenant {
		return store.Tenant{Limits: map[string]store.Amounts{name: {Requests: requests, Overage: new(5.0)}}}
	}
	for want, settings := range map[string]store.Tenant{
		"user 200, trial 300, lower 100, route:export 7":  {},
		"user 50, trial 300, lower 50, route:export 7":    own("user", 50),
		"trial 300, route:export 7":                       own("user", Unlimited),
		"user 200, trial 40, lower 100, route:export 7":   own("tenant", 40),
		"user 200, trial 5000, lower 100, route:export 7": {Limit: &store.Limit{Requests: 5000, Concurrent: 3}},
		"user 900, trial 300, lower 900, route:export 7":  {LimitRaises: map[string]store.Raise{"user": raisedTo(900, 0)}},
		"user 200, trial 300, lower 100":                  {Routes: store.RouteLimits{"export": {Requests: 50}}},
	} {
		in := withAccount(with, settings, account)
		others := Resolve(in)
		if plain := Resolve(withAccount(without, settings, account)); !reflect.DeepEqual(others, plain) {
			t.Errorf("%s: the other limits are %+v, want %+v", want, others, plain)
		}
		limits := append(in.UserLimits(), in.ShadowLimits()...)
		if l, found := in.ShadowOnRoute(in.Routes[0]); found {
			limits = append(limits, l)
		}
		var got []string
		for _, l := range limits {
			got = append(got, fmt.Sprint(l.Name, " ", l.Present.Requests))
			sharesCount := slices.ContainsFunc(others, func(other Limit) bool { return other.Count == l.Count })
			if sharesCount || l.Reserves != nil || l.Present.Concurrent != 0 {
				t.Errorf("%s: %+v shares its count, or has reserves or concurrent", want, l)
			}
			others = append(others, l)
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("the side limits are %q, want %s", got, want)
		}
	}
}
