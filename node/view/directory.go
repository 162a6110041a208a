package view

import (
	"context"
	"time"

	"sluice/node/admin"
	"sluice/telemetry/lastseen"
	"sluice/tenant/auth"
)

// KnownHere implements [admin.Directory].
func (t *Tenancy) KnownHere(id string) bool {
	return t.d.LastSeen.Has(id) || t.d.Gateway.TenantClaims().Of(id) != auth.Claimed{}
}

// KnownInCluster implements [admin.Directory].
func (t *Tenancy) KnownInCluster(ctx context.Context, id string) bool {
	responses, _ := t.topic.Ask(ctx, &tenancyRequest{Knows: id})
	for _, a := range responses {
		if a.Knows {
			return true
		}
	}
	return false
}

// Known implements [admin.Directory].
func (t *Tenancy) Known() []admin.KnownTenant {
	settings := t.readOverrides(t.d.Gateway.TenantPolicies())
	claims := t.d.Gateway.TenantClaims()
	ids := t.d.Gateway.TenantsOfKeys()
	for id := range settings {
		ids[id] = struct{}{}
	}
	for id := range claims.All() {
		ids[id] = struct{}{}
	}
	for part := range lastseen.Parts {
		for _, seen := range t.d.LastSeen.Part(part, time.Now()) {
			ids[seen.Name] = struct{}{}
		}
	}
	known := make([]admin.KnownTenant, 0, len(ids))
	for id := range ids {
		known = append(known, admin.KnownTenant{ID: id, Name: settings[id].name, TokenName: claims.Of(id).Name.Value})
	}
	return known
}

// Facts implements [admin.Directory].
func (t *Tenancy) Facts(id, tier string) (facts admin.TenantFacts) {
	claimed := t.d.Gateway.TenantClaims().Of(id)
	facts.TokenTier = claimed.Tier.Value
	facts.TokenName = claimed.Name.Value
	facts.Tier, facts.TierSource = t.d.Gateway.TenantTier(id, tier)
	return facts
}
