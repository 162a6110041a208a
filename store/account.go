package store

import (
	"time"

	"sluice/conf"
)

// KindAccount is the kind of accounts. An account has the id of its tenant.
const KindAccount = "account"

// Account has a tenant's credits, and the corrections of what it has used. It is not a part of [Tenant], because those
// are settings: applying a file replaces them, and earlier versions drop the members that they do not know.
type Account struct {
	Tenant      string       `json:"tenant,omitempty"`
	Revision    int64        `json:"revision,omitempty"`
	Credits     []Credit     `json:"credits,omitempty"` // in the order in which they expire
	Corrections []Correction `json:"corrections,omitempty"`
	Update
}

// Booking is what credits and corrections have in common.
type Booking struct {
	ID     string    `json:"id"`
	Limit  string    `json:"limit"`          // as headers name it: tenant, monthly, route:llm
	Amount float64   `json:"amount"`         // in Unit
	Unit   string    `json:"unit,omitempty"` // absent: requests
	At     time.Time `json:"at"`
	Until  time.Time `json:"until"`
	Reason string    `json:"reason"`
	By     string    `json:"by"`
}

// Credit is an amount that a tenant may use once, when a limit is used up.
type Credit struct {
	Booking
}

// Correction is added to what a tenant has used of a limit, until that has left the window. A refund is negative.
type Correction struct {
	Booking
	Per conf.Period `json:"per"` // of the limit at that time
}

// Corrects reports whether a limit with this window still has the count that was corrected. A use of now would count in
// it until countsUntil. Another period of the calendar, or another billing day, begins a new count.
func (c *Correction) Corrects(per conf.Period, countsUntil time.Time) bool {
	if !per.Calendar() {
		return !c.Per.Calendar()
	}
	return c.Per == per && c.Until.Equal(countsUntil)
}

func (a *Account) setID(id string, revision int64) { a.Tenant, a.Revision = id, revision }
