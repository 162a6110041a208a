package admin

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"sluice/conf"
	"sluice/tenant/store"
)

// Tier is a tier in the API.
type Tier struct {
	store.Tier
	Source string `json:"source"` // file or api
}

var tiers = stored[Tier]{store.KindTier, func(_ *call, o store.Object) (Tier, error) {
	t, err := store.Parse[store.Tier](o)
	return Tier{t, "api"}, err
}}

// tiersNow returns the tiers in the database, and those of the configuration that they do not replace.
func (c *call) tiersNow() (map[string]Tier, error) {
	if c.tiers != nil {
		return c.tiers, nil
	}
	out := map[string]Tier{}
	for name, t := range c.s.deps.InForce().Tiers {
		out[name] = Tier{tierOfFile(name, t), "file"}
	}
	if !c.s.deps.Store.Configured() {
		return out, nil
	}
	for o, err := range c.objects(store.Query{Kind: store.KindTier}) {
		if err != nil {
			return nil, err
		}
		if out[o.ID], err = tiers.read(c, o); err != nil {
			return nil, err
		}
	}
	c.tiers = out
	return out, nil
}

// tierOfFile returns a tier of the configuration in the form of the API.
func tierOfFile(name string, t conf.Tier) store.Tier {
	out := store.Tier{Name: name}
	out.Limit = LimitOf(t.Limit)
	for _, l := range t.Limits {
		limit := copyOf(LimitOf(l.Limit))
		limit.Budget = float64(l.Budget)
		out.Limits = append(out.Limits, store.TierLimit{
			Name: l.Name, Limit: limit, Unit: l.Unit, Routes: l.Routes, Overage: float64(l.Overage),
		})
	}
	if len(out.Limits) > 0 {
		out.Limit = out.Limits[0].Limit
	}
	return out
}

// LimitOf returns a limit of the configuration in the form of the API.
func LimitOf(l conf.Limit) store.Limit {
	return store.Limit{Requests: l.Requests, Per: l.Per, TimeZone: l.TimeZone, Window: l.Window,
		Burst: (*store.Burst)(l.Burst), Concurrent: l.Concurrent}
}

func (s *Server) listTiers(c *call) error {
	all, err := c.tiersNow()
	if err != nil {
		return err
	}
	return respondWithPage(c, slices.Collect(maps.Values(all)), "name", func(t Tier) []string { return []string{t.Name} })
}

func (s *Server) getTier(c *call) error {
	all, err := c.tiersNow()
	if err != nil {
		return err
	}
	t, ok := all[c.path("name")]
	if !ok {
		return notFound("tier", c.path("name"))
	}
	if t.Revision > 0 {
		c.etag(t.Revision)
	}
	return c.ok(t)
}

func (s *Server) putTier(c *call) error {
	name, err := c.objectName(store.KindTier)
	if err != nil {
		return err
	}
	var body Tier
	if err := c.decode(&body); err != nil {
		return err
	}
	var faults faultList
	if len(body.Limits) == 0 {
		s.checkLimit(&faults, "#", &body.Limit)
		body.Per = cmp.Or(body.Per, conf.Period(time.Hour))
	} else if err := c.checkTierLimits(&faults, name, &body.Tier); err != nil {
		return err
	}
	if len(faults) > 0 {
		return invalid(faults...)
	}
	match, status, err := c.putRevision(store.KindTier, name)
	if err != nil {
		return err
	}
	if len(body.Limits) > 0 {
		body.Limit = body.Limits[0].Limit
	}
	if c.dry {
		body.Name, body.Source = name, "api"
		return c.ok(body)
	}
	t := store.Tier{Limit: body.Limit, Limits: body.Limits, Notes: body.Notes}
	return tiers.write(c, name, match, status, t)
}

// deleteTier deletes a tier in the database, so that the one in the configuration applies again. If there is
// none, no tenant may still have the tier.
func (s *Server) deleteTier(c *call, name string, match int64) error {
	_, inFile := s.deps.InForce().Tiers[name]
	switch o, err := s.deps.Store.Get(c.r.Context(), store.KindTier, name); {
	case errors.Is(err, store.ErrAbsent) && inFile:
		return conflict("This tier is in the configuration file. Remove it there and reload.")
	case err != nil:
		return storeError(store.KindTier, o, name, err)
	}
	if !inFile {
		for o, err := range c.objects(store.Query{Kind: store.KindTenant}) {
			if err != nil {
				return err
			}
			if t, err := store.Parse[store.Tenant](o); err == nil && t.Tier == name {
				return conflict("The tenant " + t.ID + " has this tier. " +
					"First change the tier of all tenants that have it.")
			}
		}
	}
	return c.remove(store.KindTier, name, match)
}
