package kube

import (
	"maps"
	"testing"

	"sluice/node/kube/apiserver"
	"sluice/node/kube/object"
)

func TestChangesAreConfirmedOnlyIfNothingEarlierIsMissing(t *testing.T) {
	route := object.Key{Kind: object.HTTPRoutes, Namespace: "app", Name: "r"}
	policy := object.Key{Kind: object.RoutePolicies, Namespace: "app", Name: "p"}
	foreign := object.Key{Kind: object.HTTPRoutes, Namespace: "other", Name: "r"}
	at := func(generation int64) object.Object {
		return &object.Route{Meta: object.Meta{UID: "u", Generation: generation}}
	}
	for name, c := range map[string]struct {
		stored, batch, later, listed changes
		restarts                     int
		want                         bool
	}{
		"a route alone":    {batch: changes{route: at(1)}, listed: changes{route: at(1)}, want: true},
		"a missing policy": {batch: changes{route: at(1)}, listed: changes{route: at(1), policy: at(1)}},
		"an old policy": {
			stored: changes{policy: at(1)}, batch: changes{route: at(1)}, listed: changes{route: at(1), policy: at(2)},
		},
		"a route that has gone with its policy": {batch: changes{route: at(1)}},
		"a missing deletion":                    {stored: changes{route: at(1), policy: at(1)}, batch: changes{policy: nil}},
		"both deletions": {
			stored: changes{route: at(1), policy: at(1)}, batch: changes{route: nil, policy: nil}, want: true,
		},
		"routes of another namespace": {
			stored: changes{foreign: at(1)}, batch: changes{route: at(1)}, later: changes{foreign: at(2)},
			listed: changes{route: at(1)}, want: true,
		},
		"a route that has changed again": {batch: changes{route: at(1)}, listed: changes{route: at(2)}},
		"a missing route of the other kind": {
			batch: changes{route: nil}, listed: changes{{Kind: object.GRPCRoutes, Namespace: "app", Name: "r"}: at(1)},
		},
		"a policy that has come during the check": {
			batch: changes{route: at(1)}, later: changes{policy: at(1)}, listed: changes{route: at(1), policy: at(1)},
		},
		"policies that keep coming": {
			batch: changes{route: at(1)}, later: changes{policy: at(1)}, listed: changes{route: at(1)},
			restarts: maxRestarts, want: true,
		},
	} {
		store := object.NewStore()
		for key, o := range c.stored {
			store.Put(key, o)
		}
		l := newListing(c.batch, true)
		for key, o := range c.listed {
			l.versions[key] = apiserver.Version{UID: o.Metadata().UID, Generation: o.Metadata().Generation}
		}
		p := pending{batch: c.batch, later: c.later, listing: &l, restarts: c.restarts}
		before := p.all()
		confirmed := p.confirmed(store)
		if got := confirmed != nil; got != c.want {
			t.Errorf("%s: confirmed is %t, want %t", name, got, c.want)
		}
		if confirmed == nil && !maps.Equal(p.all(), before) {
			t.Errorf("%s: %v waits, want %v", name, p.all(), before)
		}
	}
}
