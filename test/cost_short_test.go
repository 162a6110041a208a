//go:build integration && !drills

package test

import "time"

// A budget that is spent within seconds, and how long its clients go on after the last admission.
const (
	drillBudget = 60_000
	budgetQuiet = 2 * time.Second
)

var budgetDrills = []budgetDrill{{partition: "strict", hold: "max_tokens", kill: true}}
