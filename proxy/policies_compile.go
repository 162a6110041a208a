package proxy

import (
	"cmp"
	"fmt"
	"maps"

	"sluice/internal/shardmap"
	"sluice/proxy/caller"
	"sluice/proxy/quota"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// compilePolicies compiles all policies for snap. One that cannot be compiled stays as in before, if that is not nil.
func (g *Gateway) compilePolicies(snap, before *snapshot) {
	g.forgetUnusableOverrides()
	all := &g.policies
	snap.limits.Policies = quota.Policies{Bypasses: all.bypasses}
	snap.callers.Directory = caller.Directory{Clients: all.clients, Claims: &g.claims}
	if before != nil { // keys keep the time of their last use
		snap.callers.Keys = before.callers.Keys.Without(func(id string) bool {
			_, exists := all.keys.Get(id)
			return !exists
		})
	}
	c := g.newPolicyCompiler(snap, cmp.Or(before, noSnapshot))
	c.tiers()
	c.tenants(maps.Collect(all.tenants.All()))
	c.keys(maps.Collect(all.keys.All()))
	if all.pending {
		snap.callers.Keys = auth.PendingKeyring()
	}
	g.compileSecurityPolicies(snap)
}

// policyCompiler parses each object once, for the packages that compile their parts of it.
type policyCompiler struct {
	g      *Gateway
	out    *snapshot // that no request sees yet
	before *snapshot
	limits quota.PolicyCompiler
}

func (g *Gateway) newPolicyCompiler(out, before *snapshot) *policyCompiler {
	limits := quota.PolicyCompiler{Limits: &out.limits, Doc: out.doc, Routes: out.routeSettings}
	return &policyCompiler{g: g, out: out, before: before, limits: limits}
}

func (c *policyCompiler) tiers() {
	c.limits.UseTiers(c.g.policies.tiers, &c.before.limits, c.g.logUnusable)
	c.out.callers.Tiers, c.out.callers.DefaultTier = c.out.limits.TierNames(), c.out.doc.Limits.DefaultTier
}

func (c *policyCompiler) tenants(objects map[string]store.Object) {
	standings := make(map[string]*caller.Standing, len(objects))
	limits := make(map[string]*quota.Tenant, len(objects))
	for id, o := range objects {
		var err error
		standings[id], limits[id], err = c.tenant(o)
		if err != nil {
			c.g.logUnusable(o, err)
			standings[id], _ = c.before.callers.Standings.Get(id)
			limits[id], _ = c.before.limits.Tenants.Get(id)
		}
	}
	c.out.callers.Standings = shardmap.Update(c.out.callers.Standings, standings)
	c.out.limits.Tenants = shardmap.Update(c.out.limits.Tenants, limits)
}

func (c *policyCompiler) tenant(o store.Object) (*caller.Standing, *quota.Tenant, error) {
	var t store.Tenant
	if o.Body != nil {
		var err error
		t, err = store.Parse[store.Tenant](o)
		if err != nil {
			return nil, nil, err
		}
	}
	account, _ := c.g.policies.accounts.Get(o.ID)
	deletions, _ := c.g.policies.deletions.Get(o.ID)
	limits, err := c.limits.Tenant(&t, o.UpdatedMS, account, deletions)
	return caller.StandingOf(&t), limits, err
}

func (c *policyCompiler) keys(objects map[string]store.Object) {
	keys := make(map[string]*auth.Key, len(objects))
	limits := make(map[string]*quota.KeyLimit, len(objects))
	var gone []string
	for id, o := range objects {
		key, limit, err := c.key(o)
		if err != nil {
			c.g.logUnusable(o, err) // an invalid key gives no access
		}
		limits[id] = limit
		if key == nil {
			gone = append(gone, id)
		} else {
			keys[id] = key
		}
	}
	c.out.callers.Keys = c.out.callers.Keys.With(keys, gone...)
	c.out.limits.Keys = shardmap.Update(c.out.limits.Keys, limits)
}

// key compiles an API key. The results are nil if it was deleted, or with an error.
func (c *policyCompiler) key(o store.Object) (*auth.Key, *quota.KeyLimit, error) {
	if o.Body == nil {
		return nil, nil, nil
	}
	k, err := store.Parse[store.Key](o)
	if err != nil {
		return nil, nil, err
	}
	key, err := caller.CompileKey(&k, c.out.doc.Auth.SuperAdminPermission)
	if err != nil {
		return nil, nil, err
	}
	limit, err := c.limits.Key(&k, o.UpdatedMS)
	if err != nil {
		return nil, nil, err
	}
	return key, limit, nil
}

func (g *Gateway) logUnusable(o store.Object, err error) {
	g.unusable.Store(policyID{o.Kind, o.ID}, fmt.Errorf("the %s %s cannot be used: %w", o.Kind, o.ID, err))
	g.deps.Log.Error("a policy cannot be used; the previous one stays",
		"kind", o.Kind, "object", o.ID, "revision", o.Revision, telemetry.KeyError, err.Error())
}
