package life

import (
	"fmt"

	"sluice/loadtest/limits/life/excuse"
)

// shortfall is an excuse for an invoice that has less overage than was served.
type shortfall struct {
	excuse.Excuse
	most func(d damage) int64
}

// damage is the most that the faults of a life may have done to a tenant's limit and to its usage.
type damage struct{ forgotten, writtenOff, lostByKills int64 }

// unbilled has the last excuses of the ledger. They apply only after a fault, and add up.
var unbilled = []shortfall{
	{
		excuse.Plans("unbilled: as much as the limit has written off",
			"The limit or credit ends that much earlier, and the next credit begins. "+
				"As many requests are served from the overage without being billed."),
		func(d damage) int64 { return d.writtenOff },
	},
	{
		excuse.Usage("unbilled: the last usage of a killed node",
			"At most its last 10 seconds are lost, and the requests in flight."),
		func(d damage) int64 { return d.lostByKills },
	},
	{
		// The limit admits these requests, so they are not overage.
		excuse.Plans("unbilled: as much as the limit has forgotten", separateCounts),
		func(d damage) int64 { return d.forgotten },
	},
}

// mayLack returns how much overage an invoice may lack, with some of the excuses.
func (g *ledger) mayLack(a *account, invoice Invoice, granted excuse.Set) (sum int64) {
	if !g.hadFault {
		return 0
	}
	d := damage{lostByKills: invoice.LostByKills}
	d.forgotten, d.writtenOff = a.limitGrants.lost(granted)
	for i, s := range unbilled {
		if granted.Has(len(losses) + len(leeways) + i) {
			sum += s.most(d)
		}
	}
	return sum
}

// judgeBill returns what is wrong with the invoice of a tenant whose tier has overage.
func (g *ledger) judgeBill(tenant int, invoice Invoice) error {
	a := g.accounts[tenant]
	above := max(0, a.served-g.tier(a).Requests-a.Credit)
	passes := func(granted excuse.Set) bool {
		lacks := above - invoice.Overage
		return lacks >= 0 && lacks <= g.mayLack(a, invoice, granted)
	}
	if !g.run.Check(passes) {
		return fmt.Errorf("%s has been served %d above its allowance, and is billed %d; at most %d may be unbilled",
			a.Name, above, invoice.Overage, g.mayLack(a, invoice, excuse.All))
	}
	return nil
}
