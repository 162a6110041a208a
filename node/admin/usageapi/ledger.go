package usageapi

import (
	"math"
	"slices"
	"strconv"
	"time"

	"sluice/node/admin/api"
	"sluice/telemetry/usage"
	"sluice/tenant/account"
	"sluice/tenant/store"
)

// Ledger is the response to GET /api/v1/tenants/{id}/ledger.
type Ledger struct {
	Balances []account.Balance `json:"balances"`
	Items    []LedgerEntry     `json:"items"` // the newest first
	Next     string            `json:"next,omitempty"`
}

// LedgerEntry is an entry with its place in the ledger.
type LedgerEntry struct {
	N int `json:"n"`
	account.Entry
	Open bool `json:"open,omitempty"` // it is a grant that can still be used or refunded
}

// Ledger returns a tenant's balances, and the page that the call asks for of the entries that are wanted.
func (g *Group) Ledger(c *api.Call, tenant string, wanted func(*account.Entry) bool) (Ledger, error) {
	p, err := c.Page("newest")
	if err != nil {
		return Ledger{}, err
	}
	ctx, now := c.R.Context(), time.Now()
	books := new(account.Books)
	if g.Store.Configured() {
		books, err = g.keeper().Settle(ctx, tenant, now)
	}
	if err != nil {
		return Ledger{}, api.StoreError(store.KindAccount, store.Object{}, tenant, err)
	}
	var entries []LedgerEntry
	for i := range books.Ledger {
		if e := &books.Ledger[i]; e.Kind != account.Spent && wanted(e) {
			entries = append(entries, LedgerEntry{N: i + 1, Entry: *e, Open: books.IsOpen(e) && e.Until.After(now)})
		}
	}
	newestFirst := func(e LedgerEntry) []string { return []string{strconv.Itoa(math.MaxInt32 - e.N)} }
	page := api.Paginate(entries, p, newestFirst)
	account.DropEnded(&books.Account, now)
	credits := books.Account.Credits
	return Ledger{account.Balances(credits, g.Credits(ctx, tenant, credits)), page.Items, page.Next}, nil
}

func (g *Group) getLedger(c *api.Call, tenant string) error {
	return c.Result(g.Ledger(c, tenant, func(*account.Entry) bool { return true }))
}

// WithBalances returns limits, with the credits for the same limit and routes summed up into one item. Credits that are
// used up are left out of the sum, unless all are used up.
func WithBalances(limits []Usage) (list []Usage) {
	for _, u := range limits {
		at := slices.IndexFunc(list, func(had Usage) bool {
			return had.Reserve == usage.Credits && had.Policy == u.Policy && slices.Equal(had.Routes, u.Routes)
		})
		switch {
		case at < 0:
			list = append(list, u)
		case list[at].Remaining == 0:
			list[at] = u
		case u.Remaining > 0: // the first to expire gives the item its id and its end
			list[at].Limit += u.Limit
			list[at].Used += u.Used
			list[at].Remaining += u.Remaining
		}
	}
	return list
}
