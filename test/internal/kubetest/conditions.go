package kubetest

import (
	"encoding/json"
	"slices"

	"sluice/internal/must"
)

// Condition is one condition in the status of an object.
type Condition struct {
	Type, Status, Reason, Message string
	ObservedGeneration            int
}

// Conditions returns the conditions that are about the current spec of an object.
func Conditions(o Object) []Condition {
	var status struct {
		Conditions         []Condition
		Parents, Ancestors []struct{ Conditions []Condition }
	}
	must.Do(json.Unmarshal(must.JSON(o["status"]), &status))
	all := status.Conditions
	for _, parent := range slices.Concat(status.Parents, status.Ancestors) {
		all = append(all, parent.Conditions...)
	}
	return slices.DeleteFunc(all, func(c Condition) bool { return c.ObservedGeneration != Metadata(o)["generation"] })
}
