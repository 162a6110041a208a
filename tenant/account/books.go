package account

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"sluice/tenant/store"
)

// MaxOpen is how many grants with something left an account can have, and how many corrections in force.
const MaxOpen = 100

// Errors of changes.
var (
	ErrOtherBooking = errors.New("account: the id belongs to another grant or correction")
	ErrFull         = errors.New("account: too many grants are open, or too many corrections in force")
	ErrNoGrant      = errors.New("account: no grant with this id is open")
)

// Books are a tenant's account with its ledger.
type Books struct {
	Account store.Account
	Ledger  []Entry // oldest first

	saved int                 // so many entries are in the database
	open  map[bookingID]Entry // the grants that no entry has closed
	known map[bookingID]bool  // all grants and corrections
	uses  Uses
}

// read parses stored books, and adds to the ledger what it lacks.
func read(stored store.Books) (*Books, error) {
	b := &Books{
		Account: store.Account{Tenant: stored.Account.ID}, saved: len(stored.Ledger),
		open: map[bookingID]Entry{}, known: map[bookingID]bool{},
	}
	if stored.Account.Body != nil {
		var err error
		b.Account, err = store.Parse[store.Account](stored.Account)
		if err != nil {
			return nil, fmt.Errorf("read the account: %w", err)
		}
	}
	for i, text := range stored.Ledger {
		var e Entry
		if err := json.Unmarshal(text, &e); err != nil {
			return nil, fmt.Errorf("read entry %d of the ledger: %w", i+1, err)
		}
		b.append(e)
	}
	b.catchUp(stored)
	return b, nil
}

func (b *Books) append(e Entry) {
	b.Ledger = append(b.Ledger, e)
	id := e.booking()
	b.known[id] = true
	switch e.Kind {
	case Grant:
		b.open[id] = e
	case Refund, Expiry, Spent:
		delete(b.open, id)
	}
}

// IsOpen reports whether an entry is a grant that nothing has closed.
func (b *Books) IsOpen(e *Entry) bool {
	_, open := b.open[e.booking()]
	return open && e.Kind == Grant
}

// last returns the newest entry with an id and one of these kinds, or nil.
func (b *Books) last(id string, kinds ...string) *Entry {
	for i, e := range slices.Backward(b.Ledger) {
		if e.ID == id && slices.Contains(kinds, e.Kind) {
			return &b.Ledger[i]
		}
	}
	return nil
}

// Repeats reports whether the ledger has a grant or a correction with this id. The error says that it is another one.
// An empty limit and an amount of 0 match any.
func (b *Books) Repeats(kind, id, limit string, amount float64) (bool, error) {
	e := b.last(id, kind)
	if e == nil {
		return false, nil
	}
	otherLimit := limit != "" && limit != e.Limit
	otherAmount := amount != 0 && amount != *e.Amount
	if otherLimit || otherAmount {
		return true, ErrOtherBooking
	}
	return true, nil
}

// Ended returns the entry that has closed the grant with an id, or nil.
func (b *Books) Ended(id string) *Entry {
	grant := b.last(id, Grant)
	if grant == nil || b.IsOpen(grant) {
		return nil
	}
	return b.last(id, Refund, Expiry, Spent)
}

// Grant adds a credit, which must not repeat one. In a full account, it first closes those that are used up.
func (b *Books) Grant(credit store.Credit) error {
	a := &b.Account
	if len(a.Credits) >= MaxOpen {
		a.Credits = slices.DeleteFunc(a.Credits, func(c store.Credit) bool {
			use := b.uses[c.ID]
			spent := use.Exact && !use.Held && use.Left == 0
			if spent {
				b.close(&c, Spent, credit.At)
			}
			return spent
		})
	}
	if len(a.Credits) >= MaxOpen {
		return ErrFull
	}
	a.Credits = append(a.Credits, credit)
	slices.SortStableFunc(a.Credits, func(a, b store.Credit) int { return a.Until.Compare(b.Until) })
	b.append(entryOf(Grant, &credit.Booking, credit.Routes))
	return nil
}

// Refund takes away what is left of a credit, and reports whether that changes the account. by has who, when and why.
func (b *Books) Refund(id string, by store.Entry) (changed bool, err error) {
	a := &b.Account
	at := slices.IndexFunc(a.Credits, func(c store.Credit) bool { return c.ID == id })
	if at < 0 {
		if e := b.Ended(id); e != nil && e.Kind == Spent {
			return false, nil
		}
		return false, ErrNoGrant
	}
	if b.close(&a.Credits[at], Refund, by.Time.UTC().Truncate(time.Millisecond)) {
		e := &b.Ledger[len(b.Ledger)-1]
		e.Reason = by.Reason
		e.By = by.Operator
	}
	a.Credits = slices.Delete(a.Credits, at, at+1)
	return true, nil
}

// Correct adds a correction, which must not repeat one.
func (b *Books) Correct(c store.Correction) error {
	if len(b.Account.Corrections) >= MaxOpen {
		return ErrFull
	}
	b.Account.Corrections = append(b.Account.Corrections, c)
	b.append(entryOf(Correction, &c.Booking, nil))
	return nil
}

// close adds the entry that closes a credit, and reports whether that was open.
func (b *Books) close(c *store.Credit, kind string, at time.Time) bool {
	grant, open := b.open[idOf(&c.Booking)]
	if !open {
		return false
	}
	var left *float64
	if use := b.uses[c.ID]; use.Exact {
		left = &use.Left
	}
	b.append(grant.closing(kind, at, left))
	return true
}

// expired returns the credits that have expired, and that the ledger has as open.
func (b *Books) expired(now time.Time) (list []store.Credit) {
	for _, c := range b.Account.Credits {
		if _, open := b.open[idOf(&c.Booking)]; open && !c.Until.After(now) {
			list = append(list, c)
		}
	}
	return list
}

// dropEnded closes the credits that have expired, and takes all that has ended out of the account.
func (b *Books) dropEnded(now time.Time) {
	for _, c := range b.expired(now) {
		b.close(&c, Expiry, c.Until)
	}
	DropEnded(&b.Account, now)
}

// DropEnded takes the credits and corrections that have ended out of an account.
func DropEnded(a *store.Account, now time.Time) {
	a.Credits = slices.DeleteFunc(a.Credits, func(c store.Credit) bool { return !c.Until.After(now) })
	a.Corrections = slices.DeleteFunc(a.Corrections, func(c store.Correction) bool { return !c.Until.After(now) })
}
