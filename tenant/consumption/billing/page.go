package billing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/telemetry"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

const (
	// pageSize is the number of events that are sent between two writes to the database.
	pageSize = 200
	// pageTimeout limits the time for a page, so that it ends before the lock expires.
	pageTimeout = 45 * time.Second
	// giveUpAfter is how long an event is tried. Stripe takes none that is older.
	giveUpAfter = 35 * 24 * time.Hour
	// maxPostponement is the longest time between two tries of an event.
	maxPostponement = 24 * time.Hour
	// maxSubscriptions limits the lookups at Lago that an export remembers.
	maxSubscriptions = 200_000
)

// Results of a try to send an event, as metrics name them.
const (
	resultSent = iota
	resultRefused
	resultNoCustomer
	resultExpired
)

var resultNames = [...]string{"sent", "refused", "no_customer", "expired"}

// sendPage sends events, and keeps their results in unsaved.
func (e *Export) sendPage(ctx context.Context, page []store.UsageEvent, now time.Time) error {
	calls, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	events, err := e.address(calls, page, now)
	if err != nil || len(events) == 0 {
		return err
	}

	// If the process ends during the try, the receiver may have the events.
	tries := make([]store.UsageEvent, len(events))
	for i, ev := range events {
		ev.Version++
		tries[i] = ev.UsageEvent
		tries[i].Unsure = cmp.Or(ev.Unsure, now.Unix())
	}
	e.o.Journal.Append(ctx, encodeRecord(tries))
	if err := e.o.Store.RecordEvents(ctx, tries); err != nil {
		return err
	}

	d := deliver(calls, e.to, events)
	for _, ev := range events {
		e.setResult(ev, d, now)
		e.unsaved = append(e.unsaved, ev.UsageEvent)
	}
	e.o.Journal.Append(ctx, encodeRecord(e.unsaved))
	if len(d.results) > 0 && errors.Is(calls.Err(), context.DeadlineExceeded) {
		return nil // the receiver is only slow
	}
	return d.failure
}

// address returns the events of a page that can be sent, with their customers. It postpones the others.
func (e *Export) address(ctx context.Context, page []store.UsageEvent, now time.Time) ([]*event, error) {
	var events []*event
	var tenants []string
	for i := range page {
		ev, err := parseEvent(&page[i])
		if err != nil {
			return nil, err
		}
		events = append(events, ev)
		tenants = append(tenants, ev.Tenant)
	}
	slices.Sort(tenants)
	customers, err := e.o.Store.Customers(ctx, slices.Compact(tenants))
	if err != nil {
		return nil, err
	}
	var ready []*event
	var postponed []store.UsageEvent
	unknown := map[string]bool{} // tenants that the receiver does not know by their own ids
	began := e.o.Now()
	for _, ev := range events {
		if e.o.Now().Sub(began) > pageTimeout/3 { // lookups are slow; the rest comes with the next page
			break
		}
		ev.presentID = customers[ev.Tenant].At(time.Unix(ev.Stamp, 0)).BillingID
		if ev.Unsure == 0 {
			ev.Customer, err = e.customerOf(ctx, ev, customers[ev.Tenant], unknown)
			if err != nil {
				return nil, err
			}
		}
		forgotten := ev.Unsure != 0 && e.to.remembers > 0 && now.Sub(time.Unix(ev.Unsure, 0)) > e.to.remembers
		switch {
		case forgotten:
			ev.Reason = usage.WaitUnconfirmed
			ev.Due = store.Never
			postponed = append(postponed, ev.UsageEvent)
		case ev.Customer == "":
			ev.Reason = usage.WaitBillingID
			ev.Detail = ""
			e.postpone(ev, resultNoCustomer, now)
			postponed = append(postponed, ev.UsageEvent)
		default:
			ready = append(ready, ev)
		}
	}
	return ready, e.o.Store.PostponeEvents(ctx, postponed)
}

