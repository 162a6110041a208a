package logapi

import (
	"net/http"
	"net/netip"

	"sluice/waf/bans"
)

// BanCounts are the further counts that the preview of a ban needs.
type BanCounts struct {
	Exempt        int64 `json:"exempt"`         // requests that no ban would reject now; they are in no other count
	PassedAttacks int64 `json:"passed_attacks"` // attacks that got a successful response
}

// count counts a request, and reports whether a ban can apply to it.
func (c *BanCounts) count(l *logFields, exemption bans.Exemption) bool {
	address, _ := netip.ParseAddr(string(l.client))
	id := bans.Identity{Tenant: unquoted(l.tenant), Subject: unquoted(l.subject), Key: unquoted(l.key)}
	if exemption(netip.PrefixFrom(address, address.BitLen()), &id) != "" {
		c.Exempt++
		return false
	}
	if l.status > 0 && l.status < http.StatusBadRequest && l.outcome() == outcomeAttack {
		c.PassedAttacks++
	}
	return true
}
