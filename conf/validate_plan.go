package conf

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"sluice/internal/decimal"
)

// PlanFault is a fault of one of a tier's limits.
type PlanFault struct {
	Index         int    // of the limit
	Key           string // of its setting; "": the limit as a whole
	Message, Hint string
}

// planChecker checks the limits of one tier.
type planChecker struct {
	doc    *Document
	limits []TierLimit
	index  int // of the limit that is checked
	faults []PlanFault
}

// CheckPlan returns what is wrong with the list of a tier's limits, except for their windows, their bursts and the
// names of their routes. others are the limits of the other tiers.
func (d *Document) CheckPlan(limits, others []TierLimit) []PlanFault {
	c := planChecker{doc: d, limits: limits}
	for i := range limits {
		c.index = i
		if i == MaxTierLimits {
			c.fault("", "remove one, or make it the limit of a route", "a tier has at most %d limits", MaxTierLimits)
			break
		}
		l := &limits[i]
		c.name(l, others)
		c.place(l)
		c.amounts(l)
		c.side(l)
	}
	return c.faults
}

func (c *planChecker) fault(key, hint, format string, args ...any) {
	c.faults = append(c.faults, PlanFault{c.index, key, fmt.Sprintf(format, args...), hint})
}

var limitName = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,31}$`)

// isReservedName reports whether headers, logs or usage reports use a name for something else.
func isReservedName(name string) bool {
	endsIn := func(suffix string) bool { return strings.HasSuffix(name, suffix) }
	return slices.Contains([]string{QuotaName, "key", "anonymous", "address", "exempt", "units"}, name) ||
		slices.ContainsFunc([]string{"-burst", "-concurrent", "-overage", "-credits"}, endsIn)
}

func (c *planChecker) name(l *TierLimit, others []TierLimit) {
	sameName := func(other TierLimit) bool { return other.Name == l.Name }
	otherUnit := func(other TierLimit) bool { return other.Name == l.Name && other.Unit != l.Unit }
	otherBy := func(other TierLimit) bool { return other.Name == l.Name && other.IsPerUser() != l.IsPerUser() }
	switch {
	case c.index == 0 && cmp.Or(l.Name, QuotaName) == QuotaName:
	case l.Name == "":
		c.fault("", "add one, such as name: monthly", "each limit but the first needs a name")
	case !limitName.MatchString(l.Name):
		c.fault("name", "write up to 32 small letters, digits, dashes and underscores, with a letter first",
			"this cannot be the name of a limit")
	case isReservedName(l.Name):
		c.fault("name", "choose another, such as monthly", "headers, logs or reports use this name for something else")
	case slices.ContainsFunc(c.limits[:c.index], sameName):
		c.fault("name", "give each limit its own", "the tier has two limits with this name")
	case slices.ContainsFunc(others, otherUnit):
		c.fault("name", "choose another name, because usage reports add up limits by name",
			"another tier has a limit with this name and another unit")
	case slices.ContainsFunc(others, otherBy):
		c.fault("name", "choose another name, because a tenant's own size of a limit goes by its name",
			"another tier has a limit with this name, and only one of the two counts each user")
	}
}

// place checks that the first limit is a quota, and that no other one counts the same.
func (c *planChecker) place(l *TierLimit) {
	const endOfTrial = "; to enforce a shadow limit, give its size to the other one, and then remove it"
	sameCount := func(other TierLimit) bool {
		return other.IsQuota() && other.Per == l.Per && other.IsPerUser() == l.IsPerUser() && !other.IsShadow()
	}
	switch {
	case c.index == 0 && l.IsSide():
		c.fault("", "put a limit such as {requests: 1000, per: 1h} before it",
			"the first limit is the tenant's quota, which is enforced and counts all its users together")
	case l.IsShadow(): // it has a count of its own
	case l.IsPerUser() && slices.ContainsFunc(c.limits[:c.index], sameCount):
		c.fault("per", "remove one of them"+endOfTrial,
			"two limits count the requests of each user in %s", l.Per.article())
	case c.index == 0 && !l.IsQuota():
		c.fault("", "put a limit such as {requests: 1000, per: 1h} before it",
			"the first limit is the tenant's quota, which counts requests on all routes")
	case l.IsQuota() && slices.ContainsFunc(c.limits[:c.index], sameCount):
		c.fault("per", "remove one of them, or give it routes"+endOfTrial,
			"two limits count the requests of all routes in %s", l.Per.article())
	}
}

// side checks that a side limit has only the settings of its kind.
func (c *planChecker) side(l *TierLimit) {
	switch {
	case !l.IsSide():
	case l.IsPerUser() && l.Unit != "":
		c.fault("unit", "write requests in place of budget and unit", "a limit for each user counts requests")
	case l.IsPerUser() && len(l.Routes) > 0:
		c.fault("routes", "remove them, or give the route a limit with by: subject",
			"a limit for each user counts all routes")
	case l.Requests == 0 && l.Budget == 0:
		c.fault(l.SizeKey(), "write a size above 0", "a shadow limit or a limit for each user has no credits")
	case l.Overage != 0:
		c.fault("overage", "remove it", "a shadow limit or a limit for each user has no overage")
	case l.IsShadow() && l.Concurrent > 0:
		c.fault("concurrent", "remove it", shadowHasNoConcurrent)
	}
}

func (c *planChecker) amounts(l *TierLimit) {
	var u Unit
	switch {
	case l.Requests != 0 && l.Budget != 0:
		c.fault("budget", "remove one of them", "the limit has both requests and a budget")
		return
	case l.Requests != 0 && l.Unit != "":
		c.fault("unit", "write budget in place of requests, or remove the unit", "only a budget has a unit")
		return
	case l.Requests == 0 && l.Budget == 0 && c.index == 0:
		c.fault("", "put a rate limit such as {requests: 1000, per: 1h} before it", "the first limit cannot be 0")
		return
	case l.Budget != 0 && l.Unit == "":
		c.fault("budget", "add the unit of its routes' cost, such as unit: USD", "the budget has no unit")
		return
	case l.Unit != "":
		u = c.budget(l)
	}
	if l.Overage != 0 {
		c.countable("overage", l.Overage, u)
	}
}

// budget checks a budget, and returns its unit.
func (c *planChecker) budget(l *TierLimit) Unit {
	u, found := c.doc.BudgetUnit(l.Unit)
	mayComeLater := c.doc.Kubernetes != nil && unitName.MatchString(l.Unit)
	if !found && !mayComeLater {
		c.fault("unit", "give the routes a cost such as {from: usage, unit: USD}, and write its unit here",
			"no route has a cost in this unit")
		return u
	}
	for i := range c.doc.Routes {
		rt := &c.doc.Routes[i]
		if slices.Contains(l.Routes, rt.Name) && rt.MeteredCost().Counts().Name != l.Unit {
			c.fault("routes", "give it such a cost, or remove it here",
				"the route %s has no cost in %s", rt.Name, l.Unit)
		}
	}
	if l.Burst != nil {
		c.fault("burst", "move it to a limit of requests", "a budget has no burst")
	}
	if l.Budget != 0 {
		c.countable("budget", l.Budget, u)
	}
	return u
}

func (c *planChecker) countable(key string, a Amount, u Unit) {
	if _, err := u.Steps(float64(a)); err != nil {
		c.fault(key, faultOf(err).Hint, "%s", faultOf(err).Message)
	}
}

// Steps returns an amount above 0 as a limit counts it, or why it cannot.
func (u Unit) Steps(amount float64) (int64, error) {
	steps := decimal.Steps(amount, u.Decimals)
	switch {
	case steps < 1 || steps != math.Trunc(steps):
		return 0, &valueError{
			fmt.Sprintf("%v cannot be counted with %d decimal places", Amount(amount), u.Decimals),
			"write a multiple of " + decimal.String(1, u.Decimals),
		}
	case steps > math.MaxInt32:
		return 0, &valueError{
			fmt.Sprintf("%v is more than a limit can count", Amount(amount)),
			"write at most " + decimal.String(math.MaxInt32, u.Decimals),
		}
	}
	return int64(steps), nil
}

// tier checks the quota of a tier, or its list of limits.
func (v *validator) tier(path, name string) {
	t := v.doc.Tiers[name]
	if len(t.Limits) == 0 {
		v.limit(path, &t.Limit)
		v.monthOfInvoices(path, &t.Limit)
		return
	}
	for _, key := range []string{"requests", "per", "time_zone", "window", "burst", "concurrent"} {
		if v.given(keyPath(path, key)) {
			v.errorf(keyPath(path, key), "move it into a limit of the list", "the tier has a list of limits")
		}
	}
	for i := range t.Limits {
		at := indexPath(path+".limits", i)
		v.limit(at, &t.Limits[i].Limit)
		v.monthOfInvoices(at, &t.Limits[i].Limit)
		for at, route := range v.texts(at+".routes", t.Limits[i].Routes) {
			v.planRoute(at, route)
		}
	}
	for at := range v.dec.failed {
		if strings.HasPrefix(at, path+".limits") {
			return // a value that could not be read would be reported twice
		}
	}
	var others []TierLimit
	for other, of := range v.doc.Tiers {
		if other < name {
			others = append(others, of.Limits...)
		}
	}
	for _, f := range v.doc.CheckPlan(t.Limits, others) {
		at := indexPath(path+".limits", f.Index)
		if v.given(keyPath(at, f.Key)) {
			at = keyPath(at, f.Key)
		}
		v.errorf(at, f.Hint, "%s", f.Message)
	}
}

// monthOfInvoices warns of a tier's monthly limit that renews at another time than the month of invoices begins.
func (v *validator) monthOfInvoices(path string, l *Limit) {
	invoices := v.doc.Usage.TimeZone
	if l.Per != CalendarMonth || invoices == "" || v.broken("usage.time_zone") || v.broken(path+".time_zone") {
		return
	}
	withoutDatabase := v.doc.Cluster != nil && v.doc.Store == nil
	switch {
	case l.TimeZone != "" && l.TimeZone != invoices:
		v.warnf(path+".time_zone", "remove it, or make invoices with sluice usage --tenant ID --period last",
			"the limit renews in the time zone %s, and the months of invoices begin in %s", l.TimeZone, invoices)
	case l.TimeZone == "" && withoutDatabase && invoices != "UTC":
		v.warnf(path+".per", "add time_zone: "+invoices+", or a store",
			"in a cluster without a database the limit renews in UTC, and not in the time zone of invoices")
	}
}

// planRoute checks the name of a route in a tier's limit. Routes of Kubernetes are not known yet.
func (v *validator) planRoute(path, name string) {
	v.noteNamedRoute(name)
	if v.doc.Kubernetes != nil {
		return
	}
	names := make([]string, len(v.doc.Routes))
	for i := range v.doc.Routes {
		names[i] = v.doc.Routes[i].Name
	}
	v.reference(path, name, "route", slices.Compact(slices.Sorted(slices.Values(names))))
}

// hasBudgetIn reports whether a tier has a budget in a unit.
func (v *validator) hasBudgetIn(unit string) bool {
	for _, t := range v.doc.Tiers {
		if slices.ContainsFunc(t.Limits, func(l TierLimit) bool { return l.Unit == unit }) {
			return true
		}
	}
	return false
}

// limitNames returns the names of the limits of all tiers.
func (v *validator) limitNames() []string {
	names := map[string]bool{}
	for _, t := range v.doc.Tiers {
		for _, l := range t.All() {
			names[l.Name] = true
		}
	}
	return sortedKeys(names)
}
