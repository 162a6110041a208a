package proxy

import (
	"maps"

	"sluice/internal/shardmap"
	"sluice/proxy/caller"
	"sluice/proxy/quota"
	"sluice/tenant/store"
)

// policies are the objects that operators keep in the database, uncompiled. Each new configuration compiles them
// again, because it may have other tiers, routes and prefixes. Maps are immutable.
type policies struct {
	tiers     shardmap.Map[store.Object]
	tenants   shardmap.Map[store.Object]
	keys      shardmap.Map[store.Object]
	clients   map[string]string // the tenant of each client
	accounts  shardmap.Map[store.Object]
	deletions shardmap.Map[store.Object] // the records of deleted tenants
	bypasses  []quota.Bypass
	security  securityPolicies
	pending   bool // not loaded yet, but announced by AwaitPolicies
}

// AwaitPolicies announces that UsePolicies will bring the policies. Until then, API keys get a 503, because a 401
// would make clients discard valid keys. Call it before the first configuration is compiled.
func (g *Gateway) AwaitPolicies() {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	g.policies.pending = true
}

// UsePolicies applies objects of the store to new requests. If all is true, there are no other objects; else an
// object without a body was deleted. An object that cannot be used is logged, and the previous one stays.
func (g *Gateway) UsePolicies(objects []store.Object, all bool) {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	g.forgetUnusable(objects, all)
	g.quotas.UseMonthZones(objects, all)
	changed := map[string]map[string]store.Object{store.KindTenant: {}, store.KindTier: {}, store.KindKey: {}}
	for _, o := range objects {
		if of := changed[o.Kind]; of != nil {
			of[o.ID] = o
		}
	}
	d := policies{bypasses: g.policies.bypasses}
	if !all {
		d = g.policies
	}
	protects := g.updateSecurityPolicies(&d.security, objects)
	newClients := caller.ChangesClients(d.tenants, changed[store.KindTenant])
	d.accounts = d.accounts.With(d.ofTenants(store.KindAccount, objects, changed[store.KindTenant]))
	d.deletions = d.deletions.With(d.ofTenants(store.KindDeletedTenant, objects, changed[store.KindTenant]))
	d.tenants = d.tenants.With(changed[store.KindTenant]) // a deleted tenant needs limits that are newer than its own
	if newClients {
		d.clients = caller.TenantsByClient(d.tenants, g.deps.Log)
	}
	d.keys = d.keys.With(changed[store.KindKey])
	d.tiers = d.tiers.With(changed[store.KindTier])
	d.pending = false
	g.policies = d

	live := g.current.Load()
	if live == nil {
		return // the first configuration will use them
	}
	next := *live
	next.callers.Clients = d.clients
	switch {
	case all:
		g.compilePolicies(&next, live)
	case len(changed[store.KindTier]) > 0: // any tenant may have a changed tier
		c := g.newPolicyCompiler(&next, live)
		c.tiers()
		c.tenants(maps.Collect(d.tenants.All()))
		c.keys(changed[store.KindKey])
	default:
		c := g.newPolicyCompiler(&next, live)
		c.tenants(changed[store.KindTenant])
		c.keys(changed[store.KindKey])
	}
	if protects && !all {
		g.compileSecurityPolicies(&next)
	}
	g.current.Store(&next)
}

// ofTenants returns the objects of a kind whose ids are those of tenants, and lists these tenants as changed.
func (d *policies) ofTenants(
	kind string, objects []store.Object, changedTenants map[string]store.Object,
) map[string]store.Object {
	found := map[string]store.Object{}
	for _, o := range objects {
		if o.Kind != kind {
			continue
		}
		found[o.ID] = o
		if _, listed := changedTenants[o.ID]; !listed {
			tenant, _ := d.tenants.Get(o.ID) // it may have no settings
			tenant.Kind, tenant.ID = store.KindTenant, o.ID
			changedTenants[o.ID] = tenant
		}
	}
	return found
}

// UseBypasses replaces all bypasses by these.
func (g *Gateway) UseBypasses(list []quota.Bypass) {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	g.policies.bypasses = list
	if live := g.current.Load(); live != nil {
		next := *live
		next.limits.Bypasses = list
		g.current.Store(&next)
	}
}

// CountPolicies returns the numbers of tenants with policies, of tiers and of API keys.
func (g *Gateway) CountPolicies() (tenants, tiers, keys int) {
	snap := g.live()
	return snap.limits.Tenants.Len(), len(snap.callers.Tiers), snap.callers.Keys.Len()
}

// TenantPolicies returns the operators' objects for tenants, as the store has them. One without a body was
// deleted.
func (g *Gateway) TenantPolicies() shardmap.Map[store.Object] {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	return g.policies.tenants
}
