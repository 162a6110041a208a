package conf

import (
	"math"
	"regexp"
	"slices"
	"strings"

	"sluice/internal/decimal"
)

// costs checks the costs of a route, and the window and the budgets of its limit.
func (v *validator) costs(path string, rt *Route, tiers []string) {
	if v.cost(path+".cost", &rt.Cost, rt) {
		v.quotaUnit(path+".cost", rt)
	}
	l := rt.Limit
	path += ".limit"
	if l == nil || v.broken(path) {
		return
	}
	v.period(path, &l.Limit)
	if l.Cost != nil && v.cost(path+".cost", l.Cost, rt) && rt.Cost.From != "" {
		v.errorf(path+".cost.from", "remove one of them; a number may stand in its place",
			"the route's cost comes from the response already")
	}
	if v.given(path + ".cost.quota") {
		v.errorf(path+".cost.quota", "remove it", "quotas never count the cost of a route's limit")
	}
	if v.given(path+".budget") && v.given(path+".requests") {
		v.errorf(path+".budget", "remove one of them", "the limit has both requests and a budget")
	}
	v.limitKey(path+".by", l.By, rt.Auth == "none")
	if len(l.Tiers) > 0 && l.By != "tenant" && l.By != "subject" {
		v.errorf(path+".tiers", "write by: tenant or by: subject", "tenants of several tiers share a limit by %s", l.By)
	}
	v.shadowLimit(path, rt.ShadowLimit())
	c := rt.WrittenLimitCost()
	switch {
	case v.given(path + ".budget"):
		v.budget(path+".budget", l.Budget, c)
	case l.Cost != nil:
		v.budget(path+".requests", Amount(l.Requests), c)
	}
	for at, tier := range members(path+".tiers", l.Tiers) {
		v.reference(at, tier, "tier", tiers)
		v.budget(at, l.Tiers[tier], c)
	}
}

// hasCosts reports whether a rule of m, which may be nil, charges for messages whatever the route's cost is.
func (m *MCP) hasCosts() bool {
	if m == nil {
		return false
	}
	for _, rules := range []map[string]MCPRule{m.Tools, m.Prompts, m.Resources} {
		for _, rule := range rules {
			if rule.Cost != nil && *rule.Cost > 0 {
				return true
			}
		}
	}
	return false
}

// shadowLimit checks that a route's shadow limit, which may be nil, has no setting that would affect requests.
func (v *validator) shadowLimit(path string, l *RouteLimit) {
	if l == nil {
		return
	}
	if l.Concurrent > 0 {
		v.errorf(path+".concurrent", "remove it", shadowHasNoConcurrent)
	}
	if l.Cost != nil && l.Cost.From != "" {
		v.errorf(path+".cost.from", "write it as the route's cost, with quota: false, and give the limit a budget",
			"a shadow limit cannot read a cost of its own from responses, because usage would count it")
	}
}

const shadowHasNoConcurrent = "a shadow limit is charged after the response, so it cannot count requests in flight"

