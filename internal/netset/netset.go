// Package netset has immutable sets of networks. A longest-prefix lookup takes nanoseconds and does not
// allocate.
package netset

import (
	"net/netip"

	"github.com/gaissmai/bart"
	"go4.org/netipx"
)

// Set is an immutable set of networks, safe for concurrent use. The zero Set is
// empty.
type Set struct{ table lookup }

// lookup is a *bart.Lite. With that generic type in a field, the compiler would instantiate it again in each package
// that can reach a Set.
type lookup interface {
	Contains(netip.Addr) bool
	LookupPrefix(netip.Prefix) bool
}

// New returns the set of the given networks. IPv4 networks written as mapped
// IPv6 ones match IPv4 addresses.
func New(networks []netip.Prefix) Set {
	if len(networks) == 0 {
		return Set{}
	}
	t := new(bart.Lite)
	for _, p := range networks {
		if a := p.Addr(); a.Is4In6() && p.Bits() >= 96 {
			p = netip.PrefixFrom(a.Unmap(), p.Bits()-96)
		}
		t.Insert(p.Masked())
	}
	return Set{t}
}

// Contains reports whether a is in one of the networks. A mapped IPv4 address is looked up as IPv4; an
// invalid address is in none.
func (s Set) Contains(a netip.Addr) bool {
	return s.table != nil && a.IsValid() && s.table.Contains(a.Unmap())
}

// Covers reports whether one network of the set contains all of p.
func (s Set) Covers(p netip.Prefix) bool { return s.table != nil && s.table.LookupPrefix(p) }

// Empty reports whether the set has no network.
func (s Set) Empty() bool { return s.table == nil }

// HasEverybody reports whether the networks of 8 bits or fewer cover all addresses of IPv4, or all of IPv6. It ignores
// the smaller ones, of which a list may have a million.
func HasEverybody(networks []netip.Prefix) bool {
	var large netipx.IPSetBuilder
	for _, p := range networks {
		if p.Bits() <= 8 {
			large.AddPrefix(p)
		}
	}
	set, _ := large.IPSet() // it has the valid networks in any case
	return set.ContainsPrefix(netip.PrefixFrom(netip.IPv4Unspecified(), 0)) ||
		set.ContainsPrefix(netip.PrefixFrom(netip.IPv6Unspecified(), 0))
}
