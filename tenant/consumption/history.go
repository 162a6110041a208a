package consumption

import (
	"context"
	"time"

	"sluice/tenant/store"
)

// historyFlushTimeout is how long a history waits for the last seconds of other nodes, which it can do without.
const historyFlushTimeout = 200 * time.Millisecond

// ReadHistory is [store.Store.ReadUsageHistory] on this node's database. It takes its turn with the reports.
func (m *Meter) ReadHistory(
	ctx context.Context, since time.Time, weigh store.Weigh, read func(*store.UsageHistory),
) error {
	if _, err := m.probe(ctx); err != nil {
		return err
	}
	if err := m.reporting.Acquire(ctx, 1); err != nil {
		return err
	}
	defer m.reporting.Release(1)
	briefly, cancel := context.WithTimeout(ctx, historyFlushTimeout)
	defer cancel()
	m.flushes.AskOthers(briefly, &flushRequest{})
	_ = m.flush(ctx) // the counts stay in the spool, and the node's status reports the failure
	return m.store.ReadUsageHistory(ctx, since, m.zone(), weigh, read)
}

// HasAllNodes reports whether all nodes write their usage to this node's database.
func (m *Meter) HasAllNodes() bool { return !m.o.Member.Configured() || m.o.Config().Store != nil }
