package consumption

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/telemetry/usage"
	"sluice/tenant/consumption/billing"
	"sluice/tenant/store"
)

const (
	// sendTimeout is how long SendNow waits for the events to be sent. The lock of a killed node lasts a minute.
	sendTimeout = 90 * time.Second
	// sendPoll is how often it looks whether they are.
	sendPoll = 200 * time.Millisecond
)

// Waiting returns the usage that exports have not sent, and why: all, or that of one tenant.
func (m *Meter) Waiting(ctx context.Context, tenant string) ([]usage.Waiting, error) {
	if _, err := m.probe(ctx); err != nil {
		return nil, err
	}
	m.flushAll(ctx, &flushRequest{})
	if err := m.reporting.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer m.reporting.Release(1)
	return billing.Waiting(ctx, m.billing, m.o.Config().Usage.Exports, tenant)
}

// SendNow has the exports send all usage that the nodes have counted, and retry waiting events. It returns the events
// that are left of that. Its errors include usage.ErrNoExport.
func (m *Meter) SendNow(ctx context.Context, r usage.SendRequest) (*usage.SendResult, error) {
	if len(m.o.Config().Usage.Exports) == 0 {
		return nil, usage.ErrNoExport
	}
	if _, err := m.probe(ctx); err != nil {
		return nil, err
	}
	_, silent := m.flushAll(ctx, &flushRequest{})
	keys, err := m.makeAllDue(ctx, r)
	if err != nil {
		return nil, err
	}
	due := m.now()
	m.exports.Wake()
	m.flushes.AskOthers(ctx, &flushRequest{Send: true})
	if err := m.awaitSent(ctx, keys, due); err != nil {
		return nil, err
	}
	left, err := billing.Waiting(ctx, m.billing, m.o.Config().Usage.Exports, r.Tenant)
	left = slices.DeleteFunc(left, func(w usage.Waiting) bool {
		return w.Reason == usage.WaitRound || w.Reason == usage.WaitRemoved
	})
	return &usage.SendResult{Waiting: left, Missing: append([]string{}, silent...)}, err
}

// makeAllDue makes events of all usage in the database, and makes those due that wait. It returns the keys of the
// exports.
func (m *Meter) makeAllDue(ctx context.Context, r usage.SendRequest) ([]string, error) {
	keys, err := m.sealAll(ctx)
	for _, key := range keys {
		err = errors.Join(err, m.store.RetryEvents(ctx, key, r.Tenant, r.Unconfirmed, m.now()))
	}
	return keys, err
}

func (m *Meter) sealAll(ctx context.Context) (keys []string, err error) {
	config := m.o.Config().Usage.Exports
	for _, name := range slices.Sorted(maps.Keys(config)) {
		key, err := billing.NewExport(m.billing, name, config).SealAll(ctx)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// awaitSent waits until each export has tried the events that were due at a time, or its receiver has failed.
func (m *Meter) awaitSent(ctx context.Context, keys []string, due time.Time) error {
	limited, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	for range wait.Poll(limited, sendPoll) {
		exports, err := m.store.Exports(ctx)
		if err != nil {
			return err
		}
		busy := false
		for _, e := range exports {
			if !slices.Contains(keys, e.Key) || e.Failure != "" {
				continue
			}
			events, err := m.store.DueEvents(ctx, &e, due, 1)
			if err != nil {
				return err
			}
			busy = busy || len(events) > 0
		}
		if !busy {
			break
		}
	}
	return ctx.Err()
}

// sealInherited makes events of the usage that a node's own database has at its start, before the node adds any. If the
// data directory is a copy, each node with such a copy then makes the same events, and receivers take them once.
func (m *Meter) sealInherited(ctx context.Context) {
	if m.o.Config().Store != nil || len(m.o.Config().Usage.Exports) == 0 {
		return
	}
	err := m.writeOrphans(ctx)
	if err == nil {
		_, err = m.sealAll(ctx)
	}
	if err != nil && !errors.Is(err, store.ErrDown) && ctx.Err() == nil {
		m.o.Log.Warn("usage of earlier processes waits for the next round of its exports", telemetry.KeyError, err)
	}
}

// Problems returns why events wait for an operator, as of the last minute. It does not block.
func (m *Meter) Problems() []billing.Problem {
	return *cmp.Or(m.problems.Load(), new([]billing.Problem))
}

// findProblems updates the result of Problems. That stays while the database is away, which has an alert of its own.
func (m *Meter) findProblems(ctx context.Context) {
	if problems, err := billing.Problems(ctx, m.billing); err == nil {
		m.problems.Store(&problems)
	}
}
