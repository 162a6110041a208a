package alert

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/telemetry"
)

// Notification is one message to a receiver: the alerts of one rule. Its summaries have no markup. Labels and
// commands have their exact values, so formats for people show them through [Alert.labelText] and [View.commandText].
type Notification struct {
	Version   int       `json:"version"` // of this format: 1
	Status    string    `json:"status"`  // firing while any alert is, else resolved
	Rule      string    `json:"rule"`
	Severity  string    `json:"severity"`
	Condition string    `json:"condition"`
	Summary   string    `json:"summary"`
	Node      string    `json:"node"` // the node that sends this
	Time      time.Time `json:"time"`
	Alerts    []View    `json:"alerts"` // all that fire, and those that ended since the last notification

	id    string    // the same for each try to deliver the same changes
	until time.Time // when the firing alerts expire without a repetition
}

// change is the start, the repetition or the end of an alert, of which a receiver must be notified.
type change struct {
	alert    *Alert
	since    time.Time // when it happened
	replaces *Alert    // the same alert as it fired before, if the receiver has missed that end
	repeated bool      // the receiver was notified before, so this does not wait for other alerts
}

// deliver sends a receiver all notifications that are due.
func (e *Evaluator) deliver(ctx context.Context, c *Config, r *Receiver) error {
	now := e.o.Now().UTC().Truncate(time.Millisecond)
	var errs []error
	for _, n := range e.dueNotifications(c, r, now) {
		bounded, cancel := context.WithTimeout(ctx, r.timeout)
		err := r.send(bounded, &n)
		cancel()
		if part, ok := errors.AsType[*partialError](err); ok {
			e.o.Log.Warn("an alert did not reach all recipients", "receiver", r.Name, "error", part)
			err = nil
		}
		if ctx.Err() == nil {
			e.saveDelivered(r.Name, &n, err)
		}
		if err != nil {
			e.count(r.Name, "failed")
			errs = append(errs, err)
			if retry.Asked(err) > 0 {
				break
			}
			continue
		}
		e.count(r.Name, "sent")
		for i := range n.Alerts {
			a := &n.Alerts[i].Alert
			key := r.key + "/" + a.ID
			if a.isFiring() {
				err = e.set(notifiedKind, key, notified{a, now}, now.Add(max(keepNotified, 2*r.repeat(c))))
			} else {
				err = e.o.Replicated.Delete(notifiedKind, key)
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("store the notification: %w", err))
			}
		}
	}
	err := errors.Join(errs...)
	if err != nil && ctx.Err() == nil {
		e.o.Log.Warn("an alert was not delivered; it will be tried again", "receiver", r.Name, "error", err)
		e.failed.Fail(fmt.Errorf("alerts do not reach the receiver %s: %w", r.Name, err))
	}
	return err
}

// Trouble returns why a notification has failed lately, or nil.
func (e *Evaluator) Trouble() error { return e.failed.Trouble() }

// dueNotifications returns the notifications that the receiver must get now, one for each rule.
func (e *Evaluator) dueNotifications(c *Config, r *Receiver, now time.Time) (list []Notification) {
	alerts := decode[Alert](e.o.Replicated.All(alertKind))
	silences := e.Silences()
	notifiedBefore := map[string]*notified{}
	for key, t := range decode[notified](e.o.Replicated.All(notifiedKind)) {
		if id, ok := strings.CutPrefix(key, r.key+"/"); ok && t.Alert != nil {
			notifiedBefore[id] = t
		}
	}
	changes := map[string][]change{}
	firing := map[string][]*Alert{}
	for id, a := range alerts {
		t := notifiedBefore[id]
		if t == nil && rank(a.Severity) < r.minSeverity {
			continue
		}
		switch {
		case a.isFiring() && silenced(silences, a) && (t == nil || !r.expiresSilently):
		case a.isFiring():
			firing[a.Rule] = append(firing[a.Rule], a)
			switch { // the severity of its rule may have changed since the notification
			case t == nil:
				changes[a.Rule] = append(changes[a.Rule], change{alert: a, since: a.Fired})
			case !t.Alert.Fired.Equal(a.Fired):
				missed := t.Alert.end(a.Fired)
				changes[a.Rule] = append(changes[a.Rule], change{alert: a, since: a.Fired, replaces: missed})
			case now.Sub(t.At) >= r.repeat(c):
				changes[a.Rule] = append(changes[a.Rule], change{alert: a, since: t.At, repeated: true})
			}
		case t != nil && a.State == Resolved && r.single: // the incident that it knows may be an earlier one
			changes[a.Rule] = append(changes[a.Rule], change{alert: t.Alert.end(a.Ended), since: a.Ended})
		case t != nil && a.State == Resolved:
			changes[a.Rule] = append(changes[a.Rule], change{alert: a, since: a.Ended})
		}
	}
	for id, t := range notifiedBefore {
		if alerts[id] == nil { // it expired while no node evaluated
			// The last notification's time makes the message id the same at each try, and different for each
			// end.
			changes[t.Alert.Rule] = append(changes[t.Alert.Rule], change{alert: t.Alert.end(now), since: t.At})
		}
	}
	for rule, all := range changes {
		if r.single {
			for _, ch := range all {
				if ch.replaces != nil {
					list = append(list, e.notification(c, r, []change{{alert: ch.replaces}}, nil, silences, now))
				}
				var firing []*Alert
				if ch.alert.isFiring() {
					firing = []*Alert{ch.alert}
				}
				list = append(list, e.notification(c, r, []change{ch}, firing, silences, now))
			}
			continue
		}
		oldest := slices.MinFunc(all, func(a, b change) int { return a.since.Compare(b.since) })
		again := slices.ContainsFunc(all, func(ch change) bool { return ch.repeated })
		if !again && now.Sub(oldest.since) < c.GroupWait {
			continue // other alerts of the rule may follow
		}
		list = append(list, e.notification(c, r, all, firing[rule], silences, now))
	}
	slices.SortStableFunc(list, func(a, b Notification) int { return strings.Compare(a.Rule, b.Rule) })
	return list
}

