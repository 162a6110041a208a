package sim

import (
	"os"
	"testing"

	"sluice/loadtest/limits/life/excuse"
)

// The excuses of single tests, which demand more than the judges do, but less than exact counts. Each has a tally of
// its own, in which a run is one call of excused.
var (
	deadLeases = excuse.NewTally("tests with dead nodes", excuse.Rules("strict: their leases are written off",
		"That happens to the lease of a node that dies, or that is stopped or upgraded while the "+
			"authority is overloaded."))
	costsInFlight = excuse.NewTally("tests of overdrafts", excuse.Excuse{
		Name: "costs in flight exceed a budget", Page: "internals/leases.md", Sentences: []string{
			"the budget, plus what the requests in flight cost beyond their holds, " +
				"plus about 1 % for each node's lease.",
		}})
	briefFault = excuse.NewTally("tests of greedy tenants", excuse.Rules("default: 1.2 times in a brief fault",
		"So a fault of some seconds admits at most about 1.2 times a quota."))
	strictOutage = excuse.NewTally("tests of recovery", excuse.Rules("strict: rejections just after a fault",
		"In `strict`, a node rejects requests once its lease is empty."))
	majorityGone = excuse.NewTally("tests of splits", excuse.Excuse{
		Name: "new nodes replace a majority after ten minutes", Page: "guides/cluster.md", Sentences: []string{
			"With `strict`, they restore the majority only when ten minutes have passed since the last crash.",
		}})
	remainingIsOff = excuse.NewTally("tests of a day", excuse.Rules("Remaining is approximate",
		"They may lag by a second, or three during a change, and count up to 1 % of the quota "+
			"twice for each other node.",
		"Apart from that, they are within 5 % of the quota outside faults."))
	distantReplies = excuse.NewTally("tests of a quota's end", excuse.Rules("Remaining is as old as a distant reply",
		"Across regions, they omit the requests that other nodes admit while the authority's reply is on its way."))
)

var tallies = []*excuse.Tally{
	excuses, deadLeases, costsInFlight, briefFault, strictOutage, remainingIsOff, distantReplies,
	tenantExcuses, majorityGone, budgetExcuses, missedStop,
}

// excused reports whether a deviation from the exact result is at most what an excuse allows, and counts its use.
func excused[T int | int64 | float64](by *excuse.Tally, deviation, allowed T) bool {
	return by.Begin().Check(func(granted excuse.Set) bool {
		return deviation <= 0 || (granted.Has(0) && deviation <= allowed)
	})
}

// noteOutage counts a run for strictOutage, which has used it if outage is above 0. The test bounds the outage in time.
func noteOutage(outage int64) { excused(strictOutage, outage, outage) }

func TestTheManualHasEachExcuse(t *testing.T) {
	if err := excuse.CheckQuotes(os.DirFS("../../docs"), tallies...); err != nil {
		t.Error(err)
	}
}
