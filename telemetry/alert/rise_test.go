package alert

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/telemetry/series"
)

// flow is the requests of one tenant to one route, which arrive at random. Anonymous callers have the tenant "".
type flow struct {
	tenant, route, operation string
	perMinute                float64
	p95                      time.Duration
	failing                  float64
}

// platform runs the default rules on simulated traffic, in simulated time.
type platform struct {
	*Evaluator
	now    time.Time
	random *rand.Rand
	store  *series.Store
	flows  []*flow
	sent   []string

	signals []Signal
	counted func(f *flow, served, failed uint64) // is told of the requests of each step; may be nil
}

func newPlatform(t *testing.T, seed uint64, flows ...*flow) *platform {
	p := &platform{now: time.Now(), random: rand.New(rand.NewPCG(seed, 1)), store: series.New(series.Options{}), flows: flows}
	p.Evaluator = New(Options{
		Replicated: newRig(t).replicated, Now: func() time.Time { return p.now }, Log: slog.New(slog.DiscardHandler),
		HourRate: func(context.Context, time.Time) (float64, bool) { return 0, false },
		Measure: func(_ context.Context, periods Periods) *Measurements {
			m := &Measurements{Reports: map[time.Duration]*series.Report{}, Signals: p.signals}
			for d, kinds := range periods {
				m.Reports[d] = p.store.Past(p.now, d, 0, kinds...)
			}
			return m
		},
	})
	p.useRules(t, nil)
	return p
}

// useRules configures the platform with a file that has these rules.
func (p *platform) useRules(t *testing.T, rules map[string]string) {
	file := conf.Alerts{Rules: rules, Repeat: conf.Duration(pastSpan), GroupWait: conf.Duration(10 * time.Second)}
	c, invalid := Compile(&conf.Document{Alerts: file}, nil)
	if len(invalid) > 0 {
		t.Fatal(invalid)
	}
	c.Services = map[string]string{"api": "app", "invoices": "billing"}
	c.Receivers = []*Receiver{newReceiver("ops", "info", conf.Duration(time.Hour), "ops", func(_ context.Context, n *Notification) error {
		for _, a := range n.Alerts {
			p.sent = append(p.sent, fmt.Sprint(a.State, " ", a.Rule, " ", labelsText(a.Labels)))
		}
		return nil
	})}
	p.SetConfig(c)
}

const simulatedStep = 20 * time.Second

// expect lets time pass, and compares the notifications of that time.
func (p *platform) expect(t *testing.T, d time.Duration, want ...string) {
	t.Helper()
	if sent := p.pass(t, d); !slices.Equal(sent, want) {
		t.Errorf("notified of %q, want %q", sent, want)
	}
}

// pass lets time pass, and returns the notifications of that time.
func (p *platform) pass(t *testing.T, d time.Duration) []string {
	t.Helper()
	p.sent = nil
	for range d / simulatedStep {
		for _, f := range p.flows {
			p.request(f)
		}
		p.now = p.now.Add(simulatedStep)
		c := p.config.Load()
		p.evaluate(t.Context(), c)
		if err := p.deliver(t.Context(), c, c.Receivers[0]); err != nil {
			t.Fatal(err)
		}
	}
	return p.sent
}

func (p *platform) request(f *flow) {
	var point series.Point
	for at := p.random.ExpFloat64(); at < f.perMinute*simulatedStep.Minutes(); at += p.random.ExpFloat64() {
		class := series.Class2xx
		if p.random.Float64() < f.failing {
			class = series.Class5xx
		}
		point.Classes[class]++
		point.Latency[series.Index(time.Duration(float64(f.p95)*math.Exp(0.6*(p.random.NormFloat64()-1.645))))]++
	}
	if p.counted != nil {
		p.counted(f, point.Classes[series.Class2xx], point.Classes[series.Class5xx])
	}
	keys := []series.Key{{Kind: series.Route, Name: f.route}}
	if f.tenant != "" {
		keys = append(keys, series.Key{Kind: series.TenantRoute, Name: series.Joined(f.tenant, f.route)})
	}
	if f.operation != "" {
		keys = append(keys, series.Key{Kind: series.Operation, Name: series.Joined("app", f.operation)})
	}
	for _, k := range keys {
		p.store.Add(p.now.Unix(), k, &point)
	}
}