var unitName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_./-]{0,23}$`)

// cost checks one cost, and reports whether it comes from the response.
func (v *validator) cost(path string, c *Cost, rt *Route) (fromResponse bool) {
	if v.broken(path) || v.broken(path+".from") {
		return false
	}
	if c.From == "" {
		others := []string{"unit", "decimals", "price", "prices", "per", "hold", "quota"}
		lacksNumber := v.given(path) && !v.given(path+".each") && !v.broken(path+".each")
		if lacksNumber || slices.ContainsFunc(others, func(key string) bool { return v.given(path + "." + key) }) {
			v.errorf(path, "add from: usage, header:NAME, json:PATH or bytes; or write a number",
				"it does not say what is counted")
		}
		return false
	}
	kind, name := c.Source()
	switch {
	case kind == FromHeader && name != "":
		v.headerName(path+".from", name)
	case kind == FromJSON && !slices.Contains(strings.Split(name, "."), "") && !strings.ContainsAny(name, "[]$*") &&
		strings.Count(name, ".") < 8:
	case kind == FromJSON:
		v.invalid(path+".from", name, "is not the path of a member",
			"write up to 8 names or indexes with dots between them, such as json:meta.rows or json:items.0.cost")
	case c.From != FromUsage && c.From != FromBytes:
		v.errorf(path+".from", "write usage, header:NAME, json:PATH or bytes",
			"unknown value %s", v.quote(path+".from", c.From))
	}
	if rt.respondsItself() {
		v.errorf(path+".from", "write a number as the cost", "the route has no service whose response could say it")
	}
	if c.Unit != "" && !unitName.MatchString(c.Unit) {
		v.invalid(path+".unit", c.Unit, "cannot stand in a header",
			"write a word of up to 24 ASCII letters and digits, such as credits or USD")
	}
	if len(c.Prices) > 0 && kind != FromUsage {
		v.errorf(path+".prices", "write price, or from: usage", "only language models have prices by model")
	}
	for at, model := range members(path+".prices", c.Prices) {
		if strings.Contains(strings.TrimSuffix(model, "*"), "*") {
			v.keyErrorf(at, "write it as gpt-4o*", "a * may stand only at the end of the name")
		}
	}
	var fixed Amount
	switch {
	case c.Hold == HoldMaxTokens && kind != FromUsage:
		v.errorf(path+".hold", "write recent or a number", "max_tokens needs from: usage")
	case c.Hold == "" || c.Hold == HoldRecent || c.Hold == HoldMaxTokens:
	case fixed.UnmarshalText([]byte(c.Hold)) != nil || fixed == 0:
		v.errorf(path+".hold", "write recent, max_tokens or a number above 0",
			"unknown value %s", v.quote(path+".hold", c.Hold))
	}
	return true
}

// quotaUnit checks the unit of a cost that counts in the tenants' quotas, which all routes share.
func (v *validator) quotaUnit(path string, rt *Route) {
	u := rt.Cost.Counts()
	onlyBudgets := rt.QuotaCost().From == ""
	// Without a budget, whoever wrote a currency may expect the quota to count it.
	if onlyBudgets && (rt.Cost.Quota != nil || v.hasBudgetIn(u.Name)) {
		return
	}
	if u.Decimals > 0 {
		v.errorf(path+".unit",
			"give a tier a budget in this unit, or move this cost into the route's limit, as "+
				"limit: {budget: …, cost: …}; or count whole credits",
			"the quotas of tiers count whole numbers, and %s has %d decimal places", u.Name, u.Decimals)
		return
	}
	first := slices.IndexFunc(v.doc.Routes, func(r Route) bool { return r.QuotaCost().From != "" })
	if other := v.doc.Routes[first].Cost.Counts(); other.Name != u.Name {
		v.errorf(path+".unit", "give both the same unit, move one cost into its route's limit, or add quota: false",
			"a tenant's quota cannot count %s here and %s in %s", u.Name, other.Name, indexPath("routes", first))
	}
}

// budget checks that the limiter can count an amount in the unit of c, and that a request fits it.
func (v *validator) budget(path string, a Amount, c *Cost) {
	u := c.Counts()
	var fixed Amount
	_ = fixed.UnmarshalText([]byte(c.Hold)) // a word leaves it at 0
	switch steps := decimal.Steps(float64(a), u.Decimals); {
	case steps < 1 || steps != math.Trunc(steps):
		v.errorf(path, "write a multiple of "+decimal.String(1, u.Decimals)+", or more decimals in the cost",
			"%v cannot be counted with %d decimal places", a, u.Decimals)
	case steps > math.MaxInt32:
		v.errorf(path, "write fewer decimals in the cost, or count a larger unit, such as {unit: MB, per: 1_000_000}",
			"%v is more than a limit can count, which is %s", a, decimal.String(math.MaxInt32, u.Decimals))
	case max(fixed, Amount(c.Each)) > a:
		v.errorf(path, "raise it", "one request needs %v, but the limit admits %v", max(fixed, Amount(c.Each)), a)
	}
}
