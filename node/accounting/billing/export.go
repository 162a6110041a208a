package billing

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/wait"
	"sluice/store"
	"sluice/telemetry"
	"sluice/telemetry/usage"
)

const (
	// pollInterval is how often a node asks whether there is something to send.
	pollInterval = 5 * time.Second
	// lockTTL is how long a node holds the lock on an export. It renews the lock for each page.
	lockTTL = time.Minute
	// pageSize is the number of events that are sent between two writes to the database.
	pageSize = 200
	// pageTimeout limits the time for a page, so that it ends before the lock expires.
	pageTimeout = 45 * time.Second
	// sealDelay is how long after its end the events of an hour are made. The nodes have written it by then.
	sealDelay = 2 * time.Minute
	// maxBackoff is the longest wait after a failure of the receiver.
	maxBackoff = 5 * time.Minute

	// keepRefused is how long an event that the receiver refuses is tried again. Stripe takes none that is older.
	keepRefused = 35 * 24 * time.Hour
	// keepUnnamed is how long an event waits for its tenant's billing id: the longest time for which Stripe keeps an
	// invoice open. Tenants that pay nothing never get one.
	keepUnnamed = 3 * 24 * time.Hour
)

// Results of a try to send an event, as metrics name them.
const (
	resultSent = iota
	resultRefused
	resultNoCustomer
	resultExpired
)

var resultNames = [...]string{"sent", "refused", "no_customer", "expired"}

// export sends the events of one receiver. One goroutine runs it; metrics read only the atomic fields.
type export struct {
	*Options
	name string
	to   *receiver
	now  func() time.Time

	unsaved   map[string]int64 // results that the database has not confirmed, as store.RescheduleEvents takes them
	refusal   error            // the last one
	refusedAt time.Time

	results [len(resultNames)]atomic.Uint64
	waiting atomic.Int64 // events in the database; -1: another node sends them
}

func newExport(o *Options, name string, c conf.UsageExport) *export {
	e := &export{Options: o, name: name, to: newReceiver(c), now: time.Now, unsaved: map[string]int64{}}
	e.waiting.Store(-1)
	return e
}

// run sends events until ctx ends.
func (e *export) run(ctx context.Context) {
	check := "usage export " + e.name
	defer e.Health.Degrade(check, nil)
	defer e.release()
	poll := min(pollInterval, e.to.Every.Std())
	for backoff := time.Duration(0); ; {
		err := e.step(ctx)
		if ctx.Err() != nil {
			return
		}
		backoff = e.backoffAfter(err, backoff)
		if errors.Is(err, store.ErrDown) {
			err = errors.New("events wait for the database")
		}
		if err == nil && e.now().Sub(e.refusedAt) < time.Hour {
			err = e.refusal
		}
		e.Health.Degrade(check, err)
		if wait.Sleep(ctx, max(poll, backoff)) != nil {
			return
		}
	}
}

// backoffAfter returns how long to wait after a step, and logs the start and the end of a failure. It doubles the last
// delay, also one that Retry-After has set.
func (e *export) backoffAfter(err error, last time.Duration) time.Duration {
	switch {
	case errors.Is(err, store.ErrDown):
		return last
	case err == nil && last > 0:
		e.Log.Info("usage events are sent again", telemetry.KeyName, e.name)
		return 0
	case err == nil:
		return 0
	case last == 0:
		e.Log.Warn("usage events wait in the database", telemetry.KeyName, e.name, telemetry.KeyError, err)
	}
	pause := min(max(2*last, time.Second), maxBackoff)
	if response, ok := errors.AsType[*responseError](err); ok {
		pause = max(pause, min(response.retryAfter, time.Hour))
	}
	return pause
}

// release records the last results, and lets another process send at once.
func (e *export) release() {
	defer e.to.client.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if e.saveResults(ctx) == nil {
		_, _, _ = e.Store.LockExport(ctx, e.name, e.Owner, e.now(), e.now()) // otherwise the lock expires
	}
}

// step makes the events of a round that has ended, and sends all that are due, if this node owns the export.
func (e *export) step(ctx context.Context) error {
	for first := true; ; first = false {
		if err := e.saveResults(ctx); err != nil {
			return err
		}
		now := e.now()
		owns, sealed, err := e.Store.LockExport(ctx, e.name, e.Owner, now, now.Add(lockTTL))
		if err != nil || !owns {
			e.waiting.Store(-1)
			return err
		}
		if round, before := e.round(now); round != sealed && first {
			if err := e.seal(ctx, round, before, now); err != nil {
				return err
			}
			continue // that may have taken long
		}
		due, err := e.Store.DueEvents(ctx, e.name, now, pageSize)
		if err != nil {
			return err
		}
		if len(due) == 0 {
			return e.count(ctx, !first)
		}
		if err := e.sendPage(ctx, due, now); err != nil {
			return errors.Join(err, e.saveResults(ctx), e.count(ctx, true))
		}
	}
}

