package proxy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"

	"sluice/internal/must"
	"sluice/internal/shardmap"
	"sluice/internal/step"
	"sluice/proxy/caller"
	"sluice/proxy/quota"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// carryPolicies gives a new configuration the policies of the live one, which may be nil. Tenants and keys are kept,
// unless a setting has changed that is compiled into keys.
func (g *Gateway) carryPolicies(snap, live *snapshot) {
	if live == nil || g.policies.pending || !snap.compilesKeysLike(live) {
		g.compilePolicies(snap, live)
		return
	}
	snap.callers.Directory = live.callers.Directory
	if snap.differsOnlyInObjects(live) {
		snap.limits.KeepPolicies(&live.limits)
	} else {
		snap.limits.Policies = live.limits.Policies
		g.newPolicyCompiler(snap, live).tiers()
	}
	g.compileSecurityPolicies(snap)
}

func (s *snapshot) compilesKeysLike(other *snapshot) bool {
	return s.doc.Auth.SuperAdminPermission == other.doc.Auth.SuperAdminPermission &&
		maps.EqualFunc(s.callers.Providers, other.callers.Providers, slices.Equal)
}

// compilePolicies compiles all policies for snap. One that cannot be compiled stays as in before, if that is not nil.
func (g *Gateway) compilePolicies(snap, before *snapshot) {
	g.forgetUnusableKinds(store.KindTenant, store.KindKey)
	all := &g.policies
	snap.limits.Policies = quota.Policies{Bypasses: all.bypasses}
	snap.callers.Directory = caller.Directory{Clients: all.clients, Claims: &g.claims}
	if before != nil { // keys keep the time of their last use
		snap.callers.Keys = before.callers.Keys.With(func(remove func(string, *auth.Key) bool) {
			for id := range before.callers.Keys.Entries().All() {
				if _, exists := all.keys.Get(id); !exists && !remove(id, nil) {
					return
				}
			}
		})
	}
	c := g.newPolicyCompiler(snap, cmp.Or(before, noSnapshot))
	c.tiers()
	c.tenants(all.tenants.All())
	c.keys(all.keys.All())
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
	hasRoute := func(name string) bool { return out.findRoute(func(r *route) bool { return r.name == name }) != nil }
	limits := quota.PolicyCompiler{Limits: &out.limits, Doc: out.doc, HasRoute: hasRoute}
	return &policyCompiler{g: g, out: out, before: before, limits: limits}
}

func (c *policyCompiler) tiers() {
	c.g.forgetUnusableKinds(store.KindTier)
	c.limits.UseTiers(c.g.policies.tiers, &c.before.limits, c.g.logUnusable)
	c.out.callers.Tiers, c.out.callers.DefaultTier = c.out.limits.TierNames(), c.out.doc.Limits.DefaultTier
	for name := range c.before.callers.Tiers {
		if !c.out.callers.Tiers[name] {
			c.g.removedTiers.Store(name, nil)
		}
	}
}

func (c *policyCompiler) tenants(objects iter.Seq2[string, *store.Object]) {
	standings, limits := c.out.callers.Standings.Edit(), c.out.limits.Tenants.Edit()
	setTiers := map[string]int{}
	maps.Copy(setTiers, c.out.callers.SetTiers)
	for id, o := range objects {
		var standing *caller.Standing
		var own *quota.Tenant
		err := step.Run(id, func() (err error) { standing, own, err = c.tenant(*o); return err })
		if err != nil {
			c.g.logUnusable(*o, err)
			standing, _ = c.before.callers.Standings.Get(id)
			standing = cmp.Or(suspensionIn(o), standing)
			own, _ = c.before.limits.Tenants.Get(id)
		}
		was, _ := c.out.callers.Standings.Get(id)
		setTiers[was.Tier()]--
		setTiers[standing.Tier()]++
		shardmap.SetOrDelete(standings, id, standing)
		shardmap.SetOrDelete(limits, id, own)
	}
	maps.DeleteFunc(setTiers, func(tier string, tenants int) bool { return tier == "" || tenants == 0 })
	c.out.callers.SetTiers = setTiers
	c.out.callers.Standings, c.out.limits.Tenants = standings.Map, limits.Map
}

// suspensionIn returns the suspension of a tenant, which applies even if its other settings cannot be used, or nil.
func suspensionIn(tenant *store.Object) *caller.Standing {
	var t struct{ Suspended string }
	_ = json.Unmarshal(tenant.Body, &t) // the fault of the object has been reported
	return caller.StandingOf(&store.Tenant{Suspended: t.Suspended})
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

func (c *policyCompiler) keys(objects iter.Seq2[string, *store.Object]) {
	limits := c.out.limits.Keys.Edit()
	c.out.callers.Keys = c.out.callers.Keys.With(func(set func(string, *auth.Key) bool) {
		for id, o := range objects {
			var key *auth.Key
			var limit *quota.KeyLimit
			err := step.Run(id, func() (err error) { key, limit, err = c.key(o); return err })
			if err != nil {
				c.g.logUnusable(*o, err) // an invalid key gives no access
			}
			shardmap.SetOrDelete(limits, id, limit)
			if !set(id, key) {
				return
			}
		}
	})
	c.out.limits.Keys = limits.Map
}

// key compiles an API key. The results are nil if it was deleted, or with an error.
func (c *policyCompiler) key(o *store.Object) (*auth.Key, *quota.KeyLimit, error) {
	if o.Body == nil {
		return nil, nil, nil
	}
	k, err := store.Parse[store.Key](*o)
	if err != nil {
		return nil, nil, err
	}
	superAdmin, providers := c.out.doc.Auth.SuperAdminPermission, c.out.callers.Providers
	key, err := caller.CompileKey(&k, superAdmin, providers)
	if err != nil {
		return nil, nil, err
	}
	key.Remake = func() *auth.Key { // with the same input, neither step can fail
		again := must.Get(store.Parse[store.Key](*o))
		return must.Get(caller.CompileKey(&again, superAdmin, providers))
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
