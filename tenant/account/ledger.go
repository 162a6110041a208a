package account

import (
	"time"

	"sluice/tenant/store"
)

// Kinds of entries.
const (
	Grant      = "grant"
	Refund     = "refund"
	Expiry     = "expiry"
	Spent      = "spent" // it only closes its grant, and is not shown
	Correction = "correction"
)

// Entry is a line of a ledger.
type Entry struct {
	Kind   string    `json:"kind"`
	ID     string    `json:"id"` // of the grant or the correction
	At     time.Time `json:"at"`
	Limit  string    `json:"limit"` // that it was made for
	Routes []string  `json:"routes,omitempty"`
	// Amount is added to the balance; that of a correction to the use of its limit. nil: it is not known.
	Amount    *float64  `json:"amount,omitempty"`
	Unit      string    `json:"unit,omitempty"`      // absent: requests
	Until     time.Time `json:"until,omitzero"`      // of a grant or a correction
	GrantedAt time.Time `json:"granted_at,omitzero"` // of the grant that it closes
	Reason    string    `json:"reason,omitempty"`
	By        string    `json:"by,omitempty"`
}

// bookingID identifies a grant or a correction. Its id is not enough, because earlier versions use ids again.
type bookingID struct {
	id   string
	atMS int64
}

func idOf(b *store.Booking) bookingID { return bookingID{b.ID, b.At.UnixMilli()} }

// booking returns the grant or the correction that e makes or closes.
func (e *Entry) booking() bookingID {
	if e.GrantedAt.IsZero() {
		return bookingID{e.ID, e.At.UnixMilli()}
	}
	return bookingID{e.ID, e.GrantedAt.UnixMilli()}
}

func entryOf(kind string, b *store.Booking, routes []string) Entry {
	return Entry{
		Kind: kind, ID: b.ID, At: b.At, Limit: b.Limit, Routes: routes, Amount: new(b.Amount), Unit: b.Unit,
		Until: b.Until, Reason: b.Reason, By: b.By,
	}
}

// closing returns the entry that closes the grant e. left is what is left of it; nil: that is not known.
func (e *Entry) closing(kind string, at time.Time, left *float64) Entry {
	out := Entry{Kind: kind, ID: e.ID, At: at, Limit: e.Limit, Routes: e.Routes, Unit: e.Unit, GrantedAt: e.At}
	switch {
	case left == nil:
	case *left > 0:
		out.Amount = new(-*left)
	case kind == Refund:
		out.Amount = new(0.0)
	default:
		out.Kind = Spent
	}
	return out
}
