package translate

import (
	"encoding/json"

	"sluice/conf"
)

// A rule has one limit. A shadow limit must change no response, so it loses against an enforced one from any policy.

// withEnforcedLimit returns a valid policy of the chain that has an enforced limit, or nil.
func (c chain) withEnforcedLimit() *routePolicy {
	isEnforced := func(limit []byte) bool { return limit != nil && !isShadowLimit(limit) }
	for _, p := range c.defaults {
		if p.invalid == nil && (isEnforced(p.defaults["limit"]) || isEnforced(p.overrides["limit"])) {
			return p
		}
	}
	return nil
}

// dropShadowLimit reports whether the value of a claim is a shadow limit that loses, and notes that for the status.
func (m *merger) dropShadowLimit(c claim, value []byte) bool {
	if c.key != "limit" || m.limitedBy == nil || !isShadowLimit(value) {
		return false
	}
	m.replaced[c] = "the enforced limit of " + m.limitedBy.key.String()
	return true
}

func isShadowLimit(value []byte) bool {
	var limit struct{ Mode string }
	err := json.Unmarshal(value, &limit)
	return err == nil && limit.Mode == conf.ModeShadow
}
