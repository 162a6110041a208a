package proxy

import (
	"cmp"
	"log/slog"
	"maps"

	"sluice/internal/shardmap"
	"sluice/proxy/caller"
	"sluice/proxy/quota"
	"sluice/tenant/store"
)

// policies are the objects that operators keep in the database, uncompiled. Maps are immutable.
type policies struct {
	tiers     shardmap.Map[store.Object]
	tenants   shardmap.Map[*store.Object] // also deleted ones, which need limits that are newer than their own
	keys      shardmap.Map[*store.Object]
	clients   caller.Clients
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
// object without a body was deleted. An object that cannot be used is logged, and the previous one stays. The
// gateway keeps the objects: see [store.Keepable]. After a panic, it has the policies that it had before.
func (g *Gateway) UsePolicies(objects []store.Object, all bool) {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	kept := g.policies
	defer func() { g.policies = kept }()
	g.forgetUnusable(objects, all)
	g.quotas.UseMonthZones(objects, all)
	d := policies{bypasses: g.policies.bypasses}
	if !all {
		d = g.policies
	}
	protects := g.updateSecurityPolicies(&d.security, objects)
	changed := d.update(objects, all, g.deps.Log)
	d.pending = false
	g.policies = d

	live := g.current.Load()
	if live == nil {
		kept = d
		return // the first configuration will use them
	}
	next := *live
	next.callers.Clients = d.clients
	if all {
		g.compilePolicies(&next, live)
	} else {
		c := g.newPolicyCompiler(&next, live)
		if changed.tiers {
			c.tiers()
		}
		c.tenants(maps.All(changed.tenants))
		c.keys(maps.All(changed.keys))
	}
	if protects && !all {
		g.compileSecurityPolicies(&next)
	}
	g.current.Store(&next)
	kept = d
}

// changedPolicies are the objects that must be compiled again, by id.
type changedPolicies struct {
	tenants, keys map[string]*store.Object
	tiers         bool
}

// update takes the objects that limits and callers depend on. If they are all objects, its result lists none.
func (d *policies) update(objects []store.Object, all bool, log *slog.Logger) changedPolicies {
	changed := changedPolicies{tenants: map[string]*store.Object{}, keys: map[string]*store.Object{}}
	tiers := d.tiers.Edit()
	tenants := d.tenants.Edit()
	keys := d.keys.Edit()
	clients := d.clients.Edit()
	accounts := d.accounts.Edit()
	deletions := d.deletions.Edit()
	setTenant := func(o *store.Object) {
		tenants.Set(o.ID, o)
		if !all {
			changed.tenants[o.ID] = o
		}
	}
	for o := range store.Keepable(objects, all) {
		switch o.Kind {
		case store.KindTier:
			tiers.Set(o.ID, *o)
			changed.tiers = true
		case store.KindTenant:
			was, _ := tenants.Get(o.ID)
			caller.MoveClients(clients, was, o, log)
			setTenant(o)
		case store.KindAccount, store.KindDeletedTenant:
			if o.Kind == store.KindAccount {
				accounts.Set(o.ID, *o)
			} else {
				deletions.Set(o.ID, *o)
			}
			settings, _ := tenants.Get(o.ID) // it may have none
			setTenant(cmp.Or(settings, &store.Object{Kind: store.KindTenant, ID: o.ID}))
		case store.KindKey:
			if o.Body == nil {
				keys.Delete(o.ID)
			} else {
				keys.Set(o.ID, o)
			}
			if !all {
				changed.keys[o.ID] = o
			}
		}
	}
	d.tiers = tiers.Map
	d.tenants = tenants.Map
	d.keys = keys.Map
	d.clients = clients.Map
	d.accounts = accounts.Map
	d.deletions = deletions.Map
	return changed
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
func (g *Gateway) TenantPolicies() shardmap.Map[*store.Object] {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	return g.policies.tenants
}
