package plan

import (
	"slices"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/tenant/store"
)

// The expected values of this file are those of docs/guides/plans.md, docs/internals/billing.md and
// docs/internals/policies.md.

func withAccount(in Input, settings store.Tenant, account store.Account) Input {
	in.Tenant = new(must.Get(NewTenant(&settings, 0, store.Object{Body: must.JSON(account)}, store.Object{}, now)))
	return in
}

func booked(limit string, amount float64, unit string, until time.Time) store.Booking {
	return store.Booking{
		ID: "order-4711", Limit: limit, Amount: amount, Unit: unit, At: now.Add(-time.Hour), Until: until,
	}
}

func midnightOf(month time.Month, day int) time.Time {
	return time.Date(2027, month, day, 0, 0, 0, 0, time.UTC)
}

func TestACreditContinuesOneLimitBeforeItsOverage(t *testing.T) {
	in := tiersOf(t, manualPrices)
	for _, c := range []struct {
		tier     string
		credit   store.Booking
		of       string   // "": it stays in the balance
		routes   []string // for which it pays
		reserves []string
	}{
		{"pro", booked("ai", 10, "USD", soon), "ai", []string{"chat"}, []string{"ai-credits", "ai-overage"}},
		{"prepaid", booked("ai", 0.5, "USD", soon), "ai", []string{"chat"}, []string{"ai-credits"}},
		{"pro", booked("tenant", 10, "", soon), "monthly", nil, []string{"monthly-credits", "monthly-overage"}},
		{"standard", booked("monthly", 10, "", soon), "tenant", nil, []string{"tenant-credits"}},
		{"standard", booked("exports", 10, "", soon), "tenant", []string{"export"}, []string{"tenant-credits"}},
		{"pro", booked("route:export", 10, "", soon), "route:export", nil, []string{"route:export-credits"}},
		{"pro", booked("ai", 10, "USD", now), "ai", []string{"chat"}, []string{"ai-overage"}},
		{"pro", booked("ai", 0, "USD", soon), "ai", []string{"chat"}, []string{"ai-overage"}},
		{"pro", booked("ai", -1, "USD", soon), "ai", []string{"chat"}, []string{"ai-overage"}},
		{"standard", booked("ai", 10, "USD", soon), "", []string{"chat"}, nil},
		{"pro", booked("route:export", 10, "USD", soon), "", nil, nil},
		{"pro", booked("route:reports", 10, "", soon), "", nil, nil},
	} {
		credits := []store.Credit{{Booking: c.credit}}
		input := withAccount(in(c.tier), store.Tenant{}, store.Account{Credits: credits})
		listed := input.Credits(credits)[0]
		if listed.Of != c.of || !slices.Equal(listed.Routes, c.routes) || listed.Unit.Name != c.credit.Unit {
			t.Errorf("%+v: it continues %q on %q in %q", c, listed.Of, listed.Routes, listed.Unit.Name)
		}
		var reserves []string
		for _, l := range Resolve(input) {
			for _, r := range l.Reserves {
				if l.Name == c.of || r.Credit != nil {
					reserves = append(reserves, r.Name)
				}
				asListed := r.Count == listed.Count && Size(r.Present) == c.credit.Amount
				if r.Credit != nil && (!asListed || l.HoldsAt(soon)) {
					t.Errorf("%+v: the credit is %+v of a limit that holds until %v", c, r, l.Until)
				}
			}
		}
		if !slices.Equal(reserves, c.reserves) {
			t.Errorf("%+v: the reserves are %q", c, reserves)
		}
	}
}

func TestACreditDoesNotRenewAndKeepsItsCountInEveryTier(t *testing.T) {
	in := tiersOf(t, manualPrices)
	credits := []store.Credit{{Booking: booked("ai", 10, "USD", soon), Saved: store.SavedUse{Before: 2.5}}}
	first := in("pro").Credits(credits)[0]
	for _, tier := range []string{"pro", "prepaid", "standard"} {
		l := in(tier).Credits(credits)[0]
		steps := l.InSteps()
		renews := steps.Per.Std() < 365*24*time.Hour
		if l.Count != first.Count || steps.Requests != 100_000 || l.Corrected != 25_000 || renews {
			t.Errorf("in %s: %+v, want 100,000 steps with 25,000 spent, for a year, in %q", tier, l, first.Count)
		}
	}
}

func TestOverageHasItsOwnCountInTheWindowOfItsLimit(t *testing.T) {
	l := limitNamed(tiersOf(t, manualPrices)("standard").For(&store.Tenant{
		BillingDay: 17, Limit: &store.Limit{Requests: 9, Per: conf.CalendarMonth},
		Limits: map[string]store.Amounts{"tenant": {Overage: new(5.0)}},
	}), "tenant")
	r := l.Reserves[0]
	size := sizeInWords(r.Present)
	if size != "5 per month" || r.BillingDay != 17 || r.Of != "tenant" || r.Count != "tenant\x00overage" {
		t.Errorf("got %+v, want 5 per month from the 17th", r)
	}
}

