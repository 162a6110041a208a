package admin

import (
	"time"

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

func (s *Server) listBypasses(c *call) error {
	key := func(b Bypass) []string { return []string{sortable(b.Until), b.ID} }
	return respondWithPage(c, s.deps.Bypasses.List(), "until", key)
}

type bypassBody struct {
	Tenant, Route, For, Reason string
	All                        bool
	Until                      *time.Time
}

func (s *Server) startBypass(c *call, body bypassBody) error {
	until, faults := parseEnd(body.For, body.Until, maxBypass)
	switch {
	case body.All == (body.Tenant+body.Route != ""):
		faults.member("#/all", "Name a tenant, a route or both, or set all: true for everybody.")
	case body.Tenant != "" && !auth.ValidTenant(body.Tenant):
		faults.member("#/tenant", "No credential can name such a tenant.")
	case body.Route != "":
		s.checkRoute(&faults, "#/route", body.Route, false)
	}
	if len(faults) > 0 {
		return invalid(faults...)
	}
	id := c.newID()
	if made, there := s.deps.Bypasses.find(id).(Bypass); there {
		return c.respondToRepeat(made, made.Tenant == body.Tenant && made.Route == body.Route)
	}
	return s.deps.Bypasses.start(c, Bypass{
		ID: id, Tenant: body.Tenant, Route: body.Route, Reason: body.Reason, By: c.by.Name,
		Since: time.Now().UTC().Truncate(time.Second), Until: until,
	}, until)
}

func (s *Server) endBypass(c *call) error { return s.deps.Bypasses.end(c, c.path("id")) }
