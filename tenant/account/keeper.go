package account

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"sluice/internal/must"
	"sluice/tenant/store"
)

// Use is the state of a credit in the limiter.
type Use struct {
	Left  float64
	Exact bool // Left is that of the whole cluster
	Held  bool // requests in flight may give some back

	Limit  string   // that it continues in the tenant's plan; "": none
	Routes []string // for which it pays; nil: all
}

// Uses has the state of credits, by their id.
type Uses map[string]Use

// Keeper reads and changes accounts. It is safe for concurrent use, on any number of nodes.
type Keeper struct {
	Store *store.Store
	// Measure returns the state of a tenant's credits. It may ask other nodes.
	Measure func(ctx context.Context, tenant string, credits []store.Credit) Uses
}

// Settle brings a tenant's ledger up to date, and returns the books. It writes only if entries are missing. An expired
// credit stays open while its use cannot be read.
func (k Keeper) Settle(ctx context.Context, tenant string, now time.Time) (*Books, error) {
	b, err := k.read(ctx, tenant)
	if err != nil {
		return nil, err
	}
	expired := b.expired(now)
	if len(expired) == 0 && len(b.Ledger) == b.saved {
		return b, nil
	}
	uses := k.Measure(ctx, tenant, expired)
	err = k.Store.Change(ctx, store.Entry{}, func(tx *store.Tx) (err error) {
		b, err = readIn(tx, tenant, uses)
		if err != nil {
			return err
		}
		for _, c := range b.expired(now) {
			if uses[c.ID].Exact {
				b.close(&c, Expiry, c.Until)
			}
		}
		return b.saveLedger(tx)
	})
	return b, err
}

// errUnchanged ends a transaction that is to write nothing.
var errUnchanged = errors.New("account: unchanged")

// Change calls change with a tenant's books, and writes them if it reports that they differ. No other change comes
// between. change may be called again. by is the entry for the audit log. It returns the account, and whether it has
// written that.
func (k Keeper) Change(
	ctx context.Context, tenant string, by store.Entry, change func(*Books) (differ bool, err error),
) (a store.Account, written bool, err error) {
	b, err := k.read(ctx, tenant)
	if err != nil {
		return a, false, err
	}
	uses := k.Measure(ctx, tenant, b.Account.Credits)
	err = k.Store.Change(ctx, by, func(tx *store.Tx) error {
		b, err := readIn(tx, tenant, uses)
		if err != nil {
			return err
		}
		b.dropEnded(by.Time)
		differ, err := change(b)
		a = b.Account
		if err != nil {
			return err
		}
		if !differ {
			return errUnchanged
		}
		o, err := tx.Put(store.AnyRevision, store.KindAccount, tenant, must.JSON(store.Body(a)))
		if err != nil {
			return err
		}
		a = must.Get(store.Parse[store.Account](o)) // it has just been encoded
		return b.saveLedger(tx)
	})
	if err == errUnchanged {
		return a, false, nil
	}
	return a, err == nil, err
}

func (k Keeper) read(ctx context.Context, tenant string) (*Books, error) {
	stored, err := k.Store.Books(ctx, tenant)
	if err != nil {
		return nil, err
	}
	return read(stored)
}

func readIn(tx *store.Tx, tenant string, uses Uses) (*Books, error) {
	stored, err := tx.Books(tenant)
	if err != nil {
		return nil, err
	}
	b, err := read(stored)
	if err != nil {
		return nil, err
	}
	b.uses = uses
	return b, nil
}

func (b *Books) saveLedger(tx *store.Tx) error {
	var entries []json.RawMessage
	for _, e := range b.Ledger[b.saved:] {
		entries = append(entries, must.JSON(e))
	}
	return tx.AppendLedger(b.Account.Tenant, b.saved, entries)
}

// Due returns when the ledger next needs Settle, unless the account changes before: when the first open credit expires.
// It is zero if none is open.
func (b *Books) Due() time.Time {
	for _, c := range b.Account.Credits { // in the order in which they expire
		if _, open := b.open[idOf(&c.Booking)]; open {
			return c.Until
		}
	}
	return time.Time{}
}
