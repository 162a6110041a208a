package alert

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/telemetry/series"
)

// plainErrorRate is the default rule without the option widespread.
const plainErrorRate = "by route > 5% for 2m until < 2.5% for 2m severity page"

// calls are the requests of a tenant to the route api in each minute. Anonymous callers have the tenant "".
type calls struct {
	tenant                   string
	served, rejected, failed uint64
}

// sentFor returns the notifications of error_rate and tenant_errors after five minutes of constant traffic.
func sentFor(t *testing.T, p *platform, traffic []calls) string {
	p.o.Measure = func(_ context.Context, periods Periods) *Measurements {
		route := new(series.Point)
		report := &series.Report{Covered: time.Minute, Series: map[series.Key]*series.Point{{Kind: series.Route, Name: "api"}: route}}
		for _, c := range traffic {
			own := new(series.Point)
			own.Classes[series.Class2xx], own.Classes[series.Class4xx], own.Classes[series.Class5xx] = c.served, c.rejected, c.failed
			route.Merge(own)
			if c.tenant != "" && slices.Contains(periods[time.Minute], series.TenantRoute) {
				report.Series[series.Key{Kind: series.TenantRoute, Name: series.Joined(c.tenant, "api")}] = own
			}
		}
		return &Measurements{Reports: map[time.Duration]*series.Report{time.Minute: report}}
	}
	return strings.Join(p.pass(t, 5*time.Minute), "; ")
}

func TestWhichFailuresOfARoutePage(t *testing.T) {
	const page, ticket = "firing error_rate route=api", "firing tenant_errors route=api, tenant=a"
	bug := []calls{{"a", 0, 0, 30}, {"b", 100, 0, 1}}
	smallBug := []calls{{"a", 0, 0, 6}, {"b", 30, 0, 0}}
	few := []calls{{"a", 8, 0, 2}, {"b", 8, 0, 2}}
	for name, c := range map[string]struct {
		traffic []calls
		rules   map[string]string
		want    string
	}{
		"four failures":                {traffic: few},
		"five failures":                {traffic: []calls{{"a", 8, 0, 2}, {"b", 8, 0, 2}, {"c", 8, 0, 1}}, want: page},
		"one tenant's bug":             {traffic: bug, want: ticket},
		"the bug of a small tenant":    {traffic: smallBug, want: ticket},
		"a tenant has only half":       {traffic: []calls{{"a", 0, 0, 4}, {"b", 50, 0, 2}, {"c", 50, 0, 2}}, want: page},
		"the others fail for 5%":       {traffic: []calls{{"a", 0, 0, 30}, {"b", 19, 0, 1}}, want: ticket},
		"the others fail for more":     {traffic: []calls{{"a", 0, 0, 30}, {"b", 18, 0, 1}}, want: page},
		"an account floods a fault":    {traffic: []calls{{"a", 0, 0, 9000}, {"b", 40, 0, 10}}, want: page},
		"the only tenant":              {traffic: []calls{{"a", 50, 0, 30}}, want: page},
		"beside a probe":               {traffic: []calls{{"a", 0, 0, 30}, {"probe", 4, 0, 0}}, want: page},
		"beside five successes":        {traffic: []calls{{"a", 0, 0, 30}, {"b", 2, 0, 0}, {"c", 3, 0, 0}}, want: ticket},
		"beside a scanner":             {traffic: []calls{{"a", 0, 0, 30}, {"", 0, 300, 0}}, want: page},
		"beside anonymous successes":   {traffic: []calls{{"a", 0, 0, 30}, {"", 300, 0, 0}}, want: page},
		"beside a tenant with 429":     {traffic: []calls{{"a", 0, 0, 30}, {"b", 0, 300, 0}}, want: page},
		"a stranger dilutes the rest":  {traffic: []calls{{"a", 0, 0, 60}, {"b", 20, 0, 5}, {"", 500, 0, 0}}, want: page},
		"anonymous callers fail, too":  {traffic: []calls{{"a", 0, 0, 30}, {"b", 100, 0, 0}, {"", 0, 0, 10}}, want: page},
		"only anonymous callers":       {traffic: []calls{{"", 50, 0, 5}}, want: page},
		"a written rule, one tenant":   {bug, map[string]string{ErrorRate: plainErrorRate}, page},
		"a written rule, few failures": {few, map[string]string{ErrorRate: plainErrorRate}, page},
		"only the threshold is new":    {bug, map[string]string{ErrorRate: "by route > 10% for 2m until < 2.5% for 2m"}, page},
		"only the time is new":         {bug, map[string]string{ErrorRate: "by route > 5% for 3m until < 2.5% for 2m"}, ticket + "; " + page},
		"a written rule with the word": {bug, map[string]string{ErrorRate: "by route > 10% for 2m widespread"}, ticket},
		"a rule of another name":       {bug, map[string]string{"mine": "error_rate by route > 5% for 2m severity page"}, "firing mine route=api"},
		"no ticket is possible":        {bug, map[string]string{tenantErrors: "off"}, page},
		"a written ticket applies":     {bug, map[string]string{tenantErrors: "error_rate by tenant,route > 50% for 2m"}, ticket},
		"a written ticket is late":     {bug, map[string]string{tenantErrors: "error_rate by tenant,route > 5% for 30m"}, page},
		"a written ticket does not":    {smallBug, map[string]string{tenantErrors: "error_rate by tenant,route > 50% for 2m"}, page},
	} {
		p := newPlatform(t, 1)
		p.useRules(t, c.rules)
		if got := sentFor(t, p, c.traffic); got != c.want {
			t.Errorf("%s: sent %q, want %q", name, got, c.want)
		}
	}

	p := newPlatform(t, 1)
	p.o.AdmitsVisitors = func(route string) bool { return route == "api" }
	if got := sentFor(t, p, bug); got != page {
		t.Errorf("where a stranger may count as a tenant: sent %q, want %q", got, page)
	}

	for _, c := range []struct {
		labels map[string]string
		want   string
	}{
		{nil, page},
		{map[string]string{"route": "api"}, page},
		{map[string]string{"route": "other"}, ticket},
		{map[string]string{"tenant": "a"}, ""},
	} {
		p := newPlatform(t, 1)
		if err := p.Silence(&Silence{ID: "1", Rule: tenantErrors, Labels: c.labels, Until: p.now.Add(time.Hour)}); err != nil {
			t.Fatal(err)
		}
		if got := sentFor(t, p, bug); got != c.want {
			t.Errorf("with a silence for the tickets of %v: sent %q, want %q", c.labels, got, c.want)
		}
	}
}

