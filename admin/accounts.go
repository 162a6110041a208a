package admin

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"sluice/conf"
	steps "sluice/internal/decimal"
	"sluice/store"
)

const (
	// maxCredit is how long a credit can last: less than the longest window, in which its uses are counted.
	maxCredit = 365 * 24 * time.Hour
	// maxBookings is how many credits an account can have at a time, and how many corrections.
	maxBookings = 100
	// accountTries is how often a change of an account is tried while others change it, too.
	accountTries = 20
)

var accounts = stored[store.Account]{store.KindAccount, readAccount}

// readAccount returns an account without what has ended.
func readAccount(_ *call, o store.Object) (store.Account, error) {
	a, err := store.Parse[store.Account](o)
	now := time.Now()
	a.Credits = slices.DeleteFunc(a.Credits, func(c store.Credit) bool { return !c.Until.After(now) })
	a.Corrections = slices.DeleteFunc(a.Corrections, func(c store.Correction) bool { return !c.Until.After(now) })
	return a, err
}

// account returns a tenant's account. That of a tenant without one is empty, and has the revision 0.
func (c *call) account(tenant string) (store.Account, error) {
	o, err := c.get(store.KindAccount, tenant)
	if hasStatus(err, http.StatusNotFound) {
		return store.Account{Tenant: tenant}, nil
	}
	if err != nil {
		return store.Account{}, err
	}
	return readAccount(c, o)
}

func (s *Server) getAccount(c *call, tenant string) error { return c.result(c.account(tenant)) }

// updateAccount reads an account, calls change, and writes the account if change reports that it differs. When somebody
// else has changed it meanwhile, it tries again.
func (c *call) updateAccount(tenant string, status int, change func(*store.Account) (differs bool, err error)) error {
	c.setSubject(store.KindAccount, tenant)
	for try := 1; ; try++ {
		a, err := c.account(tenant)
		if err != nil {
			return err
		}
		differs, err := change(&a)
		if err != nil || !differs || c.dry {
			return c.result(a, err)
		}
		err = accounts.write(c, tenant, cmp.Or(a.Revision, store.NoRevision), status, store.Body(a))
		if !hasStatus(err, http.StatusPreconditionFailed) || try == accountTries {
			return err
		}
	}
}

// bookingBody is what the bodies of credits and corrections have in common.
type bookingBody struct {
	Limit, Reason string
	Amount        float64
	Reset         bool // of a correction, in place of Amount
}

// booking returns the booking that a body asks for, without its end, and the state of its limit.
func (c *call) booking(tenant string, body bookingBody) (store.Booking, Usage, error) {
	t, err := load[store.Tenant](c, store.KindTenant, tenant)
	if err != nil && !hasStatus(err, http.StatusNotFound) {
		return store.Booking{}, Usage{}, err
	}
	limits := c.s.deps.Cluster.Usage(c.r.Context(), tenant, c.tierName(tenant, &t))
	limits = slices.DeleteFunc(limits, func(u Usage) bool { return u.Reserve != "" })
	at := slices.IndexFunc(limits, func(u Usage) bool { return u.Policy == body.Limit })
	if body.Limit == "" && len(limits) == 1 {
		at = 0
	}
	if at < 0 {
		return store.Booking{}, Usage{}, noSuchLimit(body.Limit, limits)
	}
	u := limits[at]
	if _, err := u.unit().Steps(math.Abs(body.Amount)); err != nil && !body.Reset {
		return store.Booking{}, u, badMember("#/amount", asSentence(err))
	}
	b := store.Booking{
		ID: c.newID(), Limit: u.Policy, Amount: body.Amount, Unit: u.Unit,
		At: time.Now().UTC().Truncate(time.Millisecond), Reason: body.Reason, By: c.by.Name,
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
		return badMember("#/limit", "The tenant has several limits, so name one; "+instead+".")
	}
	return badMember("#/limit", fmt.Sprintf("The tenant has no limit %q that counts it as a whole; %s.", name, instead))
}

