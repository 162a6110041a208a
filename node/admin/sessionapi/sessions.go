package sessionapi

import (
	"cmp"
	"fmt"
	"time"

	"sluice/node/admin/api"
	"sluice/tenant/login/session"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	Sessions *session.Store
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	userSessions := sessionKind{"user-session", (*session.Record).OfUser, g.Sessions}
	operatorSessions := sessionKind{"operator-session", isOperatorSession, g.Sessions}
	r.Viewer("GET /api/v1/sessions", userSessions.list)
	r.Operator("DELETE /api/v1/sessions/{id}", userSessions.endOne)
	r.Operator("POST /api/v1/sessions:end", api.WithBody(userSessions.endSome))
	r.Viewer("GET /api/v1/operator-sessions", operatorSessions.list)
	r.Admin("DELETE /api/v1/operator-sessions/{id}", operatorSessions.endOne)
	r.Admin("POST /api/v1/operator-sessions:end", api.WithBody(operatorSessions.endSome))
	r.Admin("POST /api/v1/sessions:renew-secret", api.WithBody(g.renewSessionSecret))
}

// BrowserSession is a session of an end user or an operator, or an operator's unused one-time login link.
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
	name  string // in the audit log
	has   func(*session.Record) bool
	store *session.Store
}

func isOperatorSession(r *session.Record) bool { return !r.OfUser() && r.Role != api.RoleNone.String() }

// find returns the sessions of the whole cluster that a filter selects.
func (k sessionKind) find(c *api.Call, f sessionFilter) []*session.Record {
	k.store.CatchUp(c.R.Context())
	return k.store.List(k.matcher(f))
}

// end ends the selected sessions on all nodes. It returns them, and the nodes that did not confirm.
func (k sessionKind) end(c *api.Call, f sessionFilter) (ended []*session.Record, missing []string) {
	k.store.CatchUp(c.R.Context())
	return k.store.Revoke(c.R.Context(), k.matcher(f))
}

func (k sessionKind) matcher(f sessionFilter) func(*session.Record) bool {
	return func(r *session.Record) bool {
		return k.has(r) && cmp.Or(f.id, r.ID) == r.ID && cmp.Or(f.Tenant, r.Tenant) == r.Tenant &&
			cmp.Or(f.Application, r.App) == r.App && (f.Subject == "" || f.Subject == r.Subject || f.Subject == r.Name)
	}
}

func browserSession(c *api.Call, r *session.Record) BrowserSession {
	b := BrowserSession{
		ID: r.ID, Tenant: r.Tenant, Subject: r.Subject, Name: r.Name, Role: r.Role, Link: r.App == session.Links,
		Current: c.Session != nil && c.Session.Record().ID == r.ID, Address: r.Address, Agent: r.Agent,
		Began: r.Began.Truncate(time.Second), LastSeen: r.Seen.Truncate(time.Second),
		Until: r.Until.Truncate(time.Second),
	}
	if r.OfUser() {
		b.Application = r.App
	}
	return b
}

func (k sessionKind) list(c *api.Call) error {
	p, err := c.Page("began")
	if err != nil {
		return err
	}
	var items []BrowserSession
	f := sessionFilter{Tenant: c.Query("tenant"), Subject: c.Query("subject"), Application: c.Query("application")}
	part := c.Query("q")
	for _, r := range k.find(c, f) {
		if api.ContainsFold(r.Name, part) || api.ContainsFold(r.Subject, part) {
			items = append(items, browserSession(c, r))
		}
	}
	key := func(b BrowserSession) []string { return []string{api.Sortable(b.Began), b.ID} }
	return c.OK(struct {
		api.List[BrowserSession]
		Total int `json:"total"`
	}{api.Paginate(items, p, key), len(items)})
}

func (k sessionKind) endOne(c *api.Call) error {
	id := c.Path("id")
	c.SetSubject(k.name, id)
	found, missing := k.end(c, sessionFilter{id: id})
	if len(found) == 0 {
		return api.NotFound("session", id)
	}
	was := found[0]
	c.RecordChange(k.name, id, sessionFilter{Tenant: was.Tenant, Subject: was.Subject, Application: was.App}, nil)
	if err := endsSaved(k.store); err != nil {
		return err
	}
	if len(missing) > 0 {
		c.Warn("These nodes have not confirmed the end of the session: " + api.ASCIIOnly(api.Listed(missing)) + ".")
	}
	return c.NoContent()
}

type endSessionsBody struct {
	sessionFilter
	All    bool
	Reason string
}

func (k sessionKind) endSome(c *api.Call, body endSessionsBody) error {
	if body.All == (body.sessionFilter != sessionFilter{}) {
		return api.BadMember("#/all", "Say whose sessions to end, or set all: true for everybody's.")
	}
	found, missing := k.end(c, body.sessionFilter)
	result := EndedSessions{len(found), missing}
	c.RecordChange(k.name, cmp.Or(body.Subject, body.Tenant, body.Application), body.sessionFilter, result)
	return c.Result(result, endsSaved(k.store))
}

func (g *Group) renewSessionSecret(c *api.Call, _ struct{ Reason string }) error {
	all := sessionKind{has: func(*session.Record) bool { return true }, store: g.Sessions}.find(c, sessionFilter{})
	result := EndedSessions{len(all), g.Sessions.RenewSecret(c.R.Context())}
	c.RecordChange("session-secret", "", nil, result)
	return c.Result(result, endsSaved(g.Sessions))
}

// endsSaved returns an error if the revocation of sessions could not be saved, so that a restart would undo it.
func endsSaved(store *session.Store) error {
	if err := store.EndsSaved(); err != nil {
		return fmt.Errorf("the sessions have ended, but that is not saved and would be lost by a restart: %w", err)
	}
	return nil
}
