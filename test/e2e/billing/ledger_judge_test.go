package billing

import (
	"time"
)

// This file says what a customer has bought and used, as the manual does. It uses no package of sluice.

// soldPlan is a line of the price list.
type soldPlan struct {
	limit      string // the name of its monthly limit
	allowance  int
	hasOverage bool
}

var soldPlans = map[string]soldPlan{
	"free": {"tenant", 4, false}, "pro": {"monthly", 9, true}, "team": {"monthly", 16, true}, "prepaid": {"monthly", 0, false},
}

// boughtCredit is an order of a customer.
type boughtCredit struct {
	id, limit    string
	amount, left int
	refunded     bool
}

// purse is the state of one customer.
type purse struct {
	plan       string
	zone       *time.Location
	billingDay int

	served, failed int
	allowance      int             // used
	orders         []*boughtCredit // in the order in which they expire
	credits        map[string]int  // used, by plan
	overage        map[string]int  // likewise
}

// send returns the status of a request, which the service answers with status.
func (p *purse) send(status int) int {
	plan := soldPlans[p.plan]
	var pay func()
	switch order := p.nextOrder(); {
	case p.allowance < plan.allowance:
		pay = func() { p.allowance++ }
	case order != nil:
		pay = func() { order.left--; p.credits[p.plan]++ }
	case plan.hasOverage:
		pay = func() { p.overage[p.plan]++ }
	default:
		return 429
	}
	if status >= 500 {
		p.failed++
	} else {
		p.served++
		pay()
	}
	return status
}

func (p *purse) nextOrder() *boughtCredit {
	for _, order := range p.orders {
		if order.left > 0 {
			return order
		}
	}
	return nil
}

func (p *purse) balance() (sum int) {
	for _, order := range p.orders {
		sum += order.left
	}
	return sum
}

// period returns the billing period that contains now, or so many before it. The billing day is at most the 28th.
func (p *purse) period(now time.Time, before int) (begins, ends time.Time) {
	year, month, day := now.In(p.zone).Date()
	if day < p.billingDay {
		month--
	}
	begins = time.Date(year, month-time.Month(before), p.billingDay, 0, 0, 0, 0, p.zone)
	return begins, begins.AddDate(0, 1, 0)
}