// customerOf returns the name of an event's tenant at the receiver, or "" if it has none. It adds to unknown.
func (e *Export) customerOf(
	ctx context.Context, ev *event, c store.Customers, unknown map[string]bool,
) (string, error) {
	id := c.BillingIDAt(ev.Stamp)
	if ev.Reason == usage.WaitRefused { // the id may have been wrong, and corrected since
		id = cmp.Or(ev.presentID, id)
	}
	if id != "" || unknown[ev.Tenant] {
		return id, nil
	}
	known, err := e.knowsOwnID(ctx, ev.Tenant)
	if !known {
		unknown[ev.Tenant] = true
		return "", err
	}
	return ev.Tenant, nil
}

// knowsOwnID reports whether the receiver can bill a tenant by its own id. Stripe and Lago return 200 to an event for a
// customer that they do not know, and never bill it. OpenMeter keeps it for a customer that comes later.
func (e *Export) knowsOwnID(ctx context.Context, tenant string) (bool, error) {
	if e.to.Type == "stripe" {
		return strings.HasPrefix(tenant, "cus_"), nil
	}
	found, asked := e.subscription[tenant]
	if e.to.Type != "lago" || found {
		return true, nil
	}
	err := e.to.findSubscription(ctx, tenant)
	switch {
	case errors.Is(err, errNoSubscription):
		return false, nil
	case isTemporary(err):
		return false, err
	case err != nil && !asked: // as with a key that may only send events
		e.o.Log.Warn("usage is sent with the id of a tenant that has no billing id, and is lost unless a subscription "+
			"has that id", telemetry.KeyName, e.id.Name, "type", e.to.Type, telemetry.KeyTenant, tenant,
			telemetry.KeyError, err)
	}
	if len(e.subscription) == maxSubscriptions {
		clear(e.subscription)
	}
	e.subscription[tenant] = err == nil
	return true, nil
}

// isTemporary reports whether a request has failed because the receiver is away or busy.
func isTemporary(err error) bool {
	if response, ok := errors.AsType[*responseError](err); ok {
		serverError := response.status >= http.StatusInternalServerError && response.status != http.StatusNotImplemented
		return serverError || response.status == http.StatusTooManyRequests
	}
	timeout, ok := errors.AsType[net.Error](err)
	timedOut := ok && timeout.Timeout()
	unreachable := err != nil && !mayHaveTaken(err)
	return timedOut || unreachable
}

// setResult changes an event by the result of its delivery.
func (e *Export) setResult(ev *event, d *delivery, now time.Time) {
	ev.Version++
	refusal, answered := d.results[ev]
	switch {
	case !answered:
		if d.unsure[ev] {
			ev.Unsure = cmp.Or(ev.Unsure, now.Unix())
		}
		if slices.Contains(d.broke, ev) { // the event may be the cause, so the others come first next time
			ev.Due = now.Unix() + 1
		}
		if ev.Reason == usage.WaitBillingID {
			ev.Reason = ""
		}
	case refusal == nil:
		ev.Sent = now.Unix()
		e.results[resultSent].Add(1)
	default:
		if now.Sub(e.refusedAt) > time.Minute {
			e.o.Log.Warn("a usage event was refused", telemetry.KeyName, e.id.Name, telemetry.KeyTenant, ev.Tenant,
				telemetry.KeyError, refusal)
			e.refusal = fmt.Errorf("an event of the tenant %q was rejected: %w", ev.Tenant, refusal)
			e.refusedAt = now
		}
		ev.Unsure = 0
		ev.Reason = usage.WaitRefused
		ev.Detail = refusal.Error()
		e.postpone(ev, resultRefused, now)
		if ev.presentID != "" && ev.presentID != ev.Customer { // the id has been corrected already
			ev.Due = now.Unix()
		}
	}
}

// postpone sets when an event is tried again: the older it is, the later, and at last never.
func (e *Export) postpone(ev *event, result int, now time.Time) {
	age := now.Sub(time.Unix(ev.Stamp, 0))
	if age > giveUpAfter {
		ev.Due = store.Never
		e.results[resultExpired].Add(1)
		return
	}
	ev.Due = now.Add(min(max(age/2, e.to.Every.Std()/4, time.Second), maxPostponement)).Unix()
	e.results[result].Add(1)
}
