package view

import (
	"testing"

	"sluice/telemetry/lastseen"
)

func TestATenantOfSeveralNodesIsOne(t *testing.T) {
	all := map[string]*localTenantUse{}
	for _, here := range []localTenantUse{
		{lastseen.Tenant{Name: "acme", LastSec: 100, Tier: "gold", Limited: 1}, 5},
		{lastseen.Tenant{Name: "globex", LastSec: 90}, 1},
		{lastseen.Tenant{Name: "acme", LastSec: 90, Tier: "standard", Limited: 2}, 7}, // before the tier changed
		{lastseen.Tenant{Name: "acme", LastSec: 110}, 1},                              // a request with an API key
	} {
		merge(all, &here)
	}
	want := localTenantUse{lastseen.Tenant{Name: "acme", LastSec: 110, Tier: "gold", Limited: 3}, 13}
	if len(all) != 2 || *all["acme"] != want || all["globex"].Used != 1 {
		t.Errorf("%+v of %d, want %+v", *all["acme"], len(all), want)
	}
}
