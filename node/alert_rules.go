package node

import (
	"fmt"
	"maps"
	"slices"

	"sluice/conf"
	"sluice/node/policies"
	"sluice/tenant/store"
)

// checkStoredRules advises renaming the rules of the database that hide a default rule. check does not connect to the
// database, so it reads the node's snapshot. Where that is absent, as in CI, only the node's log has the advice.
func checkStoredRules(doc *conf.Document) (advice conf.Problems) {
	objects, err := store.ReadSnapshot(policies.SnapshotFile(doc), store.KindAlertRule)
	if err != nil {
		return nil
	}
	conditions, _ := changedRules(nil, objects, true) // the node reports rules that cannot be read
	for _, name := range slices.Sorted(maps.Keys(conditions)) {
		rule, err := conf.ParseAlertRule(name, conditions[name])
		if err == nil && rule.HidesDefault() {
			advice = append(advice, doc.Advice("alerts.rules",
				"the rule "+name+" in the database has the name of a default rule that measures something else, "+
					"so that rule pages nobody",
				"rename your rule, so that both are in force: store it under another name, "+
					"and run sluice alert rule delete "+name))
		}
	}
	return advice
}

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
