package billing

import (
	"testing"
	"time"

	"sluice/conf"
	"sluice/telemetry/usage"
)

// The setting by has changed within an hour, and a restore brings back the usage of that hour.
func TestUsageThatWasBilledByOtherNamesIsNotBilledAgain(t *testing.T) {
	request := func(key, route string) usage.Cell {
		names := usage.Names{Tenant: "acme", Key: key, Route: route, Unit: usage.PlainUnit}
		return usage.Cell{Names: names, Counts: usage.Counts{Requests: 1}}
	}
	s := sealer{config: &conf.UsageExport{By: []string{"route"}}, zone: time.UTC, now: time.Now()}
	for before, billed := range map[string][]usage.Cell{
		"by tenant": {request("", ""), request("", "items")},
		"by key":    {request("k", ""), request("", "items")},
	} {
		events, left := s.seal([]usage.Cell{request("k", "items"), request("k", "orders")}, billed, nil)
		if len(events) > 0 || len(left) > 0 {
			t.Errorf("%s: the events are %v, and %v is still to be deducted; want neither", before, events, left)
		}
	}
}
