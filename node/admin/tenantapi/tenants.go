package tenantapi

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/tenantref"
	"sluice/node/admin/usageapi"
	"sluice/tenant/hits"
	"sluice/tenant/plan"
	"sluice/tenant/preview"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	InForce      func() *conf.Document
	Store        *store.Store
	CheckLimit   func(conf.Limit) error // joins all faults of a limit
	RouteNames   api.RouteNames
	KnownTenants func(tenantref.Search) []tenantref.KnownTenant
	OfClient     func(client string) (tenants []string) // by the memory of this node
	Facts        func(id, tier string) tenantref.Facts
	NameOf       func(id string) string                  // "" if the tenant has no name
	TierOf       func(c *api.Call, tenant string) string // the tier in a tenant's credentials
	Hits         func(context.Context, hits.Query) *hits.Report
	Limits       func(ctx context.Context, tenant, tier string) []usageapi.Usage
	Bypasses     api.Temporary[Bypass]
	Bans         *bans.Registry // only read, to warn of the ban exceptions of a deleted tenant

	// These tell which tenants have used credentials within a day that a deletion does not revoke.
	SentJWT          func(ctx context.Context, ids []string) (senders []string)
	ServedWithoutKey func(ctx context.Context, id string) bool // nil when usage is off

	// These are for the preview of a tier.
	Plan  func(tenant, tier string) plan.Input
	Usage preview.Usage // nil when usage is off
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/tenants", g.listTenants)
	r.Viewer("GET /api/v1/tenants:names", g.getNames)
	r.Viewer("GET /api/v1/tenants/{id}", tenants.Get("id"))
	r.Operator("PUT /api/v1/tenants/{id}", api.WithTenant(g.putTenant))
	r.Operator("PATCH /api/v1/tenants/{id}", api.WithTenant(g.patchTenant))
	r.Operator("POST /api/v1/tenants:change", g.changeTenants)
	r.Admin("DELETE /api/v1/tenants/{id}", api.WithObject(store.KindTenant, "id", g.deleteTenant))
	r.Operator("POST /api/v1/tenants/{id}/suspend", api.WithTenantAndBody(g.suspendTenant))
	r.Operator("POST /api/v1/tenants/{id}/resume", api.WithTenant(g.resumeTenant))
	r.Operator("POST /api/v1/tenants/{id}/raise", api.WithTenantAndBody(g.raiseTenant))
	r.Viewer("GET /api/v1/tiers", g.listTiers)
	r.Viewer("GET /api/v1/tiers/{name}", g.getTier)
	r.Viewer("POST /api/v1/tiers/{name}/preview", g.previewTier)
	r.Admin("PUT /api/v1/tiers/{name}", g.putTier)
	r.Admin("DELETE /api/v1/tiers/{name}", api.WithObject(store.KindTier, "name", g.deleteTier))
	r.Viewer("GET /api/v1/limit-hits", g.listHits)
	r.Viewer("GET /api/v1/bypasses", g.listBypasses)
	r.Operator("POST /api/v1/bypasses", api.WithBody(g.startBypass))
	r.Operator("DELETE /api/v1/bypasses/{id}", g.endBypass)
}

func (g *Group) listTenants(c *api.Call) error {
	q := strings.ToLower(c.Query("q"))
	tier := c.Query("tier")
	suspended := c.Query("suspended")
	query := store.Query{Kind: store.KindTenant, Words: api.PlainWords(strings.ToLower(tier))}
	byTokenName := g.withTokenName(q)
	if len(byTokenName) == 0 {
		query.Words = append(query.Words, api.PlainWords(q)...)
	}
	if api.IsTrue(suspended) {
		query.Words = append(query.Words, `"suspended":`)
	}
	return c.Result(api.ObjectsOf(c, query, func(o store.Object) (store.Tenant, bool, error) {
		t, err := readTenant(c, o)
		nameMatches := q == "" || byTokenName[t.ID] || strings.Contains(strings.ToLower(t.ID+"\n"+t.Name), q)
		tierMatches := tier == "" || t.Tier == tier
		stateMatches := suspended == "" || api.IsTrue(suspended) == (t.Suspended != "")
		return t, nameMatches && tierMatches && stateMatches, err
	}))
}