// notification describes the alerts of one rule that fire, and those among the changes that have ended.
func (e *Evaluator) notification(
	c *Config, r *Receiver, all []change, firing []*Alert, silences []Silence, now time.Time,
) Notification {
	n := Notification{
		Version: 1, Status: "resolved", Rule: all[0].alert.Rule, Node: e.o.Node, Time: now,
		id: r.messageID(all), until: now.Add(3*r.repeat(c) + c.Interval),
	}
	found := e.allEvidence()
	add := func(alerts []*Alert) {
		byLabels := func(a, b *Alert) int { return strings.Compare(labelsText(a.Labels), labelsText(b.Labels)) }
		for _, a := range slices.SortedFunc(slices.Values(alerts), byLabels) {
			v := e.view(c, a, silences, found)
			if a.State == Resolved {
				v.Summary = v.news()
			}
			v.Summary = c.summaryText(&v)
			n.Alerts = append(n.Alerts, v)
		}
	}
	var ended []*Alert
	for _, ch := range all {
		if !ch.alert.isFiring() {
			ended = append(ended, ch.alert)
		}
	}
	if len(firing) > 0 {
		n.Status = "firing"
	}
	add(firing)
	add(ended)
	n.Severity = n.Alerts[0].Severity
	n.Condition = n.Alerts[0].Condition
	n.Summary = n.summary()
	return n
}

// summary describes the notification in one line.
func (n *Notification) summary() string {
	text := n.Alerts[0].Summary
	if n.Status == "resolved" {
		text = "over: " + text
	}
	if more := len(n.Alerts) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	return text
}

// Delivery is the result of a test notification.
type Delivery struct {
	Receiver string `json:"receiver"`
	Error    string `json:"error,omitempty"`
}

// testKind is the kind of the alert in a test notification.
const testKind = "test"

// Test sends a test notification to every receiver.
func (e *Evaluator) Test(ctx context.Context) []Delivery {
	c, now := e.config.Load(), e.o.Now().UTC().Truncate(time.Millisecond)
	list := []Delivery{}
	for _, r := range c.Receivers {
		a := Alert{
			ID: identify("test", nil), Rule: "test", Kind: testKind, Severity: "info",
			State: Resolved, Since: now, Fired: now, Ended: now, Seen: now,
		}
		n := Notification{
			Version: 1, Status: "resolved", Rule: "test", Severity: "info", Condition: "requested by an operator",
			Summary: "a test of sluice's alerts: nothing is wrong", Node: e.o.Node, Time: now,
			id: r.messageID([]change{{alert: &a, since: now}}), until: now,
		}
		n.Alerts = []View{{Alert: a, Condition: n.Condition, Summary: n.Summary}}
		bounded, cancel := context.WithTimeout(ctx, r.timeout)
		err := r.send(bounded, &n)
		cancel()
		d := Delivery{Receiver: r.Name}
		if err != nil {
			d.Error = telemetry.WithAdvice(err.Error())
		}
		list = append(list, d)
	}
	return list
}
