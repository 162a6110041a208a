package tenantapi

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// Tier is a tier in the API.
type Tier struct {
	store.Tier
	Source string `json:"source"` // file or api

	ReplacesFile bool `json:"replaces_file,omitempty"` // the configuration has a tier with this name, which does not apply

	// ETag stands for the revision, which a tier of the configuration does not have.
	ETag string `json:"etag,omitempty"`
}

var tiers = api.Stored[Tier]{Kind: store.KindTier, Read: func(_ *api.Call, o store.Object) (Tier, error) {
	t, err := store.Parse[store.Tier](o)
	t.Separate() // responses have no empty list
	return Tier{Tier: t, Source: "api"}, err
}}

// catalog has the tiers in the database and those of the configuration that they do not replace, and the routes.
type catalog struct {
	tiers   map[string]Tier
	catalog *plan.Catalog
	routes  func() []*plan.Route // most calls do not need them, and there may be thousands
}

// catalogNow returns the catalog, which it reads once for each call.
func (g *Group) catalogNow(c *api.Call) (*catalog, error) {
	if all, cached := c.Cache.(*catalog); cached {
		return all, nil
	}
	doc := g.InForce()
	out := &catalog{tiers: map[string]Tier{}, catalog: plan.NewCatalog(doc, 0)}
	out.routes = sync.OnceValue(func() []*plan.Route { return plan.Routes(doc) })
	for name, t := range doc.Tiers {
		out.tiers[name] = tierOfFile(name, t)
	}
	if !g.Store.Configured() {
		return out, nil
	}
	resolved := out.catalog.Tiers()
	for o, err := range c.Objects(store.Query{Kind: store.KindTier}) {
		if err != nil {
			return nil, err
		}
		t, err := tiers.Read(c, o)
		if err != nil {
			return nil, err
		}
		_, t.ReplacesFile = doc.Tiers[o.ID]
		out.tiers[o.ID] = t
		resolved[o.ID] = out.catalog.NewTier(doc, o.ID, t.Conf(), 0)
	}
	out.catalog = out.catalog.WithTiers(resolved)
	c.Cache = out
	return out, nil
}

// tiersNow returns the tiers of the catalog.
func (g *Group) tiersNow(c *api.Call) (map[string]Tier, error) {
	all, err := g.catalogNow(c)
	if err != nil {
		return nil, err
	}
	return all.tiers, nil
}

// tierOfFile returns a tier of the configuration in the form of the API.
func tierOfFile(name string, t conf.Tier) Tier {
	out := store.Tier{Name: name}
	out.Limit = store.LimitOf(t.Limit)
	for _, l := range t.Limits {
		limit := plan.Tidy(store.LimitOf(l.Limit))
		limit.Budget = float64(l.Budget)
		out.Limits = append(out.Limits, store.TierLimit{
			Name: l.Name, Limit: limit, Unit: l.Unit, Routes: l.Routes, Overage: float64(l.Overage),
			By: l.By, Mode: l.Mode,
		})
	}
	out.Separate()
	if len(out.Limits) > 0 {
		out.Limit = out.Limits[0].Limit
	}
	sum := sha256.Sum256(must.JSON(out))
	return Tier{Tier: out, Source: "file", ETag: fmt.Sprintf(`"file-%x"`, sum[:8])}
}

func (g *Group) listTiers(c *api.Call) error {
	all, err := g.tiersNow(c)
	if err != nil {
		return err
	}
	key := func(t Tier) []string { return []string{t.Name} }
	return api.RespondWithPage(c, slices.Collect(maps.Values(all)), "name", key)
}

func (g *Group) getTier(c *api.Call) error {
	all, err := g.tiersNow(c)
	if err != nil {
		return err
	}
	t, ok := all[c.Path("name")]
	if !ok {
		return api.NotFound("tier", c.Path("name"))
	}
	if t.Revision > 0 {
		c.ETag(t.Revision)
	}
	return c.OK(t)
}

