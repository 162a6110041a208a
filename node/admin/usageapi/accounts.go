package usageapi

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"sluice/conf"
	steps "sluice/internal/decimal"
	"sluice/node/admin/api"
	"sluice/tenant/account"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// maxCredit is the longest lifetime of a credit. Its use is counted in the rate limiter's longest window, so it must be
// shorter than that.
const maxCredit = 365 * 24 * time.Hour

// accountOf returns a tenant's account, with the credits and corrections that have not expired. If the tenant has no
// account, it returns an empty one with revision 0.
func accountOf(c *api.Call, tenant string) (store.Account, error) {
	a, err := api.Load[store.Account](c, store.KindAccount, tenant)
	if api.HasStatus(err, http.StatusNotFound) {
		return store.Account{Tenant: tenant}, nil
	}
	account.DropEnded(&a, time.Now())
	return a, err
}

func (g *Group) getAccount(c *api.Call, tenant string) error { return c.Result(accountOf(c, tenant)) }

func (g *Group) keeper() account.Keeper {
	return account.Keeper{Store: g.Store, Measure: g.Credits}
}

// changeAccount calls change with a tenant's account and ledger. If change returns true, it writes them and responds
// with status. Otherwise it responds with 200.
func (g *Group) changeAccount(
	c *api.Call, tenant string, status int, change func(*account.Books, store.Entry) (bool, error),
) error {
	c.SetSubject(store.KindAccount, tenant)
	by := c.EntryAt(time.Now(), status)
	a, written, err := g.keeper().Change(c.R.Context(), tenant, by, func(b *account.Books) (bool, error) {
		differ, err := change(b, by)
		return differ && !c.DryRun, err
	})
	if !written {
		return c.Result(a, api.StoreError(store.KindAccount, store.Object{}, tenant, err))
	}
	c.Audited = true
	c.ETag(a.Revision)
	return c.Respond(status, a)
}

// bookingBody has the members that the requests for a credit and for a usage correction have in common.
type bookingBody struct {
	Limit, Reason string
	Amount        float64
	Reset         bool // only for a correction: reset the usage to zero, instead of adding Amount
}

// limitsOf returns the state of a tenant's limits, and of the credits and overage that extend them.
func (g *Group) limitsOf(c *api.Call, tenant string) ([]Usage, error) {
	t, err := api.Load[store.Tenant](c, store.KindTenant, tenant)
	if err != nil && !api.HasStatus(err, http.StatusNotFound) {
		return nil, err
	}
	tier := t.Tier
	if tier == "" {
		tier = g.TierOf(c, tenant)
	}
	return g.Limits(c.R.Context(), tenant, tier), nil
}

// booking returns the booking that a body asks for, without its id and its end, and the state of its limit.
func booking(c *api.Call, limits []Usage, body bookingBody) (store.Booking, Usage, error) {
	limits = slices.DeleteFunc(slices.Clone(limits), func(u Usage) bool { return u.Reserve != "" })
	at := slices.IndexFunc(limits, func(u Usage) bool { return u.Policy == body.Limit })
	// The rate limit of self-service is no part of what the tenant has bought.
	hasAnother := func(u Usage) bool { return u.Policy != plan.RoutePrefix+conf.SelfServiceRoute }
	if body.Limit == "" && len(limits) > 0 && !slices.ContainsFunc(limits[1:], hasAnother) {
		at = 0
	}
	if at < 0 {
		return store.Booking{}, Usage{}, noSuchLimit(body.Limit, limits)
	}
	u := limits[at]
	if _, err := u.unit().Steps(math.Abs(body.Amount)); err != nil && !body.Reset {
		return store.Booking{}, u, api.BadMember("#/amount", api.AsSentence(err))
	}
	b := store.Booking{
		Limit: u.Policy, Amount: body.Amount, Unit: u.Unit,
		At: time.Now().UTC().Truncate(time.Millisecond), Reason: body.Reason, By: c.By.Name,
	}
	return b, u, nil
}

func (u *Usage) unit() conf.Unit { return conf.Unit{Name: u.Unit, Decimals: u.Decimals} }

func noSuchLimit(name string, limits []Usage) error {
	names := make([]string, len(limits))
	for i := range limits {
		names[i] = limits[i].Policy
	}
	instead := conf.DidYouMean(name, "limits", names)
	if name == "" {
		return api.BadMember("#/limit", "The tenant has several limits, so name one; "+instead+".")
	}
	return api.BadMember("#/limit",
		fmt.Sprintf("The tenant has no limit %q that all its callers share; %s. "+
			"A limit for each user can only be raised.", name, instead))
}

// creditBody is the body of a call that grants a credit.
type creditBody struct {
	bookingBody
	ID, For string
	Until   *time.Time
}

