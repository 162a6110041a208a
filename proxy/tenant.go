package proxy

import (
	"bytes"
	"time"

	"sluice/auth"
	"sluice/internal/shardmap"
	"sluice/store"
)

// TenantClaims returns what tokens have said about their tenants.
func (g *Gateway) TenantClaims() *auth.TenantClaims { return &g.claims }

// TenantTier returns the tier that applies to a tenant, and its source: one of the constants auth.TierFrom. named is
// the tier in the tenant's credentials, which counts when no token is remembered.
func (g *Gateway) TenantTier(tenant, named string) (tier, source string) {
	req := g.requestOf(tenant, named)
	return req.tierName(), req.tierSource
}

// chooseTier sets the one tier of the request's tenant: an operator's, or else that of the tenant's newest token, or
// else the default tier.
func (req *request) chooseTier() {
	snap := req.snapshot
	claimed := snap.overrides.claims.TierOf(req.identity)
	named, exists := snap.tiers[claimed]
	switch {
	case req.override != nil && req.override.tier != nil:
		req.tier, req.tierSource = req.override.tier, auth.TierFromOperator
	case exists:
		req.tier, req.tierSource = named, auth.TierFromToken
	default:
		req.tier, req.tierSource = snap.defaultTier, auth.TierFromDefault
	}
}

// unusedTiers returns tiers that do not apply to the request, for its explanation: that of the tenant's newest token if
// it is not configured, or else that of the request's own token.
func (req *request) unusedTiers() (unknown, overruled string) {
	if req.tier == nil {
		return "", ""
	}
	own := req.identity.Tier
	if req.tierSource == auth.TierFromDefault {
		if claimed := req.snapshot.overrides.claims.Of(req.tenant).Tier.Value; claimed != "" {
			return claimed, ""
		}
		return own, ""
	}
	if own != req.tier.name {
		return "", own
	}
	return "", ""
}

// ageOfNewToken is the age of a token that is issued at this moment.
func ageOfNewToken() auth.Age {
	now := time.Now()
	return auth.Age{IssuedSec: now.Unix(), VerifiedNS: now.UnixNano()}
}

// withClientsTenant gives a machine token without a tenant the tenant that has its client. id may be nil.
func (s *snapshot) withClientsTenant(id *auth.Identity) *auth.Identity {
	if id == nil || id.Tenant != "" || id.Client == "" {
		return id
	}
	if tenant := s.overrides.clients[id.Client]; tenant != "" {
		return id.OfClientsTenant(tenant)
	}
	return id
}

// mayHaveClients is a quick test, which saves the parsing of most tenants.
func mayHaveClients(tenant store.Object) bool {
	return bytes.Contains(tenant.Body, []byte(`"clients"`))
}

// changesClients reports whether one of the changed tenants has clients, or had some before.
func changesClients(before shardmap.Map[store.Object], changed map[string]store.Object) bool {
	for id, tenant := range changed {
		if was, _ := before.Get(id); mayHaveClients(was) || mayHaveClients(tenant) {
			return true
		}
	}
	return false
}

// tenantsByClient returns the tenant of each client. A client that two operators have given to different tenants at
// the same moment has none.
func (g *Gateway) tenantsByClient(tenants shardmap.Map[store.Object]) map[string]string {
	byClient := map[string]string{}
	for id, o := range tenants.All() {
		if !mayHaveClients(o) {
			continue
		}
		t, _ := store.Parse[store.Tenant](o) // the compiler of tenants reports it
		for _, client := range t.Clients {
			if other, taken := byClient[client]; taken && other != id {
				g.deps.Log.Error("a client has several tenants, so its tokens have none", "object", id, "client", client)
				byClient[client] = ""
			} else {
				byClient[client] = id
			}
		}
	}
	return byClient
}

// TenantsOfKeys returns the tenants that have an API key. The set belongs to the caller.
func (g *Gateway) TenantsOfKeys() map[string]struct{} {
	tenants := map[string]struct{}{}
	for tenant := range g.live().overrides.keys.Tenants() {
		tenants[tenant] = struct{}{}
	}
	return tenants
}

// lacksTenant reports whether the limit for anonymous callers has decided about a request with a valid credential.
func (req *request) lacksTenant() bool {
	return req.identity.Authenticated() && req.record.Limit == anonymousLimitName
}
