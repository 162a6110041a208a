package forward

import (
	"net/netip"
	"testing"

	"sluice/conf"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/rewrite"
)

// All nodes, and all generations of a node, must choose the same upstream for a client.
func TestAffinityIsTheSameEverywhere(t *testing.T) {
	hashed := &Service{affinity: compileAffinity("app", &conf.Service{Balance: "hash"})}
	r := &rewrite.Request{Source: rewrite.Source{Caller: &caller.Caller{Tenant: "acme"}, Head: new(inbound.Head)}}
	if got := hashed.Hash(r); got != 0xbb189bfb846fec0c {
		t.Errorf("tenant: %#x", got)
	}
	r.Caller.Tenant, r.Head.Origin.Client = "", netip.MustParseAddr("192.0.2.1")
	if got := hashed.Hash(r); got != 0xde3cbbe5a2240bf0 {
		t.Errorf("address: %#x", got)
	}
}