// credit returns the credit that a body asks for.
func credit(c *api.Call, limits []Usage, body creditBody) (store.Credit, error) {
	if body.For == "" && body.Until == nil {
		body.For = conf.Duration(maxCredit).String()
	}
	until, faults := api.ParseEnd(body.For, body.Until, maxCredit)
	if len(faults) > 0 {
		return store.Credit{}, faults.Err()
	}
	b, u, err := booking(c, limits, body.bookingBody)
	if err != nil {
		return store.Credit{}, err
	}
	b.ID = body.ID
	b.Until = until
	credit := store.Credit{Booking: b, Routes: u.Routes}
	if b.Limit == conf.QuotaName {
		var ofTier []plan.Limit
		for _, u := range limits {
			if u.Plan.OfTier != nil {
				ofTier = append(ofTier, *u.Plan)
			}
		}
		home, _ := plan.Home(&credit, ofTier)
		credit.Pinned = home != b.Limit
	}
	return credit, nil
}

func (g *Group) addCredit(c *api.Call, tenant string, body creditBody) error {
	body.ID = cmp.Or(body.ID, c.NewID())
	limits, err := g.limitsOf(c, tenant)
	if err != nil {
		return err
	}
	// A repeated call succeeds even if its limit is gone, or its end has passed.
	credit, wrong := credit(c, limits, body)
	return g.changeAccount(c, tenant, http.StatusCreated, func(b *account.Books, _ store.Entry) (bool, error) {
		repeated, err := b.Repeats(account.Grant, body.ID, body.Limit, body.Amount)
		switch {
		case repeated && c.MustNotExist():
			return false, api.Exists(fmt.Sprintf("The credit %q exists already. Nothing was added.", body.ID))
		case repeated && err == nil:
			warnIfEnded(c, b.Ended(body.ID))
			return false, nil
		case wrong != nil:
			return false, wrong
		case repeated:
			return false, api.Conflict("The tenant has another credit with this id. Nothing was added; use another id.")
		}
		if err := b.Grant(credit); err != nil {
			return false, api.Conflict(fmt.Sprintf("The tenant has %d credits that are not used up, which is the "+
				"largest possible number. Replace some of them by one.", account.MaxOpen))
		}
		return true, nil
	})
}

// warnIfEnded warns that a repeated call names a credit that was refunded, has expired or is used up. e is the ledger
// entry that says so, or nil if the credit is still open.
func warnIfEnded(c *api.Call, e *account.Entry) {
	if e == nil {
		return
	}
	ended := map[string]string{
		account.Refund: "was refunded", account.Expiry: "has expired", account.Spent: "is used up",
	}[e.Kind]
	c.Warn(fmt.Sprintf("The credit %s %s, and is not granted again. For a new one, use another id.", e.ID, ended))
}

func (g *Group) deleteCredit(c *api.Call, tenant string) error {
	id := c.Path("credit")
	return g.changeAccount(c, tenant, http.StatusOK, func(b *account.Books, by store.Entry) (bool, error) {
		changed, err := b.Refund(id, by)
		if errors.Is(err, account.ErrNoGrant) {
			return false, api.NotFound("credit", id)
		}
		return changed, err
	})
}

func (g *Group) addCorrection(c *api.Call, tenant string, body bookingBody) error {
	if body.Reset && body.Amount != 0 {
		return api.BadMember("#/amount", "Give either an amount or reset.")
	}
	limits, err := g.limitsOf(c, tenant)
	if err != nil {
		return err
	}
	booking, u, err := booking(c, limits, body)
	if err != nil {
		return err
	}
	if body.Reset || body.Amount < 0 {
		c.Warn(g.Plan(tenant, limits[0].Tier).UserLimitWarnings()...)
	}
	booking.ID = c.NewID()
	booking.Until = u.CountsUntil.UTC().Truncate(time.Millisecond)
	correction := store.Correction{Booking: booking, Per: u.Period}
	return g.changeAccount(c, tenant, http.StatusCreated, func(b *account.Books, _ store.Entry) (bool, error) {
		repeated, err := b.Repeats(account.Correction, booking.ID, booking.Limit, body.Amount)
		used := u.usedWith(b.Account.Corrections)
		if body.Reset {
			correction.Amount = -steps.Float(used, u.Decimals)
		}
		switch {
		case err != nil:
			return false, api.Conflict("This Idempotency-Key was used for another correction. Use another key.")
		case repeated || (body.Reset && used <= 0):
			return false, nil
		case used+u.steps(correction.Amount) < 0:
			return false, api.BadMember("#/amount", fmt.Sprintf("The tenant has used only %s of %s. "+
				"To give back more than it has used, add a credit.", u.unit().Text(max(0, used)), u.Policy))
		}
		if err := b.Correct(correction); err != nil {
			return false, api.Conflict(fmt.Sprintf("The tenant has %d corrections in force, "+
				"which is the largest possible number.", account.MaxOpen))
		}
		return true, nil
	})
}

// usedWith returns what is used of the limit with these corrections, of which the nodes may not have heard yet.
func (u *Usage) usedWith(corrections []store.Correction) int64 {
	used := u.Counted
	for _, c := range corrections {
		if c.Limit == u.Policy && c.Unit == u.Unit && c.Corrects(u.Period, u.CountsUntil) {
			used += u.steps(c.Amount)
		}
	}
	return used
}

// steps converts an amount in the limit's unit into the fixed-point integer that the limiter counts.
func (u *Usage) steps(amount float64) int64 {
	return int64(math.Round(amount * math.Pow10(int(u.Decimals))))
}
