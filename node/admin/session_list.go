package admin

import (
	"cmp"
	"fmt"
	"time"

	"sluice/tenant/login/session"
)

// BrowserSession is a session of a user or an operator, or an operator's link that has not been used.
type BrowserSession struct {
	ID          string    `json:"id"`
	Application string    `json:"application,omitempty"`
	Tenant      string    `json:"tenant,omitempty"`
	Subject     string    `json:"subject"`
	Name        string    `json:"display_name,omitempty"`
	Role        string    `json:"role,omitempty"`
	Link        bool      `json:"link,omitempty"`
	Current     bool      `json:"current,omitempty"` // the caller's own
	Address     string    `json:"address"`
	Agent       string    `json:"user_agent,omitempty"`
	Began       time.Time `json:"began"`
	LastSeen    time.Time `json:"last_seen"`
	Until       time.Time `json:"until"`
}

// EndedSessions is the result of ending several sessions.
type EndedSessions struct {
	Ended   int      `json:"ended"`
	Missing []string `json:"missing,omitempty"` // nodes that did not confirm it
}

// sessionFilter selects sessions. Empty members select all.
type sessionFilter struct {
	Tenant      string `json:"tenant,omitempty"`
	Subject     string `json:"subject,omitempty"`
	Application string `json:"application,omitempty"`
	id          string
}

// sessionKind is the sessions of users, or those of operators. The calls for them do not need the database.
type sessionKind struct {
	name string // in the audit log
	has  func(*session.Record) bool
}

var (
	userSessions     = sessionKind{"user-session", (*session.Record).OfUser}
	operatorSessions = sessionKind{"operator-session", func(r *session.Record) bool {
		return !r.OfUser() && r.Role != RoleNone.String()
	}}
)

// find returns the sessions of the whole cluster that a filter selects.
func (k sessionKind) find(c *call, f sessionFilter) []*session.Record {
	store := c.s.deps.Sessions.Store
	store.CatchUp(c.r.Context())
	return store.List(k.matcher(f))
}

// end ends the sessions of the whole cluster that a filter selects. It returns them, and the nodes that did not confirm.
func (k sessionKind) end(c *call, f sessionFilter) (ended []*session.Record, missing []string) {
	store := c.s.deps.Sessions.Store
	store.CatchUp(c.r.Context())
	return store.Revoke(c.r.Context(), k.matcher(f))
}

func (k sessionKind) matcher(f sessionFilter) func(*session.Record) bool {
	return func(r *session.Record) bool {
		return k.has(r) && cmp.Or(f.id, r.ID) == r.ID && cmp.Or(f.Tenant, r.Tenant) == r.Tenant &&
			cmp.Or(f.Application, r.App) == r.App && (f.Subject == "" || f.Subject == r.Subject || f.Subject == r.Name)
	}
}

func (c *call) browserSession(r *session.Record) BrowserSession {
	b := BrowserSession{
		ID: r.ID, Tenant: r.Tenant, Subject: r.Subject, Name: r.Name, Role: r.Role, Link: r.App == session.Links,
		Current: c.session != nil && c.session.Record().ID == r.ID, Address: r.Address, Agent: r.Agent,
		Began: r.Began.Truncate(time.Second), LastSeen: r.Seen.Truncate(time.Second),
		Until: r.Until.Truncate(time.Second),
	}
	if r.OfUser() {
		b.Application = r.App
	}
	return b
}

func (k sessionKind) list(c *call) error {
	p, err := c.page("began")
	if err != nil {
		return err
	}
	var items []BrowserSession
	f := sessionFilter{Tenant: c.query("tenant"), Subject: c.query("subject"), Application: c.query("application")}
	part := c.query("q")
	for _, r := range k.find(c, f) {
		if containsFold(r.Name, part) || containsFold(r.Subject, part) {
			items = append(items, c.browserSession(r))
		}
	}
	return c.ok(struct {
		list[BrowserSession]
		Total int `json:"total"`
	}{paginate(items, p, func(b BrowserSession) []string { return []string{sortable(b.Began), b.ID} }), len(items)})
}

func (k sessionKind) endOne(c *call) error {
	id := c.path("id")
	c.setSubject(k.name, id)
	found, _ := k.end(c, sessionFilter{id: id})
	if len(found) == 0 {
		return notFound("session", id)
	}
	was := found[0]
	c.recordChange(k.name, id, sessionFilter{Tenant: was.Tenant, Subject: was.Subject, Application: was.App}, nil)
	if err := c.s.endsSaved(); err != nil {
		return err
	}
	return c.noContent()
}

type endSessionsBody struct {
	sessionFilter
	All    bool
	Reason string
}

func (k sessionKind) endSome(c *call, body endSessionsBody) error {
	if body.All == (body.sessionFilter != sessionFilter{}) {
		return badMember("#/all", "Say whose sessions to end, or set all: true for everybody's.")
	}
	found, missing := k.end(c, body.sessionFilter)
	result := EndedSessions{len(found), missing}
	c.recordChange(k.name, cmp.Or(body.Subject, body.Tenant, body.Application), body.sessionFilter, result)
	if err := c.s.endsSaved(); err != nil {
		return err
	}
	return c.ok(result)
}

func (s *Server) renewSessionSecret(c *call, _ struct{ Reason string }) error {
	all := sessionKind{has: func(*session.Record) bool { return true }}.find(c, sessionFilter{})
	result := EndedSessions{len(all), s.deps.Sessions.Store.RenewSecret(c.r.Context())}
	c.recordChange("session-secret", "", nil, result)
	if err := s.endsSaved(); err != nil {
		return err
	}
	return c.ok(result)
}

// endsSaved returns an error for the operator if a session that has ended would come back.
func (s *Server) endsSaved() error {
	if err := s.deps.Sessions.Store.EndsSaved(); err != nil {
		return fmt.Errorf("the sessions have ended, but that is not saved and would be lost by a restart: %w", err)
	}
	return nil
}
