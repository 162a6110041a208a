package plan

import (
	"cmp"
	"math"
	"time"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/tenant/store"
)

// Names of limits, in headers, logs and metrics. The limits of a tier have the names that it gives them.
const (
	KeyName       = "key"
	AnonymousName = "anonymous"
	RoutePrefix   = "route:"
)

// The most that the limiter can count, and its longest window.
const (
	MaxSteps  = math.MaxInt32
	MaxWindow = 366 * 24 * time.Hour
)

// Whom a limit counts together. The limit of a route may also count by "address".
const (
	ByTenant  = "tenant"
	BySubject = "subject"
	ByKey     = "key"
	ByRoute   = "route" // all callers together
)

// Source says who has set the usual size of a limit.
type Source string

// Sources of limits.
const (
	FromTier   Source = "tier"
	FromRoute  Source = "route"
	FromKey    Source = "key"
	FromTenant Source = "tenant" // an operator, for this tenant alone
)

// Limit is a rate limit as it applies to one tenant at one moment.
type Limit struct {
	Name   string
	Unit   conf.Unit
	By     string
	Shadow bool            // it rejects nothing
	OfTier *conf.TierLimit // nil: it is not one of the tier's limits
	Routes []string        // that it counts, or for which a credit pays; nil: all

	TrialOf string // of a shadow limit: the enforced one that counts the same requests; "": none does

	Usual   store.Limit // without raises
	Present store.Limit
	Source  Source
	Raise   *Override // that has set Present; nil: none
	Until   time.Time // when a raise, a correction or a credit ends; zero: none does

	BillingDay int   // on which its months begin; 0: the tenant has none, or the window is no month
	Corrected  int64 // steps that operators have added to the used amount

	// Reserves are charged in this order when the limit is used up: the credits as they expire, and then the overage.
	Reserves []Limit
	Reserve  string        // of a reserve: usage.Credits or usage.Overage
	Of       string        // of a reserve: the name of the limit that it continues
	Credit   *store.Credit // nil: it is none

	Count    string // limits with the same count share what is used
	Revision uint64 // in Unix milliseconds

	own     *Override // that has set Usual; nil: none
	overage float64
}

// InSteps returns the present limit as the limiter counts it: in steps of its unit, and with its window.
func (l *Limit) InSteps() conf.Limit {
	out := l.Present.Conf()
	out.Per = Window(l.Present)
	out.Requests = Steps(Size(l.Present), l.Unit)
	return out
}

// HoldsAt reports whether l is still right at a later time.
func (l *Limit) HoldsAt(t time.Time) bool { return l.Until.IsZero() || t.Before(l.Until) }

// markAsOf makes l at least as new as a time in Unix milliseconds.
func (l *Limit) markAsOf(ms int64) { l.Revision = max(l.Revision, uint64(max(0, ms))) }

// inForce reports whether something that changes l and ends at a time still applies. After its end, l is as new as that.
func (l *Limit) inForce(until, now time.Time) bool {
	if !now.Before(until) {
		l.markAsOf(until.UnixMilli())
		return false
	}
	if l.HoldsAt(until) {
		l.Until = until
	}
	return true
}

// Size returns how much a limit admits in its window, in its unit.
func Size(l store.Limit) float64 { return cmp.Or(l.Budget, float64(l.Requests)) }

// Window returns the window of a limit, which is an hour if the limit names none.
func Window(l store.Limit) conf.Period { return cmp.Or(l.Per, conf.Period(time.Hour)) }

// admitsLess reports whether the limit a admits less than b in the long run.
func admitsLess(a, b store.Limit) bool {
	return Size(a)*Window(b).Std().Seconds() < Size(b)*Window(a).Std().Seconds()
}

// Steps returns an amount in the steps of a unit, as near as the limiter can count it. Only 0 becomes 0.
func Steps(amount float64, u conf.Unit) int64 {
	if amount <= 0 {
		return 0
	}
	return int64(min(max(1, math.Round(decimal.Steps(amount, u.Decimals))), MaxSteps))
}

// StepName names the step in which the limiter counts a unit: tokens, or 0.0001 USD.
func StepName(u conf.Unit) string {
	if u.Decimals == 0 {
		return u.Name
	}
	return decimal.String(1, u.Decimals) + " " + u.Name
}