func TestACorrectionLastsUntilItsLimitRenews(t *testing.T) {
	in := tiersOf(t, manualPrices)("pro")
	april, tomorrow := midnightOf(time.April, 1), midnightOf(time.March, 11)
	for _, c := range []struct {
		limit      string
		booking    store.Booking
		per        conf.Period
		billingDay int
		want       int64 // of two such corrections
	}{
		{"tenant", booked("tenant", -420, "", soon), perHour, 0, -840},
		{"tenant", booked("tenant", -420, "", now), perHour, 0, 0},
		{"tenant", booked("tenant", 5, "", april), conf.CalendarMonth, 0, 0},
		{"tenant", booked("route:export", 5, "", soon), perHour, 0, 0},
		{"route:export", booked("route:export", 5, "", soon), perHour, 0, 10},
		{"exports", booked("exports", 1, "", tomorrow), conf.CalendarDay, 0, 2},
		{"ai", booked("ai", 4.5, "USD", april), conf.CalendarMonth, 0, 90_000},
		{"ai", booked("ai", 4.5, "EUR", april), conf.CalendarMonth, 0, 0},
		{"ai", booked("ai", 4.5, "USD", april), conf.CalendarMonth, 17, 0},
		{"ai", booked("ai", 4.5, "USD", midnightOf(time.March, 17)), conf.CalendarMonth, 17, 90_000},
	} {
		twice := slices.Repeat([]store.Correction{{Booking: c.booking, Per: c.per}}, 2)
		corrected := withAccount(in, store.Tenant{BillingDay: c.billingDay}, store.Account{Corrections: twice})
		l := limitNamed(corrected, c.limit)
		if l.Corrected != c.want || (c.want != 0 && !l.Until.Equal(c.booking.Until)) {
			t.Errorf("%+v: %d steps until %v", c, l.Corrected, l.Until)
		}
	}
}

func TestTheBillingPeriod(t *testing.T) {
	in := tiersOf(t, manualPrices)
	invoices := time.FixedZone("", 9*3600)
	for _, c := range []struct {
		tier       string
		day        int
		zone, want string
	}{
		{"pro", 0, "", "03-01 00:00 to 04-01 00:00"},
		{"pro", 17, "", "02-17 00:00 to 03-17 00:00"},
		{"pro", 31, "", "02-28 00:00 to 03-31 00:00"},
		{"pro", 0, "America/New_York", "03-01 05:00 to 04-01 04:00"},
		{"berlin", 0, "America/New_York", "02-28 23:00 to 03-31 22:00"},
		{"berlin", 10, "", "03-09 23:00 to 04-09 22:00"},
		{"standard", 0, "", "02-28 15:00 to 03-31 15:00"},
		{"standard", 17, "", "02-16 15:00 to 03-16 15:00"},
	} {
		input := in(c.tier)
		if c.day != 0 {
			input = input.For(&store.Tenant{BillingDay: c.day})
		}
		if c.zone != "" {
			input.Zones = conf.MonthZones{{Name: c.zone}}
		}
		begins, ends := input.Period(now, invoices)
		if got := begins.UTC().Format("01-02 15:04 to ") + ends.UTC().Format("01-02 15:04"); got != c.want {
			t.Errorf("%+v: %s in UTC", c, got)
		}
	}
}

func TestTheBillingDayAppliesToTheTenantsMonthlyLimits(t *testing.T) {
	in := tiersOf(t, manualPrices)("pro").For(&store.Tenant{
		BillingDay: 17, Routes: store.RouteLimits{"rest": {Requests: 5, Per: conf.CalendarMonth}},
	})
	key := NewKey(&store.Key{Limit: &store.Limit{Requests: 5, Per: conf.CalendarMonth}}, 0)
	for _, l := range Resolve(in, &key) {
		monthly := slices.Contains([]string{"monthly", "ai", "route:rest", "key"}, l.Name)
		if (l.BillingDay == 17) != monthly {
			t.Errorf("%s has the billing day %d", l.Name, l.BillingDay)
		}
	}
}

func TestTheMonthOfADeletionKeepsItsEnd(t *testing.T) {
	in := tiersOf(t, manualPrices)("pro")
	for _, c := range []struct {
		deleted              time.Time
		former, billing, day int
		plain                bool
	}{
		{now, 17, 0, 17, false},
		{now, 31, 0, 31, false},
		{now, 17, 5, 5, false},
		{midnightOf(time.February, 16), 17, 0, 0, false},
		{midnightOf(time.January, 20), 17, 0, 0, true},
		{now, 0, 0, 0, true},
	} {
		record := store.DeletedTenant{Deletions: []store.Deletion{{At: c.deleted, BillingDay: c.former}}}
		settings := store.Tenant{BillingDay: c.billing}
		in.Tenant = new(must.Get(NewTenant(&settings, 0, store.Object{}, store.Object{Body: must.JSON(record)}, now)))
		if day := limitNamed(in, "monthly").BillingDay; day != c.day || in.Tenant.IsPlain() != c.plain {
			t.Errorf("%+v: the day is %d, plain: %v", c, day, in.Tenant.IsPlain())
		}
	}
}

func TestATenantIsReadFromItsSettingsAndAccount(t *testing.T) {
	in := tiersOf(t, manualPrices)("pro")
	for _, c := range []struct {
		settings     store.Tenant
		account      store.Object
		valid, plain bool
		revision     uint64
	}{
		{store.Tenant{Name: "Acme", Tier: "pro"}, store.Object{}, true, true, 50},
		{store.Tenant{BillingDay: 1}, store.Object{}, true, false, 50},
		{store.Tenant{BillingDay: 31}, store.Object{}, true, false, 50},
		{store.Tenant{Limit: &store.Limit{Requests: 5}}, store.Object{UpdatedMS: 40}, true, false, 50},
		{store.Tenant{}, store.Object{Body: []byte(`{}`), UpdatedMS: 60}, true, false, 60},
		{settings: store.Tenant{BillingDay: 32}},
		{settings: store.Tenant{BillingDay: -1}},
		{account: store.Object{Body: []byte(`{"credits": 1}`)}},
	} {
		tenant, err := NewTenant(&c.settings, 50, c.account, store.Object{}, now)
		if (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
		in.Tenant = &tenant
		if l := limitNamed(in, "route:export"); c.valid && (tenant.IsPlain() != c.plain || l.Revision != c.revision) {
			t.Errorf("%+v: plain: %v, revision %d", c, tenant.IsPlain(), l.Revision)
		}
	}
}
