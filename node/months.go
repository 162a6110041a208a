package node

import (
	"cmp"
	"context"
	"time"

	"sluice/internal/wait"
)

// followInvoiceZone tells the database of usage.time_zone until ctx ends, so that all nodes move the months of limits
// there at the same time. It does so once for each value, so that nodes with different files do not fight.
func (a *app) followInvoiceZone(ctx context.Context) error {
	if !a.policies.Store.Configured() {
		return nil
	}
	told := ""
	for range wait.Poll(ctx, time.Second) {
		zone := cmp.Or(a.inFile().Usage.TimeZone, time.UTC.String())
		if zone == told {
			continue
		}
		now, unusedBefore := a.clock.Now(), a.started
		if told != "" { // this process has counted by the former zone
			unusedBefore = now
		}
		if a.policies.Store.MoveMonths(ctx, zone, now, unusedBefore) == nil { // the store reports its faults
			told = zone
		}
	}
	return nil
}
