//go:build integration && drills

package test

import "time"

// A budget that lasts beyond a failover, and clients that go on until a dead node's holds have been reclaimed.
const (
	drillBudget = 1_000_000
	budgetQuiet = 12 * time.Second
)

var budgetDrills = []budgetDrill{
	{partition: "available", hold: "recent"},
	{partition: "available", hold: "max_tokens"},
	{partition: "available", hold: "recent", kill: true},
	{partition: "available", hold: "recent", kill: true, redis: true},
	{partition: "available", hold: "max_tokens", kill: true},
	{partition: "strict", hold: "max_tokens", kill: true},
	{partition: "strict", hold: "max_tokens", kill: true, redis: true},
}
