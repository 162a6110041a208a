package proxy

import (
	"maps"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/shardmap"
	"sluice/limiter"
	"sluice/proxy/quota"
	"sluice/tenant/account"
	"sluice/tenant/auth"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// This file has the gateway's answers to operators about tenants and their limits.

// TenantClaims returns the tiers and names that the tenants' tokens have claimed.
func (g *Gateway) TenantClaims() *auth.TenantClaims { return &g.claims }

// TenantTier returns the tier that applies to a tenant, and its source: one of the constants auth.TierFrom. named is
// the tier in the tenant's credentials, which counts when no token is remembered.
func (g *Gateway) TenantTier(tenant, named string) (tier, source string) {
	who := g.live().callers.Resolve(&auth.Identity{Tenant: tenant, Tier: named})
	return who.Tier, who.TierSource
}

// SetTier returns the tier that an operator has set for a tenant, also if it does not exist, or "".
func (g *Gateway) SetTier(tenant string) string {
	standing, _ := g.live().callers.Standings.Get(tenant)
	return standing.Tier()
}

// planOf returns the plan of a tenant at this moment. named is the tier in its credentials.
func (s *snapshot) planOf(tenant, named string) *quota.Plan {
	who := s.callers.Resolve(&auth.Identity{Tenant: tenant, Tier: named})
	return new(s.limits.PlanOf(who.Tenant, who.Tier, time.Now()))
}

// Plan returns everything from which a tenant's limits are resolved at this moment. tier is that of its credentials.
func (g *Gateway) Plan(tenant, tier string) plan.Input {
	snap := g.live()
	return snap.planOf(tenant, tier).Input(snap.quotaRoutes)
}

// Buckets returns the buckets that count a tenant as a whole: see [quota.Plan.Buckets]. tier is that of its
// credentials.
func (g *Gateway) Buckets(tenant, tier string) []quota.Bucket {
	snap := g.live()
	return snap.planOf(tenant, tier).Buckets(snap.quotaRoutes)
}

// Bucket returns the bucket of a tenant's quota, or of its limit on a route: see [quota.Plan.Bucket].
func (g *Gateway) Bucket(tenant, tier, route string) (quota.Bucket, error) {
	snap := g.live()
	return snap.planOf(tenant, tier).Bucket(route, snap.quotaRoutes)
}

// Period returns the billing period of a tenant that contains t: see [plan.Input.Period].
func (g *Gateway) Period(tenant, tier string, t time.Time) (begins, ends time.Time) {
	snap := g.live()
	invoices := must.Get(conf.TimeZone(snap.doc.Usage.TimeZone)) // conf has checked it
	return snap.planOf(tenant, tier).Input(snap.quotaRoutes).Period(t, invoices)
}

// TenantQuotas returns a function that finds the quota of a tenant by the configuration of this moment. tier is that of
// its credentials.
func (g *Gateway) TenantQuotas() func(tenant, tier string) (quota.Bucket, bool) {
	snap := g.live()
	return func(tenant, tier string) (quota.Bucket, bool) { return snap.planOf(tenant, tier).Quota() }
}

// Accounts returns the tenants' accounts, as the store has them. One without a body was deleted.
func (g *Gateway) Accounts() shardmap.Map[store.Object] {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	return g.policies.accounts
}

// CreditBuckets returns the buckets of a tenant's credits: see [quota.Plan.CreditBuckets].
func (g *Gateway) CreditBuckets(tenant string, credits []store.Credit) []quota.Bucket {
	snap := g.live()
	return snap.planOf(tenant, "").CreditBuckets(credits, snap.quotaRoutes)
}

// OpenCredit is a credit with its count.
type OpenCredit = account.OpenCredit[limiter.RuleKey]

// Credits returns the credits that tenants can use now.
func (g *Gateway) Credits() (list []OpenCredit) {
	accounts := g.Accounts()
	for tenant, o := range accounts.All() {
		if o.Body == nil {
			continue
		}
		for _, b := range g.Buckets(tenant, "") {
			if b.Credit != nil {
				list = append(list, OpenCredit{Tenant: tenant, Limit: b.Limit, Key: b.RuleKey})
			}
		}
	}
	return list
}

// LimitsInForce returns the configuration in force and the revision of its limits; nil and 0 if there is none.
func (g *Gateway) LimitsInForce() (*conf.Document, uint64) {
	snap := g.live()
	return snap.doc, snap.limits.Revision()
}

// HasBudgets reports whether any limit counts a cost that comes from responses, or any tier has a list of limits.
func (g *Gateway) HasBudgets() bool { return g.live().limits.HasBudgets() }

// TenantsThatLeft returns the tenants with claims of which neither a token nor a request is known since a time, and
// that have no API key and no client. There are none while a listener accepts certificates, which any tenant may have.
func (g *Gateway) TenantsThatLeft(since time.Time) []string {
	snap := g.current.Load()
	if snap == nil {
		return nil
	}
	for _, l := range snap.listeners {
		if l.certificate != (auth.CertificateFields{}) {
			return nil
		}
	}
	left := map[string]bool{}
	for tenant, claims := range g.claims.All() {
		seen := g.deps.LastSeen != nil && g.deps.LastSeen.Last(tenant).After(since)
		if !seen && claims.Verified().Before(since) {
			left[tenant] = true
		}
	}
	for _, key := range snap.callers.Keys.Entries().All() {
		delete(left, key.Tenant)
	}
	for _, tenants := range snap.callers.Clients.All() {
		for _, tenant := range tenants {
			delete(left, tenant)
		}
	}
	return slices.Collect(maps.Keys(left))
}

// TenantsOfClient returns the tenants to which operators have given a client of an identity provider.
func (g *Gateway) TenantsOfClient(client string) []string {
	tenants, _ := g.live().callers.Clients.Get(client)
	return tenants
}

// Keys returns the API keys of this moment.
func (g *Gateway) Keys() *auth.Keyring { return &g.live().callers.Keys }

// KeyUsed returns when an API key was last used on this node since its start, or the zero time.
func (g *Gateway) KeyUsed(id string) time.Time { return g.Keys().Used(id) }
