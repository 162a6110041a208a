package bans

import (
	"net/netip"
	"time"
)

// Exemption returns what keeps bans from all requests that come from a network, or have an identity: the target of an
// allowance, or [ByAllowlist]. It returns "" if nothing does. The network may be the zero value.
type Exemption func(network netip.Prefix, id *Identity) string

// ByAllowlist is the [Exemption] by waf.ip.allow or an address list.
const ByAllowlist = "allowlist"

// Of returns what exempts all requests that match t, or "".
func (f Exemption) Of(t Target) string {
	c := newComparison(&Entry{Target: t})
	return f(c.network, &Identity{Tenant: c.names[Tenant], Subject: c.names[Subject], Key: c.names[Key]})
}

// Allowance returns an entry of the allowlist that contains the whole network or the identity, or nil.
func (v *View) Allowance(network netip.Prefix, id *Identity, now time.Time) *Entry {
	s, ns := v.lists[Allowed], now.UnixNano()
	if s != nil && s.networks != nil && network.IsValid() {
		for _, e := range networksOf(s).Supernets(network) {
			if e.live(ns) {
				return e
			}
		}
	}
	return s.identity(id, ns)
}

// IsNetwork reports whether the target is a network of more than one address.
func (t Target) IsNetwork() bool {
	p, err := netip.ParsePrefix(t.Value)
	return t.Kind == Address && err == nil && !p.IsSingleIP()
}