// withTokenName returns the ids of the tenants whose name in their tokens contains part, which is in lower case.
func (g *Group) withTokenName(part string) map[string]bool {
	if part == "" {
		return nil
	}
	ids := map[string]bool{}
	for _, t := range g.KnownTenants(tenantref.Search{Text: part, Within: true}) {
		if api.ContainsFold(t.TokenName, part) {
			ids[t.ID] = true
		}
	}
	return ids
}

var tenants = api.Stored[store.Tenant]{Kind: store.KindTenant, Read: readTenant}

// readTenant returns the current tenant, without raises that have ended.
func readTenant(_ *api.Call, o store.Object) (store.Tenant, error) {
	t, err := store.Parse[store.Tenant](o)
	dropEndedRaises(&t)
	return t, err
}

func dropEndedRaises(t *store.Tenant) {
	if t.Raise != nil && !t.Raise.Until.After(time.Now()) {
		t.Raise = nil
	}
	hasEnded := func(_ string, r store.Raise) bool { return !r.Until.After(time.Now()) }
	maps.DeleteFunc(t.RouteRaises, hasEnded)
	maps.DeleteFunc(t.LimitRaises, hasEnded)
}

func (g *Group) putTenant(c *api.Call, id string) error {
	var body store.Tenant
	if err := api.DecodeAndCheck(c, &body, g.tenantCheck(c)); err != nil {
		return err
	}
	match, status, err := c.PutRevision(store.KindTenant, id)
	if err != nil {
		return err
	}
	if c.Prefers(api.PreferNew) && c.NewTenant != id && !api.IsTrue(c.Query("create")) {
		return api.Exists(fmt.Sprintf("The tenant %q exists already.", id))
	}
	if err := g.warnOfLimits(c, id, &body); err != nil {
		return err
	}
	return g.writeTenant(c, id, match, status, &body, nil)
}

// tenantFaults returns the faults in a tenant that the schema cannot find, such as an unknown tier.
func (g *Group) tenantFaults(c *api.Call, t *store.Tenant) ([]api.Fault, error) {
	var faults api.Faults
	faults.CheckLimit(g.CheckLimit, "#/limit", t.Limit)
	if t.Tier != "" {
		all, err := g.tiersNow(c)
		if err != nil {
			return nil, err
		}
		if _, there := all[t.Tier]; !there {
			instead := conf.DidYouMean(t.Tier, "tiers", slices.Sorted(maps.Keys(all)))
			faults.Member("#/tier", fmt.Sprintf("There is no tier %q; %s.", t.Tier, instead))
		}
	}
	for name, l := range t.Routes {
		at := api.Pointer("routes", name)
		faults.CheckRoute(g.RouteNames, at, name, false)
		g.checkRouteLimit(&faults, at, name, l)
	}
	if r := t.Raise; r != nil {
		faults.CheckLimit(g.CheckLimit, "#/raise/limit", &r.Limit)
	}
	for name, r := range t.RouteRaises {
		g.checkRouteLimit(&faults, api.Pointer("route_raises", name, "limit"), name, r.Limit)
	}
	err := g.checkAmounts(c, &faults, t)
	return faults, err
}

// tenantCheck returns tenantFaults as a function that cannot fail: without the database, it finds no faults.
func (g *Group) tenantCheck(c *api.Call) func(*store.Tenant) []api.Fault {
	return func(t *store.Tenant) []api.Fault {
		faults, _ := g.tenantFaults(c, t) // writeTenant checks again, and reports the error
		return faults
	}
}

// writeTenant checks and writes a tenant. It tolerates the old faults, which the tenant had before the call, such as a
// limit on a route that was removed.
func (g *Group) writeTenant(c *api.Call, id string, match int64, status int, t *store.Tenant, old []api.Fault) error {
	faults, err := g.tenantFaults(c, t)
	if err != nil {
		return err
	}
	faults = slices.DeleteFunc(faults, func(f api.Fault) bool { return slices.Contains(old, f) })
	taken, err := g.clientFaults(c, t.Clients, id)
	if err != nil {
		return err
	}
	if len(faults)+len(taken) > 0 {
		return api.Invalid(append(faults, taken...)...)
	}
	if err := tenantref.CheckNewClients(c, id, t.Clients); err != nil {
		return err
	}
	if c.DryRun {
		if err := c.CheckRevision(store.KindTenant, id, match); err != nil {
			return err
		}
		t.ID = id
		dropEndedRaises(t)
		if api.IsTrue(c.Query("effects")) {
			return g.respondWithEffects(c, t)
		}
		return c.OK(t)
	}
	return tenants.Write(c, id, match, status, store.Body(*t))
}

