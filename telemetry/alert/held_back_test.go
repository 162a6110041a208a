package alert

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// After the repair, the usual errors of small tenants keep their alerts open for longer than that of the route.
func TestNothingThatWasHeldBackIsSentAfterTheRepair(t *testing.T) {
	for seed := range uint64(5) {
		p := newPlatform(t, seed)
		p.useRules(t, map[string]string{ErrorRise: "off"})
		for i := range 20 {
			p.flows = append(p.flows, &flow{fmt.Sprint("t", i), "api", "GET /x", 40, time.Millisecond, .3})
		}
		p.expect(t, 6*time.Minute, "firing error_rate route=api")
		for _, f := range p.flows {
			f.failing = .01
		}
		p.expect(t, 20*time.Minute, "resolved error_rate route=api")
	}
}

func TestAFaultThatOutlivesItsCauseIsSent(t *testing.T) {
	small, large := &flow{"small", "api", "", 60, time.Millisecond, 1}, &flow{"large", "api", "", 6000, time.Millisecond, 1}
	p := newPlatform(t, 1, small, large)
	p.expect(t, 6*time.Minute, "firing error_rate route=api")
	large.failing = .001
	p.expect(t, 6*time.Minute, "resolved error_rate route=api", "firing tenant_errors route=api, tenant=small")
}

func TestBurstsOfFailuresAfterTheCauseAreSent(t *testing.T) {
	written := map[string]string{ErrorRate: "by route > 50% for 2m until < 25% for 2m widespread", tenantErrors: "off"}
	for _, rules := range []map[string]string{nil, written} {
		all := &flow{"acme", "api", "", 120, time.Millisecond, 1}
		p := newPlatform(t, 1, all)
		p.useRules(t, rules)
		p.signals = []Signal{{UpstreamDown, map[string]string{"service": "app"}, 1}}
		p.expect(t, 200*time.Second, "firing upstream_down service=app")
		p.signals = nil
		var sent []string
		for range 2 {
			all.failing = 1
			sent = append(sent, p.pass(t, 40*time.Second)...)
			all.failing = 0
			sent = append(sent, p.pass(t, 80*time.Second)...)
		}
		if !slices.Equal(sent, []string{"resolved upstream_down service=app", "firing error_rate route=api"}) {
			t.Errorf("with the rules %v: sent %q", rules, sent)
		}
	}
}

func TestAHeldBackPageEndsWhenOnlyOneTenantStillFails(t *testing.T) {
	for _, perMinute := range []float64{60, 12} { // the second is below the minimum of tenant_errors
		others := &flow{"b", "api", "", 120, time.Millisecond, 1}
		p := newPlatform(t, 1, &flow{"a", "api", "", perMinute, time.Millisecond, 1}, others)
		p.signals = []Signal{{UpstreamDown, map[string]string{"service": "app"}, 1}}
		p.expect(t, 200*time.Second, "firing upstream_down service=app")
		p.signals, others.failing = nil, 0
		p.expect(t, 4*time.Minute, "resolved upstream_down service=app", "firing tenant_errors route=api, tenant=a")
		if slices.ContainsFunc(p.List(), func(v View) bool { return v.Rule == ErrorRate && v.isOpen() }) {
			t.Errorf("with %v requests a minute, error_rate is still open", perMinute)
		}
	}
}

// A restart of the service is a usual response to the page, and gives it a cause for a moment.
func TestAPageThatWasSentOutlastsALaterCause(t *testing.T) {
	others := &flow{"b", "api", "", 120, time.Millisecond, 1}
	p := newPlatform(t, 1, &flow{"a", "api", "", 60, time.Millisecond, 1}, others)
	p.expect(t, 4*time.Minute, "firing error_rate route=api")
	others.failing = 0
	p.expect(t, 2*time.Minute)
	p.signals = []Signal{{UpstreamDown, map[string]string{"service": "app"}, 1}}
	p.expect(t, simulatedStep)
	p.signals = nil
	p.expect(t, 10*time.Minute)
}

func TestAPeakOfTheUsualErrorsAfterTheRepairDoesNotPage(t *testing.T) {
	for seed := range uint64(20) {
		p := newPlatform(t, seed)
		for i := range 10 {
			p.flows = append(p.flows, &flow{fmt.Sprint("t", i), "api", "", 12, time.Millisecond, 1})
		}
		p.signals = []Signal{{UpstreamDown, map[string]string{"service": "app"}, 1}}
		p.expect(t, 4*time.Minute, "firing upstream_down service=app")
		p.signals = nil
		for _, f := range p.flows {
			f.failing = .02
		}
		if sent := p.pass(t, 10*time.Minute); slices.Contains(sent, "firing error_rate route=api") {
			t.Errorf("seed %d: sent %q", seed, sent)
		}
	}
}