func (s *Server) addCredit(c *call, tenant string) error {
	var body struct {
		bookingBody
		ID, For string
		Until   *time.Time
	}
	if err := c.decode(&body); err != nil {
		return err
	}
	if body.For == "" && body.Until == nil {
		body.For = conf.Duration(maxCredit).String()
	}
	until, faults := parseEnd(body.For, body.Until, maxCredit)
	if len(faults) > 0 {
		return faults.err()
	}
	b, _, err := c.booking(tenant, body.bookingBody)
	if err != nil {
		return err
	}
	b.Until = until
	b.ID = cmp.Or(body.ID, b.ID)
	credit := store.Credit{Booking: b}
	return c.updateAccount(tenant, http.StatusCreated, func(a *store.Account) (bool, error) {
		at := slices.IndexFunc(a.Credits, func(had store.Credit) bool { return had.ID == credit.ID })
		switch {
		case at >= 0 && a.Credits[at].Limit == b.Limit && a.Credits[at].Amount == b.Amount:
			return false, nil // the call is repeated
		case at >= 0:
			return false, conflict("The tenant has another credit with this id. Nothing was added; use another id.")
		case len(a.Credits) == maxBookings:
			return false, conflict(fmt.Sprintf("The tenant has %d credits, which is the largest possible number. "+
				"Delete those that are used up.", maxBookings))
		}
		a.Credits = append(a.Credits, credit)
		slices.SortStableFunc(a.Credits, func(a, b store.Credit) int { return a.Until.Compare(b.Until) })
		return true, nil
	})
}

func (s *Server) deleteCredit(c *call, tenant string) error {
	id := c.path("credit")
	return c.updateAccount(tenant, http.StatusOK, func(a *store.Account) (bool, error) {
		at := slices.IndexFunc(a.Credits, func(had store.Credit) bool { return had.ID == id })
		if at < 0 {
			return false, notFound("credit", id)
		}
		a.Credits = slices.Delete(a.Credits, at, at+1)
		return true, nil
	})
}

func (s *Server) addCorrection(c *call, tenant string) error {
	var body bookingBody
	if err := c.decode(&body); err != nil {
		return err
	}
	if body.Reset && body.Amount != 0 {
		return badMember("#/amount", "Give either an amount or reset.")
	}
	b, u, err := c.booking(tenant, body)
	if err != nil {
		return err
	}
	b.Until = u.CountsUntil.UTC().Truncate(time.Millisecond)
	correction := store.Correction{Booking: b, Per: u.Period}
	return c.updateAccount(tenant, http.StatusCreated, func(a *store.Account) (bool, error) {
		at := slices.IndexFunc(a.Corrections, func(had store.Correction) bool { return had.ID == correction.ID })
		used := u.usedWith(a.Corrections)
		if body.Reset {
			correction.Amount = -steps.Float(used, u.Decimals)
		}
		switch {
		case body.Reset && (at >= 0 || used <= 0):
			return false, nil
		case at >= 0 && a.Corrections[at].Limit == b.Limit && a.Corrections[at].Amount == b.Amount:
			return false, nil // the call is repeated
		case at >= 0:
			return false, conflict("This Idempotency-Key was used for another correction. Use another key.")
		case used+u.steps(b.Amount) < 0:
			return false, badMember("#/amount", fmt.Sprintf("The tenant has used only %s of %s. "+
				"To give it more than that, add a credit.", u.unit().Text(max(0, used)), u.Policy))
		case len(a.Corrections) == maxBookings:
			return false, conflict(fmt.Sprintf("The tenant has %d corrections in force, "+
				"which is the largest possible number.", maxBookings))
		}
		a.Corrections = append(a.Corrections, correction)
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

// steps returns an amount of the limit's unit as the limit counts it.
func (u *Usage) steps(amount float64) int64 {
	return int64(math.Round(amount * math.Pow10(int(u.Decimals))))
}
