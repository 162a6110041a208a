package account

import (
	"encoding/json"
	"slices"
	"time"

	"sluice/tenant/store"
)

// catchUp adds the entries for changes that were made without the ledger: by earlier versions, before the upgrade or
// beside this one, and by the deletion of the tenant. It may see a change more than once.
func (b *Books) catchUp(stored store.Books) {
	var missing []Entry
	note := func(kind string, booking *store.Booking, routes []string) {
		if id := idOf(booking); !b.known[id] {
			b.known[id] = true
			missing = append(missing, entryOf(kind, booking, routes))
		}
	}
	noteAll := func(a *store.Account) {
		for i := range a.Credits {
			note(Grant, &a.Credits[i].Booking, a.Credits[i].Routes)
		}
		for i := range a.Corrections {
			note(Correction, &a.Corrections[i].Booking, nil)
		}
	}
	lastSeen := map[bookingID]*store.Entry{} // the last change that has found a credit in the account
	for i := range stored.Changes {
		change := &stored.Changes[i]
		before, after := accountIn(change.Before), accountIn(change.After)
		noteAll(&before)
		noteAll(&after)
		for _, c := range before.Credits {
			lastSeen[idOf(&c.Booking)] = change
		}
	}
	noteAll(&b.Account)

	inForce := map[bookingID]bool{}
	for _, c := range b.Account.Credits {
		inForce[idOf(&c.Booking)] = true
	}
	isClosed := func(e Entry) bool { return !b.IsOpen(&e) }
	for _, e := range append(slices.DeleteFunc(slices.Clone(b.Ledger), isClosed), missing...) {
		if e.Kind == Grant && !inForce[e.booking()] {
			missing = append(missing, removal(&e, lastSeen[e.booking()], &stored.Account))
		}
	}
	slices.SortStableFunc(missing, func(a, b Entry) int { return a.At.Compare(b.At) })
	for _, e := range missing {
		b.append(e)
	}
}

// accountIn reads an account in the audit log. What cannot be read counts as absent.
func accountIn(body json.RawMessage) (a store.Account) {
	_ = json.Unmarshal(body, &a)
	return a
}

// removal returns the entry for a grant that a change has taken out of the account. change is nil if the audit log no
// longer has it. Nobody has recorded what was left.
func removal(grant *Entry, change *store.Entry, account *store.Object) Entry {
	if change == nil {
		change = &store.Entry{Time: time.UnixMilli(account.UpdatedMS).UTC()}
	}
	at := change.Time
	if at.Before(grant.At) { // clocks differ
		at = grant.At
	}
	if !at.Before(grant.Until) {
		return grant.closing(Expiry, grant.Until, nil)
	}
	e := grant.closing(Refund, at, nil)
	e.Reason = change.Reason
	e.By = change.Operator
	return e
}