func TestAFaultThatHitsOneTenantAfterTheOtherPages(t *testing.T) {
	for _, steps := range []int{2, 3, 4} { // from one batch to the next; with 4, it lasts for two steps
		batch := &flow{"", "api", "", 0, time.Millisecond, 1}
		p := newPlatform(t, 1, batch, &flow{"reader", "api", "", 120, time.Millisecond, 0})
		var sent []string
		for step := range 8 {
			batch.tenant, batch.perMinute = fmt.Sprint("t", step/steps), 0
			if step%steps < steps/2 {
				batch.perMinute = 120
			}
			sent = append(sent, p.pass(t, simulatedStep)...)
		}
		if !slices.Equal(sent, []string{"firing error_rate route=api"}) {
			t.Errorf("with a batch every %d steps: sent %q", steps, sent)
		}
	}
}

func TestABriefFailureOfOthersBesideOneTenantsBugDoesNotPage(t *testing.T) {
	for at := range 10 {
		other := &flow{"other", "api", "", 60, time.Millisecond, 0}
		p := newPlatform(t, 1, &flow{"a", "api", "", 60, time.Millisecond, 1}, other)
		var sent []string
		for step := range 18 {
			other.failing = 0
			if step == at {
				other.failing = .4
			}
			sent = append(sent, p.pass(t, simulatedStep)...)
		}
		if !slices.Equal(sent, []string{"firing tenant_errors route=api, tenant=a"}) {
			t.Errorf("with others' failures in step %d: sent %q", at, sent)
		}
	}
}

func TestTheTicketOfASmallTenantLastsAsLongAsAPageWould(t *testing.T) {
	p := newPlatform(t, 1)
	for _, phase := range []struct {
		failed uint64
		want   string
	}{{6, "firing tenant_errors route=api, tenant=a"}, {2, ""}, {0, "resolved tenant_errors route=api, tenant=a"}} {
		if got := sentFor(t, p, []calls{{"a", 6 - phase.failed, 0, phase.failed}, {"b", 30, 0, 0}}); got != phase.want {
			t.Errorf("with %d failures a minute: sent %q, want %q", phase.failed, got, phase.want)
		}
	}
}

func TestAPageDoesNotEndBecauseAnotherTenantIsServed(t *testing.T) {
	broken, other := &flow{"a", "api", "", 60, time.Millisecond, 1}, &flow{"b", "api", "", 0, time.Millisecond, 0}
	p := newPlatform(t, 1, broken, other)
	p.expect(t, 15*time.Minute, "firing error_rate route=api")
	other.perMinute = 60
	p.expect(t, 15*time.Minute)
}

// Other tenants have errors at the same endpoint, so its alert would explain theirs, and name nobody.
func TestTheTicketNamesTheTenantBesideThatOfAnEndpoint(t *testing.T) {
	p := newPlatform(t, 1,
		&flow{"large", "api", "GET /x", 600, time.Millisecond, 1}, &flow{"healthy", "api", "GET /y", 3000, time.Millisecond, 0})
	for _, tenant := range []string{"a", "b", "c"} {
		p.flows = append(p.flows, &flow{tenant, "api", "GET /x", 40, time.Millisecond, .5})
	}
	p.expect(t, 6*time.Minute,
		"firing operation_errors operation=GET /x, service=app", "firing tenant_errors route=api, tenant=large")
}

