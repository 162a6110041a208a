package billing

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

const (
	// pollInterval is how often a node asks whether there is something to send.
	pollInterval = 5 * time.Second
	// lockTTL is how long a node holds the lock on an export. It renews the lock for each page.
	lockTTL = time.Minute
	// sealDelay is how long after its end the events of an hour are made. The nodes have written it by then.
	sealDelay = 2 * time.Minute
)

// retry is the delay after a failure of the receiver.
var retry = callout.Retry{Min: 2 * time.Second, Max: 5 * time.Minute, MaxRetryAfter: time.Hour}

// Export sends the events of one receiver. One goroutine runs it; metrics read only the atomic fields.
type Export struct {
	o      *Options
	id     store.ExportID
	to     *receiver
	wakeup wait.Signal // ends a pause

	unsaved      []store.UsageEvent // results that the database has not confirmed
	tenantsSeen  int64              // the revision up to which changes of tenants were looked at
	subscription map[string]bool    // tenants that were looked up at Lago: whether it has their own id
	refusal      error              // the last one
	refusedAt    time.Time
	failing      bool // the receiver, at the last step

	results [len(resultNames)]atomic.Uint64
	waiting atomic.Int64 // events in the database; -1: another node sends them
}

// NewExport returns the export with this name among all of a configuration.
func NewExport(o *Options, name string, all map[string]conf.UsageExport) *Export {
	e := &Export{
		o: o, to: newReceiver(all[name], o.Transport), wakeup: wait.NewSignal(), subscription: map[string]bool{},
	}
	e.id = store.ExportID{Name: name, Target: targetOf(e.to), All: slices.Collect(maps.Keys(all))}
	e.waiting.Store(-1)
	return e
}

// targetOf returns a hash of an export's content and destination. The token tells the accounts of a vendor apart.
func targetOf(r *receiver) string {
	parts := []string{r.Type, r.URL, r.Token.Reveal(), r.Event, r.Value, r.Unit, r.Limit}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}

// run sends events until ctx ends.
func (e *Export) run(ctx context.Context) {
	defer e.o.Health.Degrade(e.check(), nil)
	defer e.Release()
	first := true
	next := func(ctx context.Context, failed bool) bool {
		if !first && !failed {
			select {
			case <-ctx.Done():
			case <-e.wakeup:
			case <-time.After(min(pollInterval, e.to.Every.Std())):
			}
		}
		first = false
		return ctx.Err() == nil
	}
	callout.Loop{Retry: retry, Next: next, Deliver: e.stepAndReport, Wake: e.wakeup}.Run(ctx)
}

// check is the name of the export in the health of the node.
func (e *Export) check() string { return "usage export " + e.id.Name }

// stepAndReport makes a step, and tells operators how it went. Only a failure of the receiver is an error.
func (e *Export) stepAndReport(ctx context.Context) error {
	err := e.Step(ctx)
	if errors.Is(err, store.ErrRestored) { // the next step repairs it
		err = nil
	}
	switch {
	case ctx.Err() != nil:
		return nil
	case errors.Is(err, store.ErrDown):
		e.o.Health.Degrade(e.check(), errors.New("events wait for the database"))
		if retry.Asked(err) > 0 {
			return err
		}
		return nil
	case err == nil && e.failing:
		e.o.Log.Info("usage events are sent again", telemetry.KeyName, e.id.Name)
	case err != nil && !e.failing:
		e.o.Log.Warn("usage events wait in the database", telemetry.KeyName, e.id.Name, telemetry.KeyError, err)
	}
	e.failing = err != nil
	problem := err
	if err == nil && e.o.Now().Sub(e.refusedAt) < time.Hour {
		problem = e.refusal
	}
	e.o.Health.Degrade(e.check(), problem)
	return err
}

// Release records the last results, and lets another process send at once.
func (e *Export) Release() {
	defer e.to.client.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if e.saveResults(ctx) == nil {
		_, _ = e.o.Store.OpenExport(ctx, e.id, e.o.Owner, e.o.Now(), 0) // otherwise the lock expires
	}
}

