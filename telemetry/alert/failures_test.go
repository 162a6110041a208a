package alert

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/telemetry/series"
)

func TestAFewRejectedCustomersAreFound(t *testing.T) {
	t.Run("30 a minute, by default", func(t *testing.T) {
		rejectAll(t, conf.DefaultAlertRules[AuthFailures], 10)
	})
	t.Run("3 a minute, with the manual's lower minimum", func(t *testing.T) {
		rejectAll(t, "> 20% for 5m until < 10% for 5m over 2m min 5", 1)
	})
}

// rejectAll checks a rule with so many requests every 20 s, all with 401.
func rejectAll(t *testing.T, text string, requests int) {
	parsed, err := conf.ParseAlertRule(AuthFailures, text)
	if err != nil {
		t.Fatal(err)
	}
	rule, start := &Rule{AlertRule: parsed}, time.Unix(1_800_000_000, 0)
	for lasts, want := range map[time.Duration]bool{7 * time.Minute: true, 3 * time.Minute: false} {
		store, alerts, fired := series.New(series.Defaults), map[string]*Alert{}, false
		for age := time.Duration(0); age <= 7*time.Minute; age += 10 * time.Second {
			now := start.Add(age)
			if age <= lasts && age%(20*time.Second) == 0 {
				p := series.Point{Unauthenticated: 1}
				p.Classes[series.Class4xx] = 1
				for range requests {
					store.Add(now.Unix(), series.Key{Kind: series.Total}, &p)
				}
			}
			measured := &Measurements{Reports: map[time.Duration]*series.Report{rule.Over: store.Past(now, rule.Over, 0)}}
			next := map[string]*Alert{}
			rule.evaluate(measured, 0, alerts, next, now)
			clear(alerts)
			for id, a := range next {
				if a != nil {
					alerts[id], fired = a, fired || a.isFiring()
				}
			}
		}
		if fired != want {
			t.Errorf("rejected for %v: fired is %t, want %t", lasts, fired, want)
		}
	}
}

func TestAReceiverThatHangsDelaysNoOtherAndGetsNoOldNews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		var repaired atomic.Bool
		hanging := newReceiver("chat", "info", conf.Duration(time.Minute), "chat", func(ctx context.Context, n *Notification) error {
			if repaired.Load() {
				t.Errorf("notified of an alert that is over: %s", n.Summary)
				return nil
			}
			<-ctx.Done()
			return errors.New("no response")
		})
		r.conf.Receivers = append([]*Receiver{hanging}, r.conf.Receivers...)
		var log bytes.Buffer
		r.log = slog.New(slog.NewTextHandler(&log, nil))
		e, stop := r.start(lead(true))
		r.set("a", .95)
		time.Sleep(15 * time.Second)
		r.want("while the first receiver hangs", "firing: firing a")
		r.set("a", .1)
		time.Sleep(15 * time.Second)
		r.want("while it still hangs", "resolved: resolved a")
		repaired.Store(true)
		time.Sleep(45 * time.Second)
		if e.Trouble() == nil {
			t.Error("the node is not degraded")
		}
		time.Sleep(10 * time.Minute)
		stop()
		if want := `level=WARN msg="an alert was not delivered; it will be tried again" receiver=chat`; !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, &log)
		}
	})
}

func TestAPausedLeaderWaitsBeforeItEvaluates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		var pause atomic.Int64
		r.now = func() time.Time { return time.Now().Add(time.Duration(pause.Load())) }
		e, stop := r.start(lead(true))
		defer stop()
		time.Sleep(2500 * time.Millisecond)
		before := e.evaluated.Load()
		pause.Store(int64(2*r.conf.Interval + 3*time.Second))
		time.Sleep(5 * time.Second)
		if n := e.evaluated.Load() - before; n != 0 {
			t.Errorf("%d evaluations within 5 s after the pause", n)
		}
		time.Sleep(time.Second)
		if e.evaluated.Load() == before {
			t.Error("no evaluation 6 s after the pause")
		}
	})
}
