package store

import (
	"context"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/must"
)

// KindAccount is the kind of accounts. An account has the id of its tenant.
const KindAccount = "account"

// Account has the credits and corrections of a tenant that are in force; its ledger has all. It is not a part of
// [Tenant], because applying a file replaces those, and earlier versions drop the members that they do not know.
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
	Saved SavedUse `json:"saved,omitzero"`

	// Earlier versions drop these when they change the account.
	Routes []string `json:"routes,omitempty"` // of its limit when it was granted; absent: all, or not known
	Pinned bool     `json:"pinned,omitempty"` // it was granted for the quota, although the tier had an allowance
}

// SavedUse is what a cluster has spent of a credit, in its unit, in case the limiter forgets that.
type SavedUse struct {
	Count  int     `json:"count,omitempty"`  // how often earlier versions have begun a new count
	Before float64 `json:"before,omitempty"` // spent in the earlier counts
	Since  float64 `json:"since,omitempty"`  // spent in the present count, at least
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

// addBookings adds the credits and corrections of another account whose ids are not known, and reports whether there
// were any.
func (a *Account) addBookings(other Account, known map[string]bool) bool {
	credits := slices.DeleteFunc(other.Credits, func(c Credit) bool { return known[c.ID] })
	corrections := slices.DeleteFunc(other.Corrections, func(c Correction) bool { return known[c.ID] })
	a.Credits = append(a.Credits, credits...)
	a.Corrections = append(a.Corrections, corrections...)
	slices.SortStableFunc(a.Credits, func(x, y Credit) int { return x.Until.Compare(y.Until) })
	return len(credits)+len(corrections) > 0
}

func (a *Account) setID(id string, revision int64) { a.Tenant, a.Revision = id, revision }

// SaveCreditUse replaces what is saved of a tenant's credit. No operator does that, so the audit log has no entry.
// Errors: ErrChanged if the credit is no longer as in was, ErrDown.
func (s *Store) SaveCreditUse(ctx context.Context, tenant string, was *Credit, use SavedUse) error {
	return s.change(ctx, func(tx *txn) {
		n, o := tx.readNext(KindAccount, tenant)
		a, err := Parse[Account](o)
		at := slices.IndexFunc(a.Credits, func(c Credit) bool {
			return c.ID == was.ID && c.At.Equal(was.At) && c.Saved == was.Saved
		})
		if err != nil || at < 0 {
			tx.fail(ErrChanged)
			return
		}
		a.Credits[at].Saved = use
		o.Revision, o.Body = n, must.JSON(Body(a))
		tx.replace(o)
	})
}
