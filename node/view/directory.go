package view

import (
	"context"
	"time"

	"sluice/node/admin/tenantref"
	"sluice/telemetry/lastseen"
	"sluice/tenant/auth"
)

// KnownHere implements [tenantref.Directory].
func (t *Tenancy) KnownHere(id string) bool {
	return t.d.LastSeen.Has(id) || t.d.Gateway.TenantClaims().Of(id) != auth.Claimed{}
}

// KnownInCluster implements [tenantref.Directory].
func (t *Tenancy) KnownInCluster(ctx context.Context, id string) bool {
	responses, _ := t.topic.Ask(ctx, &tenancyRequest{Knows: id})
	for _, a := range responses {
		if a.Knows {
			return true
		}
	}
	return false
}

// Known implements [tenantref.Directory].
func (t *Tenancy) Known() []tenantref.KnownTenant {
	settings := t.readOverrides(t.d.Gateway.TenantPolicies())
	claims := t.d.Gateway.TenantClaims()
	ids := map[string]struct{}{}
	for _, key := range t.d.Gateway.Keys().Entries().All() {
		ids[key.Tenant] = struct{}{}
	}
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
	known := make([]tenantref.KnownTenant, 0, len(ids))
	for id := range ids {
		known = append(known,
			tenantref.KnownTenant{ID: id, Name: settings[id].name, TokenName: claims.Of(id).Name.Value})
	}
	return known
}

// Facts implements [tenantref.Directory].
func (t *Tenancy) Facts(id, tier string) (facts tenantref.Facts) {
	claimed := t.d.Gateway.TenantClaims().Of(id)
	facts.TokenTier = claimed.Tier.Value
	facts.TokenName = claimed.Name.Value
	facts.Tier, facts.TierSource = t.d.Gateway.TenantTier(id, tier)
	return facts
}
