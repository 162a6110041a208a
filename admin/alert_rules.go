package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/alert"
	"sluice/conf"
	"sluice/store"
)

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
	if _, known := conf.DefaultAlertRules[name]; known {
		return nil
	}
	if slices.ContainsFunc(s.deps.Alerts.Rules(), func(r alert.Rule) bool { return r.Name == name }) {
		return nil
	}
	if _, err := s.deps.Store.Get(c.r.Context(), store.KindAlertRule, name); err == nil {
		return nil // this rule already disables another one
	}
	return fault(fmt.Sprintf("There is no rule %q to disable; there are %s and those of the configuration.", name, strings.Join(slices.Sorted(maps.Keys(conf.DefaultAlertRules)), ", ")))
}
