package forward

import (
	"net/netip"
	"testing"

	"sluice/proxy/caller"
	"sluice/proxy/inflight"
)

func TestVisitorsOfATenantsDomainTakeTheSlotsOfTheirAddress(t *testing.T) {
	owner := func(tenant string) inflight.Caller {
		var x Exchange
		x.Caller = &caller.Caller{Tenant: tenant, Address: netip.MustParseAddr("192.0.2.1")}
		return x.slotOwner()
	}
	if got, want := owner("acme"), owner(""); got != want {
		t.Errorf("the slots are those of %+v, want %+v", got, want)
	}
}
