package alert

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/telemetry/series"
)

// sharedEntries adapts a replicated store to the interface Replicated.
type sharedEntries struct{ *replicated.Store }

func (s sharedEntries) All(kind string) map[string][]byte {
	all := map[string][]byte{}
	for _, f := range s.List(kind) {
		all[f.Key] = f.Value
	}
	return all
}

// rig is a cluster of evaluators that share one replicated store; the leader evaluates.
type rig struct {
	t          *testing.T
	replicated sharedEntries
	conf       *Config
	log        *slog.Logger
	now        func() time.Time // nil: time.Now

	mu    sync.Mutex
	value map[string]float64 // disk use by node
	sent  []string           // notifications that the receiver got
	fails error              // error that the receiver returns
	rate  float64            // of every hour
}

func newRig(t *testing.T) *rig {
	store, err := replicated.Open(replicated.Options{Node: 1, Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	rule, err := conf.ParseAlertRule("disk", "> 90% for 5s until < 80% severity page")
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{t: t, replicated: sharedEntries{store}, value: map[string]float64{}, log: slog.New(slog.DiscardHandler)}
	r.conf = &Config{
		Interval: time.Second, GroupWait: 3 * time.Second, Repeat: time.Hour,
		Rules: []Rule{{AlertRule: rule}},
		Receivers: []*Receiver{newReceiver("ops", "info", conf.Duration(10*time.Second), "ops", func(_ context.Context, n *Notification) error {
			r.mu.Lock()
			defer r.mu.Unlock()
			if r.fails != nil {
				return r.fails
			}
			var of []string
			for i := range n.Alerts {
				of = append(of, string(n.Alerts[i].State)+" "+n.Alerts[i].Labels["node"])
			}
			r.sent = append(r.sent, n.Status+": "+strings.Join(of, ", "))
			return nil
		})},
	}
	return r
}

func (r *rig) set(node string, v float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.value[node] = v
}

// start runs an evaluator, which is the leader while leads is true. The returned function stops it.
func (r *rig) start(leads *atomic.Bool) (*Evaluator, func()) {
	e := New(Options{
		Replicated: r.replicated, IsLeader: leads.Load, Node: "gw-1", Log: r.log, Now: r.now,
		Measure: func(context.Context, Periods) *Measurements {
			r.mu.Lock()
			defer r.mu.Unlock()
			l := &Measurements{Reports: map[time.Duration]*series.Report{}}
			for node, v := range r.value {
				l.Signals = append(l.Signals, Signal{Disk, map[string]string{"node": node, "path": "/"}, v})
			}
			return l
		},
		HourRate: func(context.Context, time.Time) (float64, bool) { return r.rate, r.rate > 0 },
	})
	e.SetConfig(r.conf)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- e.Run(ctx) }()
	return e, func() {
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			r.t.Errorf("Run: %v", err)
		}
	}
}

// want compares the notifications since the last call.
func (r *rig) want(when string, want ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.sent, want) {
		r.t.Errorf("%s: notified of %q, want %q", when, r.sent, want)
	}
	r.sent = nil
}

func lead(yes bool) *atomic.Bool {
	b := new(atomic.Bool)
	b.Store(yes)
	return b
}

func TestReceiversAreNotifiedOfStartAndEndOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		e, stop := r.start(lead(true))
		defer stop()
		r.set("a", .5)
		time.Sleep(time.Minute)
		r.want("nothing is wrong")
		r.set("a", .95)
		time.Sleep(2 * time.Second)
		r.set("b", .97) // within GroupWait of the first
		time.Sleep(30 * time.Second)
		r.want("both are full", "firing: firing a, firing b")
		if list := e.List(); len(list) != 2 || list[0].State != Firing || list[0].Condition != r.conf.Rules[0].Text || list[0].Value != .95 {
			t.Errorf("List: %+v", list)
		}
		r.set("a", .5)
		time.Sleep(30 * time.Second)
		r.want("one has room again", "firing: firing b, resolved a")
		time.Sleep(70 * time.Minute)
		r.want("an hour later", "firing: firing b")
		r.set("b", .85)
		time.Sleep(30 * time.Second)
		r.want("between the bounds")
		r.set("b", .5)
		time.Sleep(30 * time.Second)
		r.want("all have room", "resolved: resolved b")
		if list := e.List(); len(list) != 2 || list[1].State != Resolved {
			t.Errorf("List after the end: %+v", list)
		}
	})
}

func TestAnAlertThatEndedIsShownForADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.conf.Interval = time.Minute
		e, stop := r.start(lead(true))
		defer stop()
		r.set("a", .95)
		time.Sleep(10 * time.Minute)
		r.set("a", .1)
		time.Sleep(10 * time.Minute)
		r.want("by then", "firing: firing a", "resolved: resolved a")
		time.Sleep(20 * time.Hour)
		if list := e.List(); len(list) != 1 || list[0].State != Resolved {
			t.Errorf("List after 20 h: %+v", list)
		}
		time.Sleep(5 * time.Hour)
		r.want("since then")
		if list := e.List(); len(list) != 0 {
			t.Errorf("List after 25 h: %+v", list)
		}
	})
}

func TestAnAlertThatEndsBeforeNotificationIsNotNotified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.conf.GroupWait = 10 * time.Second
		_, stop := r.start(lead(true))
		defer stop()
		r.set("a", .95)
		time.Sleep(7 * time.Second)
		r.set("a", .1)
		time.Sleep(time.Minute)
		r.want("a short one")
	})
}

// TestANewLeaderGoesOn checks invariant 2: a new leader repeats no notification and omits none.
func TestANewLeaderGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		first, second := lead(true), lead(false)
		_, stop := r.start(first)
		defer stop()
		_, stop = r.start(second)
		defer stop()
		r.set("a", .95)
		time.Sleep(4 * time.Second) // pending
		first.Store(false)
		second.Store(true)
		time.Sleep(2500 * time.Millisecond)
		first.Store(true) // fires about now; the leader of that moment notifies
		second.Store(false)
		time.Sleep(20 * time.Second)
		r.want("with two leaders in turn", "firing: firing a")
		first.Store(false)
		second.Store(true)
		time.Sleep(30 * time.Second)
		r.want("the other leads")
		r.set("a", .1)
		time.Sleep(30 * time.Second)
		r.want("over", "resolved: resolved a")
	})
}

func TestSilences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		e, stop := r.start(lead(true))
		defer stop()
		r.set("a", .95)
		time.Sleep(30 * time.Second)
		r.want("before", "firing: firing a")
		now := time.Now()
		s := &Silence{ID: "s1", Rule: "disk", Labels: map[string]string{"node": "b"}, Reason: "known", By: "jo", Since: now, Until: now.Add(10 * time.Minute)}
		if err := e.Silence(s); err != nil {
			t.Fatal(err)
		}
		r.set("b", .95)
		time.Sleep(time.Minute)
		r.want("one that is silenced fires")
		if list := e.List(); len(list) != 2 || list[0].Silenced || !list[1].Silenced {
			t.Errorf("List: %+v", list)
		}
		s.Labels = nil // all of the rule
		if err := e.Silence(s); err != nil {
			t.Fatal(err)
		}
		r.set("a", .1)
		time.Sleep(time.Minute)
		r.want("one that the receiver knows of is over", "resolved: resolved a")
		time.Sleep(10 * time.Minute)
		r.want("the silence is over", "firing: firing b")
		if ok, err := e.EndSilence("s1"); ok || err != nil {
			t.Errorf("EndSilence of one that is over: %v, %v", ok, err)
		}
	})
}

// An Alertmanager would report an alert as resolved when it gets no more notifications of it.
func TestAnAlertmanagerIsNotifiedOfAlertsSilencedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.conf.Receivers[0].expiresSilently, r.conf.GroupWait = true, 5*time.Minute
		r.set("gw-1", .95)
		e, stop := r.start(lead(true))
		defer stop()
		silence := func(node string) {
			s := &Silence{ID: node, Labels: map[string]string{"node": node}, Until: time.Now().Add(time.Hour)}
			if err := e.Silence(s); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(5*time.Minute + 10*time.Second)
		r.want("when it fires", "firing: firing gw-1")
		silence("gw-1")
		silence("gw-2")
		r.set("gw-2", .95) // nobody was notified of this one
		time.Sleep(3 * time.Minute)
		r.want("in three minutes of silence", "firing: firing gw-1", "firing: firing gw-1", "firing: firing gw-1")
	})
}

