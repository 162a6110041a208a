package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/telemetry/alert"
	"sluice/tenant/store"
)

// Alerts gives access to the alerts of the whole cluster. They and their silences are replicated state and not in the
// database, because an alert may report that the database is down. All methods are safe for concurrent use.
type Alerts interface {
	List() []alert.View
	Rules() []alert.Rule
	Silences() []alert.Silence
	Silence(*alert.Silence) error
	EndSilence(id string) (bool, error)
	Test(context.Context) []alert.Delivery // sends a test message to every receiver
	Receivers() []alert.ReceiverStatus
}

// AlertRule is an active condition.
type AlertRule struct {
	Name      string `json:"name"`
	Kind      string `json:"kind"`
	Condition string `json:"condition"`
	Severity  string `json:"severity"`
	Source    string `json:"source"` // default, file or database
}

// titledAlert is an alert in the list.
type titledAlert struct {
	alert.View
	Title string `json:"title"`
}

// maxSilence is how long a silence can last. A rule that must be silenced for longer is wrong.
const maxSilence = 30 * 24 * time.Hour

func (s *Server) listAlerts(c *call) error {
	p, err := c.page("rule", "since")
	if err != nil {
		return err
	}
	state, rule := c.query("state"), c.query("rule")
	items := []titledAlert{}
	for _, a := range s.deps.Alerts.List() {
		active := a.State == alert.Firing || a.State == alert.Recovering
		stateMatches := state == "" || state == string(a.State) || (state == "active" && active)
		ruleMatches := rule == "" || rule == a.Rule
		if stateMatches && ruleMatches {
			items = append(items, titledAlert{a, a.Title()})
		}
	}
	return c.ok(paginate(items, p, func(a titledAlert) []string {
		if p.sort == "since" {
			return []string{sortable(a.Since), a.ID}
		}
		return []string{a.Rule, a.ID}
	}))
}

func (s *Server) listAlertRules(c *call) error {
	items := []AlertRule{}
	for _, r := range s.deps.Alerts.Rules() {
		items = append(items,
			AlertRule{Name: r.Name, Kind: r.Kind, Condition: r.Text, Severity: r.Severity, Source: r.Source})
	}
	return respondWithPage(c, items, "name", func(r AlertRule) []string { return []string{r.Name} })
}

func (s *Server) listReceivers(c *call) error {
	return c.ok(map[string]any{"items": s.deps.Alerts.Receivers()})
}

func (s *Server) testAlerts(c *call) error {
	c.setSubject("alert-test", "")
	return c.ok(map[string]any{"deliveries": s.deps.Alerts.Test(c.r.Context())})
}

func (s *Server) testNotices(c *call) error {
	c.setSubject("notice-test", "")
	deliveries := []alert.Delivery{}
	if settings := s.deps.InForce().Notices; settings != nil {
		d := alert.Delivery{Receiver: "notices"}
		if err := s.deps.TestNotices(c.r.Context(), settings); err != nil {
			d.Error = err.Error()
		}
		deliveries = append(deliveries, d)
	}
	return c.ok(map[string]any{"deliveries": deliveries})
}

func (s *Server) listSilences(c *call) error {
	key := func(x alert.Silence) []string { return []string{sortable(x.Until), x.ID} }
	return respondWithPage(c, s.deps.Alerts.Silences(), "until", key)
}

type silenceBody struct {
	Rule, For, Reason string
	Labels            map[string]string
	Until             *time.Time
}

func (s *Server) startSilence(c *call, body silenceBody) error {
	until, faults := parseEnd(body.For, body.Until, maxSilence)
	var names []string
	for _, r := range s.deps.Alerts.Rules() {
		names = append(names, r.Name)
	}
	switch {
	case body.Rule == "" && len(body.Labels) == 0:
		faults.member("#/rule", "Name a rule, labels or both: silencing everything would hide unexpected alerts.")
	case body.Rule != "" && !slices.Contains(names, body.Rule):
		faults.member("#/rule", "There is no such rule; there are "+strings.Join(names, ", ")+".")
	}
	if len(faults) > 0 {
		return invalid(faults...)
	}
	id := c.newID()
	if made, there := s.silence(id).(alert.Silence); there {
		return c.respondToRepeat(made, made.Rule == body.Rule && maps.Equal(made.Labels, body.Labels))
	}
	x := alert.Silence{
		ID: id, Rule: body.Rule, Labels: body.Labels, Reason: body.Reason, By: c.by.Name,
		Since: time.Now().UTC().Truncate(time.Second), Until: until,
	}
	switch err := s.deps.Alerts.Silence(&x); {
	case errors.Is(err, alert.ErrTooLong):
		return badMember("#/labels", asSentence(err))
	case err != nil:
		return unavailable(asSentence(err))
	}
	c.recordChange("silence", x.ID, nil, x)
	return c.respond(http.StatusCreated, x)
}

func (s *Server) endSilence(c *call) error {
	id := c.path("id")
	return c.endTemporary("silence", id, s.silence(id), s.deps.Alerts.EndSilence)
}

// silence returns the silence with that id, or nil.
func (s *Server) silence(id string) any {
	return first(s.deps.Alerts.Silences(), func(x alert.Silence) bool { return x.ID == id })
}

// maxAlertRules limits the rules in the database, because each is evaluated for all routes or tenants every few
// seconds.
const maxAlertRules = 200

func (s *Server) checkAlertRule(c *call, name string, r *store.AlertRule) []Fault {
	fault := func(detail string) []Fault { return []Fault{{Pointer: "#/condition", Detail: detail}} }
	if r.Condition != conf.AlertOff {
		if _, err := conf.ParseAlertRule(name, r.Condition); err != nil {
			return fault(asSentence(err))
		}
		return nil
	}
	// Without this check, a misspelt name would leave the intended rule enabled.
	_, known := conf.DefaultAlertRules[name]
	if known || slices.ContainsFunc(s.deps.Alerts.Rules(), func(r alert.Rule) bool { return r.Name == name }) {
		return nil
	}
	if _, err := s.deps.Store.Get(c.r.Context(), store.KindAlertRule, name); err == nil {
		return nil // this rule already disables another one
	}
	return fault(fmt.Sprintf("There is no rule %q to disable; there are %s and those of the configuration.",
		name, strings.Join(slices.Sorted(maps.Keys(conf.DefaultAlertRules)), ", ")))
}