// The route stays between its thresholds, so its own alert is never sent.
func TestAnAlertThatStaysHeldBackHoldsNoOtherBack(t *testing.T) {
	small, large := &flow{"small", "api", "", 200, time.Millisecond, 1}, &flow{"large", "api", "", 6000, time.Millisecond, 1}
	p := newPlatform(t, 1, small, large)
	p.signals = []Signal{{UpstreamDown, map[string]string{"service": "app"}, 1}}
	p.expect(t, 6*time.Minute, "firing upstream_down service=app")
	p.signals, large.failing = nil, 0
	p.expect(t, 10*time.Minute, "resolved upstream_down service=app", "firing tenant_errors route=api, tenant=small")

	large.failing = .2
	if sent := p.pass(t, 4*time.Minute); !slices.Contains(sent, "firing error_rate route=api") {
		t.Errorf("a new fault of the route has sent only %q", sent)
	}
}

func TestAnAlertIsNotSentForWhatItsWindowStillHas(t *testing.T) {
	t.Run("requests", func(t *testing.T) {
		all := &flow{"acme", "api", "", 300, time.Millisecond, 1}
		p := newPlatform(t, 1, all)
		p.useRules(t, map[string]string{ErrorRate: "by route > 5% for 2m over 5m"})
		p.signals = []Signal{{UpstreamDown, map[string]string{"service": "app"}, 1}}
		p.expect(t, 6*time.Minute, "firing upstream_down service=app")
		p.signals, all.failing = nil, 0
		p.expect(t, 20*time.Minute, "resolved upstream_down service=app")
	})
	t.Run("bans", func(t *testing.T) {
		p := newPlatform(t, 1)
		p.signals = []Signal{{Kind: Bans, Value: 50}, {Kind: Attacks, Value: 500}}
		p.expect(t, 3*time.Minute, "firing attacks ")
		p.signals = p.signals[:1]
		sent := p.pass(t, 9*time.Minute)
		p.signals = nil
		sent = append(sent, p.pass(t, 10*time.Minute)...)
		if !slices.Equal(sent, []string{"resolved attacks "}) {
			t.Errorf("after the attack: %s", strings.Join(sent, "; "))
		}
	})
}

func TestAPendingCauseHoldsAnAlertBackOnlyBriefly(t *testing.T) {
	for cause, rules := range map[string]map[string]string{
		"a slower rule of the route": {ErrorRate: "by route > 5% for 10m", "quick": "error_rate by tenant,route > 5% for 10s"},
		"an instance":                {UpstreamDown: "> 0 for 10m", "quick": "error_rate by tenant,route > 5% for 10s"},
	} {
		t.Run(cause, func(t *testing.T) {
			p := newPlatform(t, 1, &flow{"acme", "api", "", 300, time.Millisecond, 1})
			p.useRules(t, rules)
			if rules[UpstreamDown] != "" {
				p.signals = []Signal{{UpstreamDown, map[string]string{"service": "app"}, 1}}
			}
			p.expect(t, 3*simulatedStep) // it is pending, fires, and has waited for 20 s
			p.expect(t, simulatedStep, "firing quick route=api, tenant=acme")
		})
	}
}

func TestAPercentileDoesNotHoldARiseOfLatencyBack(t *testing.T) {
	all := &flow{"", "api", "", 300, 100 * time.Millisecond, 0}
	p := newPlatform(t, 1, all)
	p.expect(t, 20*time.Minute)
	all.p95 = 10 * time.Second
	p.expect(t, 220*time.Second, "firing latency_rise route=api")
}

func TestAServiceThatKeepsCrashingGetsATicket(t *testing.T) {
	for seed := range uint64(5) {
		p := newPlatform(t, seed)
		for i := range 12 {
			p.flows = append(p.flows, &flow{fmt.Sprint("t", i), "api", "", 9, time.Millisecond, .005})
		}
		run := func(d time.Duration, failing float64, signals ...Signal) []string {
			p.signals = signals
			for _, f := range p.flows {
				f.failing = failing
			}
			return p.pass(t, d)
		}
		sent := run(20*time.Minute, .005)
		for range 6 {
			sent = append(sent, run(simulatedStep, 1, Signal{UpstreamDown, map[string]string{"service": "app"}, 1})...)
			sent = append(sent, run(4*simulatedStep, .005)...)
		}
		if !slices.Equal(sent, []string{"firing error_rise route=api"}) {
			t.Errorf("seed %d: sent %q", seed, sent)
		}
	}
}
