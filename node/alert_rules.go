package node

import (
	"fmt"
	"maps"

	"sluice/tenant/store"
)

// changedRules returns the conditions of alert rules by name after some objects have changed, or all. A rule that
// cannot be read keeps its previous condition.
func changedRules(before map[string]string, objects []store.Object, all bool) (next map[string]string, faults []error) {
	next = map[string]string{}
	if !all {
		maps.Copy(next, before)
	}
	for _, o := range objects {
		if o.Kind != store.KindAlertRule {
			continue
		}
		if o.Body == nil {
			delete(next, o.ID)
			continue
		}
		rule, err := store.Parse[store.AlertRule](o)
		if err != nil {
			if was, ok := before[o.ID]; ok {
				next[o.ID] = was
			}
			faults = append(faults, fmt.Errorf("the alert rule %s: %w", o.ID, err))
			continue
		}
		next[o.ID] = rule.Condition
	}
	return next, faults
}