func (g *Group) putTier(c *api.Call) error {
	name, err := c.ObjectName(store.KindTier)
	if err != nil {
		return err
	}
	var body Tier
	if err := c.Decode(&body); err != nil {
		return err
	}
	was, exists := g.tierBefore(c, name)
	if err := checkKindsAreMeant(&was.Tier, &body.Tier); err != nil {
		return err
	}
	var losses []string
	if exists {
		losses = plan.TierWarnings(&was.Tier, &body.Tier) // before defaults hide what the body omits
	}
	if err := g.checkTier(c, name, &body.Tier); err != nil {
		return err
	}
	match, status, err := tierRevision(c, name, &was)
	if err != nil {
		return err
	}
	body.Separate()
	if len(body.Limits) > 0 {
		body.Limit = body.Limits[0].Limit
	}
	if was.Source == "file" {
		c.Warn("This replaces the tier of the configuration file, whose quota is " + plan.SizeText(was.Limit) +
			". Changes there have no effect until you delete this one.")
	}
	c.Warn(losses...)
	if c.DryRun {
		body.ReplacesFile, body.ETag = false, ""
		body.Name, body.Source = name, "api"
		return c.Result(body, c.CheckShared())
	}
	t := store.Tier{Limit: body.Limit, Limits: body.Limits, SideLimits: body.SideLimits, Notes: body.Notes}
	if was.SideLimits != nil { // without the empty list, a node of 0.11.0 warns that the tier has lost a limit
		t.SideLimits = api.NotNil(t.SideLimits)
	}
	return tiers.Write(c, name, match, status, t)
}

// tierRevision is [api.Call.PutRevision], and also knows the tiers of the configuration. was is the tier in force.
func tierRevision(c *api.Call, name string, was *Tier) (match int64, status int, err error) {
	inFile := was.Source == "file"
	seen := c.R.Header.Get("If-Match")
	switch {
	case inFile && c.Prefers(api.PreferNew):
		return 0, 0, api.Exists(fmt.Sprintf("The tier %q exists already, in the configuration file.", name))
	case inFile && seen == was.ETag:
		return store.NoRevision, http.StatusCreated, nil
	case strings.HasPrefix(seen, `"file-`):
		return 0, 0, api.ChangedMeanwhile(fmt.Sprintf("The tier %q has changed since you opened it, "+
			"so your change was not made. Open it again to see how it is now.", name))
	}
	return c.PutRevision(store.KindTier, name)
}

// checkTier validates a tier in the body of a call, and gives it the default window.
func (g *Group) checkTier(c *api.Call, name string, t *store.Tier) error {
	var faults api.Faults
	if len(t.Listed()) == 0 {
		faults.CheckLimit(g.CheckLimit, "#", &t.Limit)
		t.Per = cmp.Or(t.Per, conf.Period(time.Hour))
	} else if err := g.checkTierLimits(c, &faults, name, t); err != nil {
		return err
	}
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	return nil
}

// tierBefore returns the tier in force. One that cannot be read counts as absent, because a PUT must be able to repair it.
func (g *Group) tierBefore(c *api.Call, name string) (_ Tier, exists bool) {
	all, _ := g.tiersNow(c)
	was, exists := all[name]
	return was, exists
}

// tierRemoval is the effect of a dry run of [Group.deleteTier].
type tierRemoval struct {
	FileTier *Tier `json:"file_tier,omitempty"` // it applies again
}

// deleteTier deletes a tier in the database, so that the one in the configuration applies again. If there is
// none, no tenant may still have the tier.
func (g *Group) deleteTier(c *api.Call, name string, match int64) error {
	ofFile, inFile := g.InForce().Tiers[name]
	switch o, err := g.Store.Get(c.R.Context(), store.KindTier, name); {
	case errors.Is(err, store.ErrAbsent) && inFile:
		return api.Conflict("This tier is in the configuration file. Remove it there and reload.")
	case err != nil:
		return api.StoreError(store.KindTier, o, name, err)
	}
	if !inFile {
		for o, err := range c.Objects(store.Query{Kind: store.KindTenant}) {
			if err != nil {
				return err
			}
			if t, err := store.Parse[store.Tenant](o); err == nil && t.Tier == name {
				return api.Conflict("The tenant " + t.ID + " has this tier. " +
					"First change the tier of all tenants that have it.")
			}
		}
	}
	if !c.DryRun {
		return c.Remove(store.KindTier, name, match)
	}
	if err := c.CheckRevision(store.KindTier, name, match); err != nil {
		return err
	}
	if !api.IsTrue(c.Query("effects")) {
		return c.NoContent()
	}
	var removal tierRemoval
	if inFile {
		removal.FileTier = new(tierOfFile(name, ofFile))
	}
	return c.OK(removal)
}
