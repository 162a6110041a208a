package tenantapi

import (
	"log/slog"
	"slices"
	"time"

	"sluice/cluster/replicated"
	"sluice/node/admin/api"
	"sluice/tenant/auth"
)

// Bypass is an emergency exemption from limits: for a tenant, a route, a tenant on a route, or everybody.
type Bypass struct {
	ID     string    `json:"id"`
	Tenant string    `json:"tenant,omitempty"`
	Route  string    `json:"route,omitempty"`
	Reason string    `json:"reason"`
	By     string    `json:"by"`
	Since  time.Time `json:"since"`
	Until  time.Time `json:"until"`
}

// maxBypass is how long a bypass can last. An emergency that lasts longer means that a limit is wrong.
const maxBypass = 24 * time.Hour

// BypassKind is the kind of the replicated entries with bypasses.
const BypassKind = "bypass"

// NewBypasses returns the bypasses that are in entries.
func NewBypasses(entries *replicated.Store, log *slog.Logger) api.Temporary[Bypass] {
	return api.NewTemporary(BypassKind, entries, log, func(b Bypass) string { return b.ID })
}

func (g *Group) listBypasses(c *api.Call) error {
	key := func(b Bypass) []string { return []string{api.Sortable(b.Until), b.ID} }
	return api.RespondWithPage(c, g.Bypasses.List(), "until", key)
}

type bypassBody struct {
	Tenant, Route, For, Reason string
	All                        bool
	Until                      *time.Time
}

func (g *Group) startBypass(c *api.Call, body bypassBody) error {
	until, faults := api.ParseEnd(body.For, body.Until, maxBypass)
	switch {
	case body.All == (body.Tenant+body.Route != ""):
		faults.Member("#/all", "Name a tenant, a route or both, or set all: true for everybody.")
	case body.Tenant != "" && !auth.ValidTenant(body.Tenant):
		faults.Member("#/tenant", "This is not a valid tenant id.")
	case body.Route != "":
		faults.CheckRoute(g.RouteNames, "#/route", body.Route, false)
	}
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	id := c.NewID()
	if made, there := g.Bypasses.Find(id).(Bypass); there {
		return c.RespondToRepeat(made, made.Tenant == body.Tenant && made.Route == body.Route)
	}
	sameScope := func(b Bypass) bool { return b.Tenant == body.Tenant && b.Route == body.Route }
	if c.MustNotExist() && slices.ContainsFunc(g.Bypasses.List(), sameScope) {
		return api.Exists("A bypass for these requests is in force.")
	}
	return g.Bypasses.Start(c, Bypass{
		ID: id, Tenant: body.Tenant, Route: body.Route, Reason: body.Reason, By: c.By.Name,
		Since: time.Now().UTC().Truncate(time.Second), Until: until,
	}, until)
}

func (g *Group) endBypass(c *api.Call) error { return g.Bypasses.End(c, c.Path("id")) }
