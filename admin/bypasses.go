package admin

import (
	"net/http"
	"time"

	"sluice/auth"
)

// Bypass is an emergency exemption from limits: for a tenant, a route, a tenant on a route, or everybody. It is
// replicated state of the cluster and not in the database, because the database may be down in an emergency.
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
	return answerPage(c, s.deps.Policies.Bypasses(), "until", key)
}

func (s *Server) startBypass(c *call) error {
	var body struct {
		Tenant, Route, For, Reason string
		All                        bool
		Until                      *time.Time
	}
	if err := c.decode(&body); err != nil {
		return err
	}
	c.entry.Reason = body.Reason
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
	if made, there := s.bypass(id).(Bypass); there {
		return c.answerRepeated(made, made.Tenant == body.Tenant && made.Route == body.Route)
	}
	b := Bypass{
		ID: id, Tenant: body.Tenant, Route: body.Route, Reason: body.Reason, By: c.by.Name,
		Since: time.Now().UTC().Truncate(time.Second), Until: until,
	}
	if err := s.deps.Policies.StartBypass(b); err != nil {
		return unavailable(asSentence(err))
	}
	c.recordChange("bypass", b.ID, nil, b)
	return c.answer(http.StatusCreated, b)
}

func (s *Server) endBypass(c *call) error {
	id := c.path("id")
	return c.endTemporary("bypass", id, s.bypass(id), s.deps.Policies.EndBypass)
}

// bypass returns the bypass with that id, or nil.
func (s *Server) bypass(id string) any {
	return first(s.deps.Policies.Bypasses(), func(b Bypass) bool { return b.ID == id })
}