// patchTenant changes the members that the body names, as a merge patch (RFC 7396). null removes one.
func (g *Group) patchTenant(c *api.Call, id string) error {
	if _, err := c.IfMatch(); err != nil { // before the body (RFC 9110 §13.2.1)
		return err
	}
	var patch map[string]any
	if err := api.DecodeAndCheck(c, &patch, g.tenantCheck(c)); err != nil {
		return err
	}
	return g.updateTenant(c, id, func(t *store.Tenant) error {
		if err := g.prepareLimits(c, id, t, patch); err != nil {
			return err
		}
		was := *t
		*t = store.Tenant{}
		return api.Patched(c, "PUT /api/v1/tenants/{id}", was, patch, t, g.tenantCheck(c))
	})
}

// updateTenant reads a tenant, calls change and writes the tenant. When somebody else has changed the tenant
// meanwhile, it tries again, unless the caller expects a certain revision. A tenant without settings begins
// empty.
func (g *Group) updateTenant(c *api.Call, id string, change func(*store.Tenant) error) error {
	match, err := c.IfMatchOrAny()
	if err != nil {
		return err
	}
	var oldFaults []api.Fault
	for try := 0; ; try++ {
		o, err := c.Get(store.KindTenant, id)
		var t store.Tenant
		at := int64(store.NoRevision)
		status := http.StatusCreated
		switch {
		case err == nil:
			if t, err = readTenant(c, o); err != nil {
				return err
			}
			t = store.Body(t)
			oldFaults = g.tenantCheck(c)(&t) // they must not prevent a change of something else
			at = o.Revision
			status = http.StatusOK
		case !api.HasStatus(err, http.StatusNotFound):
			return err
		}
		if match != api.AnyRevision {
			at = match
		}
		if err := change(&t); err != nil {
			return err
		}
		keepEndedRaises(&t, o)
		err = g.writeTenant(c, id, at, status, &t, oldFaults)
		if !api.HasStatus(err, http.StatusPreconditionFailed) || match != api.AnyRevision || try == 5 {
			return err
		}
	}
}

// deleteTenant deletes all settings of a tenant, its API keys and its domains. A suspension stays.
func (g *Group) deleteTenant(c *api.Call, id string, match int64) error {
	return g.writeChanges(c, []store.TenantChange{{ID: id, Match: match}})
}

func (g *Group) suspendTenant(c *api.Call, id string, body struct{ Reason string }) error {
	return g.updateTenant(c, id, func(t *store.Tenant) error {
		if t.Suspended != "" && t.Suspended != body.Reason {
			c.Warn(fmt.Sprintf("The tenant was suspended already. This replaces the reason %+q.", t.Suspended))
		}
		t.Suspended = body.Reason
		return nil
	})
}

func (g *Group) resumeTenant(c *api.Call, id string) error {
	if t, err := api.Load[store.Tenant](c, store.KindTenant, id); err != nil {
		return err
	} else if t.Suspended == "" {
		return api.Conflict("The tenant is not suspended.")
	}
	return g.updateTenant(c, id, func(t *store.Tenant) error { t.Suspended = ""; return nil })
}

// clientFaults returns a fault for each OAuth client that already belongs to another tenant. It ignores the tenants in
// changing, which the same call overwrites.
func (g *Group) clientFaults(c *api.Call, clients []string, changing ...string) (faults api.Faults, _ error) {
	for i, client := range clients {
		q := store.Query{Kind: store.KindTenant, Words: append(api.PlainWords(strings.ToLower(client)), `"clients":`)}
		found, err := g.Store.Search(c.R.Context(), q, func() []string { return g.OfClient(client) })
		if err != nil {
			return nil, api.StoreError(q.Kind, store.Object{}, "", err)
		}
		for _, o := range found {
			other, _ := store.Parse[store.Tenant](o) // one that cannot be read has no clients
			if slices.Contains(other.Clients, client) && !slices.Contains(changing, o.ID) {
				faults.Member(fmt.Sprintf("#/clients/%d", i),
					fmt.Sprintf("The client %s belongs to the tenant %s. Remove it there first.", client, o.ID))
			}
		}
	}
	return faults, nil
}
