package quota

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/shardmap"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

func hasText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in: %s", part, text)
		}
	}
}

func TestARequestTakesFromAllLimitsOfItsTierOrFromNone(t *testing.T) {
	c := newCustomer(t, `{requests: 100}, {name: yearly, requests: 7, per: 300d}, {name: daily, requests: 50, per: 1d},
    {name: both, requests: 3, routes: [export, rows]}, {name: more, requests: 60, per: 2d}, {name: most, requests: 70, per: 3d}`, "")
	a := c.expect("/export", 200, 200)
	hasText(t, a.Header.Get("RateLimit"), `"tenant";r=98;`, `"yearly";r=5;`, `"both";r=1;`, `"most";r=68;`, `"route:export";r=0;`)
	c.expect("/export", 429)
	a = c.expect("/rows?n=0", 200, 429)
	hasText(t, a.body, `"violated-policies":["both"]`, "The tenant acme has used its limit both of 3 requests per hour")
	c.expect("/five", 429)
	c.expect("/", 200, 200, 200, 200, 429)
	c.has("tenant 7/100, yearly 7/7, daily 7/50, both 3/3, more 7/60, most 7/70, route:export 2/2")
}

func TestCreditsComeAfterTheLimitAndBeforeOverage(t *testing.T) {
	c := newCustomer(t, "{requests: 100}, {name: plan, requests: 5, per: 30d, overage: 6}", "")
	c.use(store.KindAccount, store.Account{Credits: []store.Credit{
		{Booking: booking("over", "plan", 9, "", -time.Second)},
		{Booking: booking("dollars", "plan", 9, "USD", time.Hour)},
		{Booking: booking("first", "plan", 1, "", time.Hour)},
		{Booking: booking("second", "plan", 2, "", 2*time.Hour)},
	}})
	for _, want := range []string{`"plan";r=4`, `"plan";r=3`, `"plan";r=2`, `"plan";r=1`, `"plan";r=0`,
		`"plan-credits";r=0;t=259`, `"plan-credits";r=1`, `"plan-credits";r=0`, `"plan-overage";r=5`} {
		hasText(t, c.expect("/", 200).Header.Get("RateLimit"), want)
	}
	a := c.expect("/five", 200, 429)
	hasText(t, a.body, `"violated-policies":["plan"]`, "5 requests per 30d plus credits and overage")
	c.has("tenant 14/100, plan 5/5, plan-credits 1/1, plan-credits 2/2, plan-overage 6/6")
	if credits, overage := c.invoice(usage.Credits, "plan", ""), c.invoice(usage.Overage, "plan", ""); credits != "3" || overage != "6" {
		t.Errorf("the invoice has %s of credits and %s of overage, want 3 and 6", credits, overage)
	}
}

func TestARejectedRequestIsNoOverage(t *testing.T) {
	for limits, violated := range map[string]string{
		"{requests: 7}, {name: plan, requests: 5, per: 30d, overage: 9}":                             "tenant",
		"{name: plan, requests: 8, per: 30d, overage: 9, burst: {rate: 1/d, size: 7}}":               "plan-burst",
		"{requests: 9, burst: {rate: 1/d, size: 7}}, {name: plan, requests: 5, per: 2h, overage: 9}": "tenant-burst",
	} {
		c := newCustomer(t, limits, "")
		a := c.expect("/", 200, 200, 200, 200, 200, 200, 200, 429, 429)
		hasText(t, a.body, `"violated-policies":["`+violated+`"]`)
		want := map[bool]string{true: "0", false: "2"}[violated == "plan-burst"]
		if got := c.invoice(usage.Overage, "plan", ""); got != want {
			t.Errorf("%s: overage %s, want %s", limits, got, want)
		}
	}
}

