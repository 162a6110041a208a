package account

import (
	"slices"
	"strconv"
	"time"

	"sluice/internal/must"
	"sluice/tenant/store"
)

// Balance is what is left of the credits in one unit that pay for the same requests.
type Balance struct {
	Amount float64  `json:"amount"`
	Unit   string   `json:"unit,omitempty"`   // absent: requests
	Limit  string   `json:"limit,omitempty"`  // that it continues; absent: the plan has none for it
	Routes []string `json:"routes,omitempty"` // absent: all

	Expiring float64   `json:"expiring,omitempty"` // the part that expires first
	Expires  time.Time `json:"expires,omitzero"`   // when it does
}

// Balances adds up credits, which are in the order in which they expire.
func Balances(credits []store.Credit, uses Uses) []Balance {
	list := []Balance{}
	for _, c := range credits {
		use := uses[c.ID]
		at := slices.IndexFunc(list, func(b Balance) bool {
			return b.Unit == c.Unit && b.Limit == use.Limit && slices.Equal(b.Routes, use.Routes)
		})
		if at < 0 {
			at = len(list)
			list = append(list, Balance{Unit: c.Unit, Limit: use.Limit, Routes: use.Routes})
		}
		b := &list[at]
		b.Amount = sum(b.Amount, use.Left)
		if use.Left > 0 && (b.Expires.IsZero() || b.Expires.Equal(c.Until)) {
			b.Expires = c.Until
			b.Expiring = sum(b.Expiring, use.Left)
		}
	}
	return list
}

// sum adds two amounts of at most nine decimals, without the error of binary fractions.
func sum(a, b float64) float64 {
	return must.Get(strconv.ParseFloat(strconv.FormatFloat(a+b, 'f', 9, 64), 64))
}
