package policies

import (
	"fmt"
	"maps"
	"sync/atomic"

	"sluice/store"
)

// alertRules passes the alert rules of the database to the alert evaluator.
type alertRules struct {
	onChange func(map[string]string) // called with all conditions by name
	rules    map[string]string       // conditions by name; used only by the goroutine of store.Follow
	count    atomic.Int64            // len(rules)
}

// update applies the changed rules, or all rules when all is set. A rule that cannot be read keeps its
// previous condition.
func (r *alertRules) update(objects []store.Object, all bool) []error {
	var faults []error
	next := map[string]string{}
	if !all {
		maps.Copy(next, r.rules)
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
			if was, ok := r.rules[o.ID]; ok {
				next[o.ID] = was
			}
			faults = append(faults, fmt.Errorf("the alert rule %s: %w", o.ID, err))
			continue
		}
		next[o.ID] = rule.Condition
	}
	if !maps.Equal(next, r.rules) {
		r.rules = next
		r.count.Store(int64(len(next)))
		r.onChange(next)
	}
	return faults
}