func TestShadowModeCountsOverageUpToItsCap(t *testing.T) {
	c := newCustomer(t, "{requests: 5, overage: 2}", "limits: {mode: shadow}")
	c.expect("/five", 200)
	c.expect("/", 200, 200, 200, 200)
	c.has("tenant 5/5, tenant-overage 2/2")
	if got := c.invoice(usage.Overage, "tenant", ""); got != "2" {
		t.Errorf("overage %s, want 2", got)
	}
}

// The judge is a sum of cents.
func TestACostFillsBudgetCreditAndOverageInThisOrder(t *testing.T) {
	for seed := range uint64(5) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := newCustomer(t, "{requests: 1000}, {name: ai, budget: 2, unit: USD, per: 30d, overage: 3}", "")
		c.use(store.KindAccount, store.Account{Credits: []store.Credit{{Booking: booking("a", "ai", 1.5, "USD", time.Hour)}}})
		requests, cents := 0, 0
		for ; cents < 650; requests++ {
			cost := random.IntN(120)
			c.expect(fmt.Sprintf("/%s?n=%d.%02d", []string{"chat", "rows"}[random.IntN(2)], cost/100, cost%100), 200)
			cents += cost
			credits := usage.AmountOf(float64(min(max(0, cents-200), 150)) / 100).String()
			overage := usage.AmountOf(float64(min(max(0, cents-350), 300)) / 100).String()
			if c.invoice(usage.Credits, "ai", "USD") != credits || c.invoice(usage.Overage, "ai", "USD") != overage {
				t.Fatalf("seed %d, after %d cents: credits %s and overage %s, want %s and %s", seed, cents,
					c.invoice(usage.Credits, "ai", "USD"), c.invoice(usage.Overage, "ai", "USD"), credits, overage)
			}
		}
		c.expect("/chat?n=1", 429)
		c.expect("/rows?n=1", 429)
		c.expect("/", 200)
		c.has(fmt.Sprintf("tenant %d/1000, ai %d/20000, ai-credits 15000/15000, ai-overage 30000/30000", requests+1, (cents-450)*100))
	}
}

