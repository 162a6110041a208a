package alertapi

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/telemetry/alert"
	"sluice/tenant/store"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	Alerts      Alerts
	TestNotices func(context.Context, *conf.Notices) error // sends a sample to the receiver
	InForce     func() *conf.Document
	// WhyNoTenant says why a text is the id of no known tenant, or returns "".
	WhyNoTenant func(c *api.Call, id string) string
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/alerts", g.listAlerts)
	r.Viewer("GET /api/v1/alerts/rules", g.listAlertRules)
	r.Viewer("GET /api/v1/alerts/receivers", g.listReceivers)
	r.Operator("POST /api/v1/alerts:test", g.testAlerts)
	r.Operator("POST /api/v1/notices:test", g.testNotices)
	r.Viewer("GET /api/v1/silences", g.listSilences)
	r.Operator("POST /api/v1/silences", api.WithBody(g.startSilence))
	r.Operator("DELETE /api/v1/silences/{id}", g.endSilence)
	api.PreparedRoutes(r, "alert-rules", store.KindAlertRule, maxAlertRules, g.prepareRule)
}

// Alerts gives access to the alerts of the whole cluster. Alerts and silences are replicated between the nodes, not
// stored in the database, because an alert may report that it is down. All methods are safe for concurrent use.
type Alerts interface {
	List() []alert.View
	Rules() []alert.Rule
	Silences() []alert.Silence
	Silence(*alert.Silence) error
	EndSilence(id string) (bool, error)
	Test(context.Context) []alert.Delivery // sends a test message to every receiver
	Receivers() []alert.ReceiverStatus
}

// titledAlert is an alert in the list.
type titledAlert struct {
	alert.View
	Title string `json:"title"`
}

// maxSilence is how long a silence can last. A rule that must be silenced for longer is wrong.
const maxSilence = 30 * 24 * time.Hour

func (g *Group) listAlerts(c *api.Call) error {
	p, err := c.Page("rule", "since")
	if err != nil {
		return err
	}
	state, rule := c.Query("state"), c.Query("rule")
	items := []titledAlert{}
	for _, a := range g.Alerts.List() {
		active := a.State == alert.Firing || a.State == alert.Recovering
		stateMatches := state == "" || state == string(a.State) || (state == "active" && active)
		ruleMatches := rule == "" || rule == a.Rule
		if stateMatches && ruleMatches {
			items = append(items, titledAlert{a, a.Title()})
		}
	}
	return c.OK(api.Paginate(items, p, func(a titledAlert) []string {
		if p.Sort == "since" {
			return []string{api.Sortable(a.Since), a.ID}
		}
		return []string{a.Rule, a.ID}
	}))
}

func (g *Group) listReceivers(c *api.Call) error {
	return c.OK(map[string]any{"items": g.Alerts.Receivers()})
}

func (g *Group) testAlerts(c *api.Call) error {
	c.SetSubject("alert-test", "")
	return c.OK(map[string]any{"deliveries": g.Alerts.Test(c.R.Context())})
}

func (g *Group) testNotices(c *api.Call) error {
	c.SetSubject("notice-test", "")
	deliveries := []alert.Delivery{}
	if settings := g.InForce().Notices; settings != nil {
		d := alert.Delivery{Receiver: "notices"}
		if err := g.TestNotices(c.R.Context(), settings); err != nil {
			d.Error = err.Error()
		}
		deliveries = append(deliveries, d)
	}
	return c.OK(map[string]any{"deliveries": deliveries})
}

func (g *Group) listSilences(c *api.Call) error {
	key := func(x alert.Silence) []string { return []string{api.Sortable(x.Until), x.ID} }
	return api.RespondWithPage(c, g.Alerts.Silences(), "until", key)
}

type silenceBody struct {
	Rule, For, Reason string
	Labels            map[string]string
	Until             *time.Time
}

func (g *Group) startSilence(c *api.Call, body silenceBody) error {
	until, faults := api.ParseEnd(body.For, body.Until, maxSilence)
	var names []string
	for _, r := range g.Alerts.Rules() {
		names = append(names, r.Name)
	}
	switch {
	case body.Rule == "" && len(body.Labels) == 0:
		faults.Member("#/rule", "Name a rule, labels or both: silencing everything would hide unexpected alerts.")
	case body.Rule != "" && !slices.Contains(names, body.Rule):
		faults.Member("#/rule", "There is no such rule; there are "+strings.Join(names, ", ")+".")
	}
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	id := c.NewID()
	if made, there := g.silence(id).(alert.Silence); there {
		return c.RespondToRepeat(made, made.Rule == body.Rule && maps.Equal(made.Labels, body.Labels))
	}
	x := alert.Silence{
		ID: id, Rule: body.Rule, Labels: body.Labels, Reason: body.Reason, By: c.By.Name,
		Since: time.Now().UTC().Truncate(time.Second), Until: until,
	}
	switch err := g.Alerts.Silence(&x); {
	case errors.Is(err, alert.ErrTooLong):
		return api.BadMember("#/labels", api.AsSentence(err))
	case err != nil:
		return api.Unavailable(api.AsSentence(err))
	}
	c.RecordChange("silence", x.ID, nil, x)
	return c.Respond(http.StatusCreated, x)
}

func (g *Group) endSilence(c *api.Call) error {
	id := c.Path("id")
	return c.EndTemporary("silence", id, g.silence(id), g.Alerts.EndSilence)
}

// silence returns the silence with that id, or nil.
func (g *Group) silence(id string) any {
	return api.First(g.Alerts.Silences(), func(x alert.Silence) bool { return x.ID == id })
}