// round returns the start of the current round, and the time before which cells belong into its events.
func (e *export) round(now time.Time) (start, before int64) {
	if every := e.to.Every.Std(); every < time.Hour {
		return now.Truncate(every).Unix(), math.MaxInt64
	}
	start = usage.HourStart(now.Add(-sealDelay).Unix(), e.Zone())
	return start, start
}

func (e *export) seal(ctx context.Context, round, before int64, now time.Time) error {
	zone := e.Zone()
	if err := e.Store.FoldUsage(ctx, zone); err != nil {
		return err
	}
	return e.Store.SealEvents(ctx, e.name, round, before, func(cells []usage.Cell) []store.UsageEvent {
		return seal(cells, &e.to.UsageExport, zone, now)
	})
}

// count updates the number of waiting events, if it has changed or is unknown.
func (e *export) count(ctx context.Context, changed bool) error {
	if !changed && e.waiting.Load() >= 0 {
		return nil
	}
	n, err := e.Store.CountEvents(ctx, e.name)
	if err == nil {
		e.waiting.Store(n)
	}
	return err
}

func (e *export) saveResults(ctx context.Context) error {
	if len(e.unsaved) == 0 {
		return nil
	}
	err := e.Store.RescheduleEvents(ctx, e.unsaved)
	if err == nil {
		clear(e.unsaved)
	}
	return err
}

// sendPage sends events, and keeps their results in unsaved.
func (e *export) sendPage(ctx context.Context, page []store.UsageEvent, now time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	var events []*event
	customers := map[string]string{} // by tenant
	for _, stored := range page {
		ev := &event{id: stored.ID}
		if err := json.Unmarshal([]byte(stored.Body), ev); err != nil {
			return fmt.Errorf("read the event %s: %w", ev.id, err)
		}
		if _, known := customers[ev.Tenant]; !known {
			customer, err := e.customerOf(ctx, ev.Tenant)
			if err != nil {
				return err
			}
			customers[ev.Tenant] = customer
		}
		ev.customer = customers[ev.Tenant]
		if ev.customer == "" {
			e.postpone(ev, resultNoCustomer, keepUnnamed, now)
		} else {
			events = append(events, ev)
		}
	}
	d := deliver(ctx, e.to, events)
	for _, ev := range d.broke { // the event may be the cause, so the others come first next time
		e.unsaved[ev.id] = now.Unix() + 1
	}
	for ev, refusal := range d.results {
		if refusal == nil {
			e.unsaved[ev.id] = 0
			e.results[resultSent].Add(1)
			continue
		}
		if now.Sub(e.refusedAt) > time.Minute {
			e.Log.Warn("a usage event was refused", telemetry.KeyName, e.name, telemetry.KeyTenant, ev.Tenant,
				telemetry.KeyError, refusal)
			e.refusal = fmt.Errorf("an event of the tenant %q was refused: %w", ev.Tenant, refusal)
			e.refusedAt = now
		}
		e.postpone(ev, resultRefused, keepRefused, now)
	}
	if len(d.results) > 0 && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil // the receiver is only slow
	}
	return d.failure
}

// postpone sets when an event is tried again: the older it is, the later. After keep it is given up.
func (e *export) postpone(ev *event, result int, keep time.Duration, now time.Time) {
	age := now.Sub(time.Unix(ev.Time, 0))
	if age > keep {
		e.unsaved[ev.id] = 0
		e.results[resultExpired].Add(1)
		return
	}
	e.unsaved[ev.id] = now.Add(min(max(age/2, e.to.Every.Std()/4, time.Second), 24*time.Hour)).Unix()
	e.results[result].Add(1)
}

// customerOf returns the name of a tenant at the receiver, or "" if it has none. Stripe returns 200 to an event for a
// customer that it does not know, and drops it later, so it gets only its own ids.
func (e *export) customerOf(ctx context.Context, tenant string) (string, error) {
	var t store.Tenant
	o, err := e.Store.Get(ctx, store.KindTenant, tenant)
	if err == nil {
		err = json.Unmarshal(o.Body, &t)
	}
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return "", err
	}
	if t.BillingID == "" && e.to.Type == "stripe" && !strings.HasPrefix(tenant, "cus_") {
		return "", nil
	}
	return cmp.Or(t.BillingID, tenant), nil
}
