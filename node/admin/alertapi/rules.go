package alertapi

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/telemetry/alert"
	"sluice/tenant/store"
)

// maxAlertRules limits the rules in the database, because each is evaluated for all routes or tenants every few
// seconds.
const maxAlertRules = 200

// Rule is an alert rule that is in effect.
type Rule struct {
	Name       string `json:"name"`
	Kind       string `json:"kind"`
	Condition  string `json:"condition"`
	Severity   string `json:"severity"`
	Source     string `json:"source"`                // default, file or database
	CannotFire string `json:"cannot_fire,omitempty"` // why not
}

func (g *Group) listAlertRules(c *api.Call) error {
	rules := g.Alerts.Rules()
	if api.IsTrue(c.Query("configured")) {
		rules, _ = alert.CompileRules(g.InForce().Alerts.Rules, nil) // a file with an invalid rule is never in force
	}
	items := make([]Rule, len(rules))
	var checks sync.WaitGroup // the search for a tenant may wait for another node
	for i, r := range rules {
		items[i] = Rule{Name: r.Name, Kind: r.Kind, Condition: r.Text, Severity: r.Severity, Source: r.Source}
		checks.Go(func() { items[i].CannotFire = g.whyNeverFires(c, &r.AlertRule) })
	}
	checks.Wait()
	return api.RespondWithPage(c, items, "name", func(r Rule) []string { return []string{r.Name} })
}

// whyNeverFires returns the reason why a rule cannot fire as things are now, or "".
func (g *Group) whyNeverFires(c *api.Call, r *conf.AlertRule) string {
	switch {
	case !r.CanFire():
		return fmt.Sprintf("The value of %s is never beyond this threshold.", r.Kind)
	case r.Only == "":
		return ""
	case r.By == "tenant":
		return g.WhyNoTenant(c, r.Only)
	}
	if message, hint := g.InForce().AlertWithoutRoute(r.Name, r.Text); message != "" {
		return fmt.Sprintf("No route has the name %q; %s.", r.Only, hint)
	}
	return ""
}

// prepareRule checks a rule. If it disables a stored rule, it gets that rule's text.
func (g *Group) prepareRule(c *api.Call, name string, r *store.AlertRule) error {
	was, err := api.Load[store.AlertRule](c, store.KindAlertRule, name)
	if err != nil && !api.HasStatus(err, http.StatusNotFound) {
		return err
	}
	_, builtIn := conf.DefaultAlertRules[name]
	_, inFile := g.InForce().Alerts.Rules[name]
	exists := err == nil || builtIn || inFile
	if exists && c.Prefers(api.PreferNew) {
		return api.Exists(fmt.Sprintf("The rule %q exists already.", name))
	}
	text := was.WhenEnabled
	if err == nil && was.Condition != conf.AlertOff {
		text = &store.AlertText{Condition: was.Condition, Reason: was.Reason}
	}

	if r.Condition != conf.AlertOff {
		r.WhenEnabled = nil
		return g.checkCondition(c, name, r.Condition)
	}
	if given := r.WhenEnabled; given != nil { // as from an export
		if _, err := conf.ParseAlertRule(name, given.Condition); err != nil {
			return api.BadMember("#/when_enabled/condition", api.AsSentence(err))
		}
		return nil
	}
	r.WhenEnabled = text
	if !exists { // a misspelt name would leave the intended rule enabled
		return api.BadMember("#/condition", fmt.Sprintf(
			"There is no rule %q to disable; there are %s and those of the configuration.",
			name, strings.Join(slices.Sorted(maps.Keys(conf.DefaultAlertRules)), ", ")))
	}
	return nil
}

func (g *Group) checkCondition(c *api.Call, name, condition string) error {
	rule, err := conf.ParseAlertRule(name, condition)
	if err != nil {
		return api.BadMember("#/condition", api.AsSentence(err))
	}
	why := g.whyNeverFires(c, &rule)
	if why == "" {
		return nil
	}
	why = "This rule cannot fire. " + why
	if c.Prefers(api.PreferEffective) {
		return api.BadMember("#/condition", why)
	}
	c.Warn(api.ASCIIOnly(why))
	return nil
}