func TestASmallTenantWhoseRequestsFail(t *testing.T) {
	for seed, perMinute := range []float64{7, 3} {
		small := &flow{"acme", "invoices", "", perMinute, 200 * time.Millisecond, 0}
		p := newPlatform(t, uint64(seed), small, &flow{"globex", "invoices", "", 400, 200 * time.Millisecond, .001})
		p.expect(t, 30*time.Minute)
		small.failing = 1
		p.expect(t, 6*time.Minute, "firing error_rise route=invoices, tenant=acme")
		p.expect(t, 30*time.Minute)
		small.failing = 0
		p.expect(t, 25*time.Minute, "resolved error_rise route=invoices, tenant=acme")
	}
}

func TestARouteThatBecomesSlower(t *testing.T) {
	for operation, labels := range map[string]string{"": "route=api", "GET /search": "operation=GET /search, service=app"} {
		var flows []*flow
		for _, tenant := range []string{"acme", "globex", "initech", "hooli"} {
			flows = append(flows, &flow{tenant, "api", operation, 30, 200 * time.Millisecond, 0})
		}
		slow := func(p95 time.Duration) {
			for _, f := range flows {
				f.p95 = p95
			}
		}
		p := newPlatform(t, 1, flows...)
		p.expect(t, 20*time.Minute)
		began := p.now
		slow(970 * time.Millisecond)
		p.expect(t, 5*time.Minute, "firing latency_rise "+labels)
		p.expect(t, 40*time.Minute) // by now, most of its past is slow
		for _, a := range p.List() {
			if late := a.Began.Sub(began); a.Cause == "" && a.isOpen() && (late < 0 || late > time.Minute || a.Usual < .17 || a.Usual > .23 ||
				!strings.Contains(a.Summary, " at p95, usually ")) {
				t.Errorf("%s, seen after %s", a.Summary, late)
			}
		}
		slow(200 * time.Millisecond)
		p.expect(t, 20*time.Minute, "resolved latency_rise "+labels)
	}
}

func TestWhatIsUsualOrShortIsNoRise(t *testing.T) {
	fast, quiet := &flow{"acme", "api", "", 100, 2 * time.Millisecond, 0}, &flow{"hooli", "invoices", "", 7, 2 * time.Second, .03}
	busy := &flow{"globex", "api", "", 2000, 30 * time.Millisecond, .002} // it has an error in almost every minute
	p := newPlatform(t, 1, fast, quiet, busy, &flow{"globex", "invoices", "", 300, 900 * time.Millisecond, .01})
	p.expect(t, 2*time.Hour)
	fast.failing, busy.failing = .5, 1
	p.expect(t, simulatedStep)
	fast.failing, fast.p95, busy.failing = 0, 20*time.Millisecond, .002
	p.expect(t, 20*time.Minute)
}

func TestAnOutageIsNotAlsoARise(t *testing.T) {
	busy, quiet := &flow{"globex", "api", "", 300, time.Millisecond, 0}, &flow{"acme", "api", "", 4, time.Millisecond, 0}
	p := newPlatform(t, 1, busy, quiet)
	p.expect(t, 20*time.Minute)
	busy.failing, quiet.failing = 1, 1
	p.expect(t, 6*time.Minute, "firing error_rate route=api")
	busy.failing, quiet.failing = 0, 0
	p.expect(t, 20*time.Minute, "resolved error_rate route=api")
}

func TestOnlyTheSeriesThatRulesNeedAreMeasured(t *testing.T) {
	p := newPlatform(t, 1)
	c := p.config.Load()
	p.evaluate(t.Context(), c)
	periods := p.periods(c, p.now)
	if got := periods[5*time.Minute]; !slices.Equal(got, []series.Kind{series.Total}) {
		t.Errorf("the rules on traffic need the kinds %q, want only the total", got)
	}
	if got := periods[10*time.Minute]; len(got) != 3 || slices.Contains(got, series.Tenant) {
		t.Errorf("the long period of rises needs the kinds %q, want routes, operations and tenants on routes", got)
	}
	if got := periods[pastSpan]; got != nil {
		t.Errorf("the day is measured again at once, with the kinds %q", got)
	}

	// Without its past, a tenant's usual errors would look like a rise.
	c, invalid := Compile(&conf.Document{}, map[string]string{"tenant_rise": "error_rise by tenant > 500%"})
	if len(invalid) > 0 {
		t.Fatal(invalid)
	}
	if got := p.periods(c, p.now)[pastSpan]; !slices.Contains(got, series.Tenant) {
		t.Errorf("after a new rule by tenant, the day is measured with the kinds %q", got)
	}
}