func TestACorrectionMovesTheUsedAmount(t *testing.T) {
	c := newCustomer(t, "{requests: 10}", "")
	correct := func(limit string, amount float64, lasts time.Duration) {
		c.use(store.KindAccount, store.Account{Corrections: []store.Correction{
			{Booking: booking("a", limit, amount, "", lasts), Per: conf.Period(time.Hour)},
		}})
	}
	expect := func(path, want string) {
		t.Helper()
		if got := limits(c.call(path)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	correct("tenant", 10, time.Hour)
	expect("/", "429 0/10")
	correct("tenant", 4, time.Hour)
	expect("/five", "200 1/10")
	correct("tenant", -3, time.Hour)
	expect("/five", "200 3/10")
	c.has("tenant 7/10")
	correct("tenant", -3, -time.Second)
	expect("/", "429 0/10")
	c.use(store.KindTenant, store.Tenant{Limits: map[string]store.Amounts{"tenant": {Requests: 20}}})
	correct("route:export", 1, time.Hour)
	expect("/export", "200 0/2")
	c.use(store.KindAccount, nil)
	c.has("tenant 11/20, route:export 1/2")
}

func TestATenantsOwnQuotaReplacesTheLimitWithItsWindow(t *testing.T) {
	c := newCustomer(t, "{requests: 10}, {name: long, requests: 20, per: 30d}, {name: ai, budget: 2, unit: USD}", "")
	c.expect("/chat?n=1", 200)
	c.use(store.KindTenant, store.Tenant{
		Limit:  &store.Limit{Requests: 99, Per: conf.Period(30 * conf.Day)},
		Limits: map[string]store.Amounts{"ai": {Budget: 2.5}},
	})
	c.has("tenant 1/10, long 1/99, ai 10000/25000")
	c.use(store.KindTenant, store.Tenant{Raise: &store.Raise{Limit: store.Limit{Requests: 77}, Until: time.Now().Add(time.Hour)}})
	c.has("tenant 1/77, long 1/20, ai 10000/20000")
}

func TestTheMonthsOfATenantBeginOnItsDay(t *testing.T) {
	c := newCustomer(t, "{requests: 10}, {name: monthly, requests: 20, per: month, time_zone: Asia/Tokyo, overage: 5}", "")
	c.use(store.KindTenant, store.Tenant{
		BillingDay: 17, Routes: store.RouteLimits{"export": {Requests: 3, Per: conf.CalendarMonth, TimeZone: "Asia/Tokyo"}},
	})
	for _, b := range c.buckets()[1:] {
		ends := b.Rule.CountsUntil(time.Now()).In(time.FixedZone("JST", 9*3600))
		if ends.Day() != 17 || ends.Hour() != 0 || b.BillingDay != 17 {
			t.Errorf("%s ends at %v, want midnight on the 17th", b.Name, ends)
		}
	}
}

func TestOnlyALongWaitTellsLibrariesNotToRetry(t *testing.T) {
	for per, want := range map[string]string{"1m": "", "1h": "false", "30d": "false"} {
		c := newCustomer(t, "{requests: 5, per: "+per+"}", "")
		c.expect("/five", 200)
		a := c.call("/five")
		if got := a.Header.Get("X-Should-Retry"); got != want {
			t.Errorf("per %s: X-Should-Retry %q with Retry-After %s, want %q", per, got, a.Header.Get("Retry-After"), want)
		}
	}
}

func TestACorrectionEndsWithoutAChangeOfPolicies(t *testing.T) {
	c := newCustomer(t, "{requests: 10}", "")
	ends := booking("a", "tenant", 4, "", time.Hour)
	c.use(store.KindAccount, store.Account{Corrections: []store.Correction{{Booking: ends, Per: conf.Period(time.Hour)}}})
	plan := c.limits.PlanOf("acme", "standard", time.Now())
	during := plan.ofTier().whole[0]
	plan.at = ends.Until
	after := plan.ofTier().whole[0]
	if during.rule.Limit() != 6 || after.rule.Limit() != 10 || after.Revision <= during.Revision {
		t.Errorf("limit %d of revision %d, then %d of revision %d; want 6, then 10 as the newer one",
			during.rule.Limit(), during.Revision, after.rule.Limit(), after.Revision)
	}
}

// The admin API refuses such credits, but a database that was edited by hand can have them.
func TestACreditOfZeroOrLessPaysForNothingAndIsListedAsEmpty(t *testing.T) {
	c := newCustomer(t, "{requests: 100}, {name: paid, requests: 5, per: month}", "")
	credits := []store.Credit{
		{Booking: booking("zero", "paid", 0, "", time.Hour)},
		{Booking: booking("negative", "paid", -1, "", time.Hour)},
		{Booking: booking("expired", "paid", -1, "", -time.Hour)},
		{Booking: booking("homeless", "gone", -1, "USD", time.Hour)},
	}
	c.use(store.KindAccount, store.Account{Credits: credits})
	c.expect("/five", 200)
	c.expect("/", 429)

	p := c.limits.PlanOf("acme", "standard", time.Now())
	buckets := p.CreditBuckets(credits, slices.Values(c.routes))
	for i, credit := range credits {
		if size := buckets[i].Size; size != 0 {
			t.Errorf("the credit %s is listed with %d, want 0", credit.ID, size)
		}
	}
}

func TestAnAllowanceOfZeroLeavesCreditsAndOverage(t *testing.T) {
	c := newCustomer(t, "{requests: 100}, {name: paid, requests: 0, per: month}", "")
	hasText(t, c.expect("/", 429).body, "has too few credits for the limit paid", `"limit":0`)
	c.use(store.KindAccount, store.Account{Credits: []store.Credit{{Booking: booking("a", "paid", 2, "", time.Hour)}}})
	hasText(t, c.expect("/", 200, 200, 429).body, "has too few credits for the limit paid")
	c.has("tenant 2/100, paid-credits 2/2")

	c = newCustomer(t, "{requests: 100}, {name: ai, budget: 0, unit: USD, per: month, overage: 2}", "")
	c.expect("/chat?n=1", 200, 200, 429)
	c.expect("/", 200)
	if got := c.invoice(usage.Overage, "ai", "USD"); got != "2" {
		t.Errorf("overage %s, want 2 from the first request on", got)
	}
}

func TestACreditFollowsTheTenantThroughItsPlans(t *testing.T) {
	c := newCustomer(t, "{requests: 5, per: month}", "")
	plans := map[string]string{
		"pro":  `[{"requests": 100}, {"name": "monthly", "requests": 6, "per": "month", "overage": 9}]`,
		"team": `[{"requests": 100}, {"name": "large", "requests": 5, "per": "day", "routes": ["five"]}]`,
	}
	objects := map[string]store.Object{}
	for name, limits := range plans {
		objects[name] = store.Object{ID: name, Body: []byte(`{"limits": ` + limits + `}`)}
	}
	c.compiler().UseTiers(new(shardmap.Map[store.Object]).With(objects), nil, func(_ store.Object, err error) { t.Fatal(err) })
	c.use(store.KindAccount, store.Account{Credits: []store.Credit{
		{Booking: booking("of an earlier version", "large", 5, "", time.Hour)},
		{Booking: booking("general", "tenant", 4, "", 2*time.Hour)},
	}})
	paidBy := func(tier, path string, want ...string) {
		t.Helper()
		c.caller.Tier = tier
		for _, part := range want {
			hasText(t, c.expect(path, 200).Header.Get("RateLimit"), part)
		}
	}
	paidBy("standard", "/five", `"tenant";r=0`)
	paidBy("standard", "/", `"tenant-credits";r=3`)
	paidBy("pro", "/", `"monthly";r=0`, `"monthly-credits";r=2`)
	paidBy("standard", "/", `"tenant-credits";r=1`)
	paidBy("pro", "/", `"monthly-credits";r=0`, `"monthly-overage";r=8`)
	paidBy("pro", "/five", `"monthly-credits";r=0`, `"monthly-overage";r=3`)
	paidBy("team", "/five", `"large";r=0`)
	c.expect("/five", 429)
}

func TestMonthsWithoutAZoneFollowThatOfInvoices(t *testing.T) {
	c := newCustomer(t, `{requests: 10, per: month, overage: 5},
    {name: own, requests: 9, per: month, time_zone: Asia/Tokyo, routes: [rest]}`, "")
	c.use(store.KindTenant, store.Tenant{BillingDay: 17})
	c.expect("/", 200)
	zones := func(list conf.MonthZones) (ends []string) {
		c.limits.node.UseMonthZones([]store.Object{{Kind: store.KindMonthZones, Body: must.JSON(list)}}, false)
		plan := c.limits.PlanOf("acme", "standard", time.Now())
		_, period := plan.Input(slices.Values(c.routes)).Period(time.Now(), time.UTC)
		ends = []string{period.UTC().Format("2 15:04")}
		for _, b := range c.buckets()[:3] {
			ends = append(ends, b.Rule.CountsUntil(time.Now()).UTC().Format("2 15:04"))
		}
		return ends
	}
	moving := zones(conf.MonthZones{}.With("Asia/Kolkata", time.Now()))
	if want := []string{"17 00:00", "17 00:00", "17 00:00", "16 15:00"}; !slices.Equal(moving, want) {
		t.Errorf("in the month of the change: %q, want %q", moving, want)
	}
	c.has("tenant 1/10, own 1/9")
	moved := zones(conf.MonthZones{{Name: "Asia/Kolkata"}})
	if want := []string{"16 18:30", "16 18:30", "16 18:30", "16 15:00"}; !slices.Equal(moved, want) {
		t.Errorf("afterwards: %q, want %q", moved, want)
	}
}