// Step makes the events of a round that has ended, and sends all that are due, if this node owns the export.
func (e *Export) Step(ctx context.Context) error {
	flush := sync.OnceFunc(func() { e.o.Journal.Flush(ctx) }) // other nodes may know of more sent events
	for first := true; ; first = false {
		if err := e.saveResults(ctx); err != nil {
			return err
		}
		now := e.o.Now()
		state, err := e.o.Store.OpenExport(ctx, e.id, e.o.Owner, now, lockTTL)
		if err != nil || state.Owner != e.o.Owner {
			e.waiting.Store(-1)
			return err
		}
		if first {
			round, before := e.round(now)
			ready, err := e.prepare(ctx, &state, round, now)
			if err != nil {
				return err
			}
			if ready {
				flush()
				if err := e.seal(ctx, &state, round, before); err != nil {
					return err
				}
				continue // that may have taken long
			}
		}
		due, err := e.dueEvents(ctx, &state, now, flush)
		if err != nil {
			return err
		}
		if len(due) == 0 {
			return errors.Join(e.recordFailure(ctx, &state, nil), e.count(ctx, &state, !first))
		}
		failure := e.sendPage(ctx, due, now)
		if failure != nil {
			return errors.Join(failure, e.saveResults(ctx), e.recordFailure(ctx, &state, failure),
				e.count(ctx, &state, true))
		}
	}
}

// prepare makes events due that need not wait any longer. It reports whether there is usage to seal: a round has ended,
// or usage of an earlier hour has come late.
func (e *Export) prepare(ctx context.Context, state *store.Export, round int64, now time.Time) (bool, error) {
	seen, err := e.o.Store.RetryEventsOfChangedTenants(ctx, state.Key, e.tenantsSeen, now, now.Add(2*maxPostponement))
	if err != nil {
		return false, err
	}
	e.tenantsSeen = seen
	if round != state.Sealed {
		return true, nil
	}
	return e.o.Store.HasUsageBefore(ctx, state.Key, usage.HourStart(round, e.o.Zone()))
}

// round returns the start of the current round, and the time before which cells belong into its events.
func (e *Export) round(now time.Time) (start, before int64) {
	if every := e.to.Every.Std(); every < time.Hour {
		return now.Truncate(every).Unix(), math.MaxInt64
	}
	start = usage.HourStart(now.Add(-sealDelay).Unix(), e.o.Zone())
	return start, start
}

// seal makes events of the usage that started before a time.
func (e *Export) seal(ctx context.Context, state *store.Export, round, before int64) error {
	if err := e.o.Journal.Recover(ctx); err != nil {
		return err
	}
	zone := e.o.Zone()
	if err := e.o.Store.FoldUsage(ctx, zone); err != nil {
		return err
	}
	s := sealer{key: state.Key, config: &e.to.UsageExport, zone: zone, now: e.o.Now()}
	return e.o.Store.SealEvents(ctx, state, round, before, s.seal)
}

// dueEvents returns the next page. If a restore has brought back events that were sent, they are not in it.
func (e *Export) dueEvents(
	ctx context.Context, state *store.Export, now time.Time, flush func(),
) ([]store.UsageEvent, error) {
	first, err := e.o.Store.DueEvents(ctx, state, now, 1)
	if len(first) == 0 {
		return nil, err
	}
	flush()
	if err := e.o.Journal.Recover(ctx); err != nil {
		return nil, err
	}
	return e.o.Store.DueEvents(ctx, state, now, pageSize)
}

// recordFailure tells the other nodes why the receiver takes no events, or with nil that it does.
func (e *Export) recordFailure(ctx context.Context, state *store.Export, failure error) error {
	text := ""
	if failure != nil {
		text = failure.Error()
	}
	ofDatabase := errors.Is(failure, store.ErrDown)
	if text == state.Failure || ofDatabase {
		return nil
	}
	return e.o.Store.SetExportFailure(ctx, state.Key, text)
}

// count updates the number of waiting events, if it has changed or is unknown.
func (e *Export) count(ctx context.Context, state *store.Export, changed bool) error {
	if !changed && e.waiting.Load() >= 0 {
		return nil
	}
	counts, err := e.o.Store.CountEvents(ctx)
	if err != nil {
		return err
	}
	var waiting int64
	for _, c := range counts {
		if c.Export == state.Key {
			waiting += c.Tried
		}
	}
	e.waiting.Store(waiting)
	return nil
}

func (e *Export) saveResults(ctx context.Context) error {
	if len(e.unsaved) == 0 {
		return nil
	}
	err := e.o.Store.RecordEvents(ctx, e.unsaved)
	if err == nil {
		e.unsaved = nil
	}
	return err
}