// TestTheEndIsNotifiedAfterDays checks invariant 2 when nothing is sent for days.
func TestTheEndIsNotifiedAfterDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.conf.Interval = time.Minute
		e, stop := r.start(lead(true))
		defer stop()
		r.set("a", .95)
		time.Sleep(10 * time.Minute)
		r.want("before", "firing: firing a")
		now := time.Now()
		if err := e.Silence(&Silence{ID: "s1", Since: now, Until: now.Add(72 * time.Hour)}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(48 * time.Hour)
		r.set("a", .1)
		time.Sleep(10 * time.Minute)
		r.want("over, in a silence", "resolved: resolved a")
	})
}

func TestAReceiverThatFailsIsNotifiedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		e, stop := r.start(lead(true))
		defer stop()
		r.fails = errors.New("no")
		r.set("a", .95)
		time.Sleep(10 * time.Minute)
		r.want("while it fails")
		if got := e.Receivers(); len(got) != 1 || len(got[0].Deliveries) != 1 || got[0].Deliveries[0].Rule != "disk" || got[0].Deliveries[0].Error != "no" {
			t.Errorf("receivers while it fails: %+v", got)
		}
		r.mu.Lock()
		r.fails = nil
		r.mu.Unlock()
		time.Sleep(retry.Max + 2*time.Second)
		r.want("once it answers", "firing: firing a")
		if got := e.Receivers()[0].Deliveries; len(got) != 1 || got[0].Error != "" {
			t.Errorf("deliveries once it answers: %+v", got)
		}
		failed, sent := 0.0, 0.0
		e.Collect(func(name string, v float64, labels ...string) {
			switch {
			case name == "sluice_alert_notifications_total" && labels[1] == "failed":
				failed = v
			case name == "sluice_alert_notifications_total":
				sent = v
			}
		})
		if failed < 10 || failed > 20 || sent != 1 {
			t.Errorf("%v tries failed in ten minutes and %v were sent, want 10 to 20 and 1", failed, sent)
		}
	})
}

func TestReceiversAreNotNotifiedBelowTheirSeverity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.conf.Rules[0].Severity = "info"
		r.conf.Receivers[0].minSeverity = rank("ticket")
		_, stop := r.start(lead(true))
		defer stop()
		r.set("a", .95)
		time.Sleep(30 * time.Second)
		r.want("an info")
	})
}

func TestARuleHasBoundedAlertsAndTheWorstAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		e, stop := r.start(lead(true))
		defer stop()
		for i := range 3 * maxPerRule {
			r.set(fmt.Sprintf("n%03d", i), .91+float64(i)/10_000)
		}
		time.Sleep(30 * time.Second)
		list := e.List()
		if len(list) != maxPerRule {
			t.Fatalf("%d alerts, want %d", len(list), maxPerRule)
		}
		for _, a := range list {
			if a.Value < .91+float64(2*maxPerRule)/10_000-1e-9 {
				t.Errorf("%v is kept, though there were worse", a.Value)
			}
		}
	})
}

func TestTrafficIsComparedWithTheLearntBaseline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.rate = 10
		r.conf.Interval = 5 * time.Minute
		e, stop := r.start(lead(true))
		time.Sleep(26 * time.Hour)
		stop()
		known := decode[baseline](r.replicated.All(baselineKind))
		if len(known) != 24 {
			t.Fatalf("%d hours are known after a day, want 24", len(known))
		}
		for hour, u := range known {
			if u.Rate != 10 {
				t.Errorf("hour %s: %+v", hour, u)
			}
		}
		if got := e.updateBaseline(t.Context(), time.Now()); got != 10 {
			t.Errorf("usual now: %v/s, want 10", got)
		}
	})
}