// ledger judges the traffic of one route by the reference, from its own counts of the last three steps.
type ledger struct {
	steps [3]map[string][2]uint64 // served and failed, by tenant

	// For how many evaluations each condition has held.
	plain, five, widespread int

	excuses []string       // while five has held, each change of the tenant without which the rule did not hold
	failing map[string]int // for how many evaluations each tenant has had most failures, and more than 5 % of its own
}

func (l *ledger) beginStep() { l.steps = [3]map[string][2]uint64{{}, l.steps[0], l.steps[1]} }

func (l *ledger) count(f *flow, served, failed uint64) {
	l.steps[0][f.tenant] = [2]uint64{served, failed}
}

func (l *ledger) evaluate() {
	served, failed := map[string]uint64{}, map[string]uint64{}
	var all, bad uint64
	for _, step := range l.steps {
		for tenant, n := range step {
			served[tenant] += n[0]
			failed[tenant] += n[1]
			all += n[0] + n[1]
			bad += n[1]
		}
	}
	culprit, failing := "", map[string]int{}
	for tenant, own := range failed {
		others := all - bad - served[""] - served[tenant]
		if tenant != "" && 2*own > bad && others >= 5 && 20*(bad-own) <= bad-own+others {
			culprit = tenant
		}
		if 2*own > bad && 20*own > own+served[tenant] {
			failing[tenant] = l.failing[tenant] + 1
		}
	}
	extend := func(streak *int, holds bool) {
		*streak++
		if !holds {
			*streak = 0
		}
	}
	isHigh := all >= 20 && 20*bad > all
	l.failing = failing
	extend(&l.plain, isHigh)
	extend(&l.widespread, isHigh && bad >= 5 && culprit == "")
	extend(&l.five, isHigh && bad >= 5)
	if l.five == 0 {
		l.excuses = nil
	} else if culprit != "" {
		l.excuses = slices.Compact(append(l.excuses, culprit))
	}
}

// generatedSite returns up to 30 tenants of very different sizes, whose requests fail for 1 %.
func generatedSite(t *testing.T, seed uint64) *platform {
	p := newPlatform(t, seed)
	largest := []float64{15, 40, 300}[p.random.IntN(3)]
	for i := range []int{1, 3, 10, 30}[p.random.IntN(4)] {
		p.flows = append(p.flows, &flow{fmt.Sprint("t", i), "api", "GET /x", largest / float64(i+1), time.Millisecond, .01})
	}
	if p.random.IntN(3) == 0 {
		p.flows = append(p.flows, &flow{"", "api", "GET /x", 30, time.Millisecond, .01})
	}
	return p
}

func TestGeneratedFaultsPageAsTheReferenceSays(t *testing.T) {
	const twoMinutes = int(2*time.Minute/simulatedStep) + 1 // evaluations
	for seed := range long.Seeds(t, long.Plan{Count: 60}) {
		for _, rules := range []map[string]string{nil, {ErrorRate: plainErrorRate}} {
			p, l := generatedSite(t, seed), new(ledger)
			p.useRules(t, rules)
			p.counted = l.count
			hit, failing := p.flows, []float64{.01, .08, .2, 1}[p.random.IntN(4)]
			turn := 0 // for how many steps the fault hits one tenant before the next
			switch p.random.IntN(3) {
			case 0:
				hit = hit[p.random.IntN(min(3, len(hit))):][:1]
			case 1:
				hit, turn = hit[:min(4, len(hit))], 2+p.random.IntN(8)
			}
			var sent []string
			for step := range 36 {
				for i, f := range hit {
					f.failing = .01
					if step >= 9 && (turn == 0 || step/turn%len(hit) == i) {
						f.failing = failing
					}
				}
				l.beginStep()
				sent = append(sent, p.pass(t, simulatedStep)...)
				l.evaluate()
				isOneBug := len(l.excuses) == 1 && l.failing[l.excuses[0]] >= l.five
				must := l.widespread >= twoMinutes
				may := must || l.five >= twoMinutes && !isOneBug
				if rules != nil {
					must, may = l.plain >= twoMinutes, l.plain >= twoMinutes
				}
				fires := slices.ContainsFunc(p.List(), func(v View) bool { return v.Rule == ErrorRate && v.isFiring() })
				if fires && !may || must && !fires {
					t.Fatalf("seed %d, rules %v, step %d: the page fires: %t, with %+v", seed, rules, step, fires, l)
				}
				if fires {
					break
				}
				// A ticket may begin one step later than the page would, and waits one step for others of its group.
				if l.five >= twoMinutes+2 && !slices.ContainsFunc(l.excuses, func(tenant string) bool {
					ticket := " tenant_errors route=api, tenant=" + tenant
					return slices.Contains(sent, "firing"+ticket) || slices.Contains(sent, "recovering"+ticket)
				}) {
					t.Fatalf("seed %d, step %d: %v keep the page back, and no ticket names them: %q", seed, step, l.excuses, sent)
				}
			}
		}
	}
}
