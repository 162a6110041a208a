package acme

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/wait"
	"sluice/telemetry"
)

const (
	maxConcurrentOrders = 16
	extraOrders         = 4 // for own names, while the other orders wait for the database
	maxConcurrentPolls  = 32
	maxScanInterval     = time.Minute // the longest time between two scans of all names

	// pollSpacing spreads the first polls of a new leader for names that have their certificates.
	pollSpacing = 500 * time.Millisecond
)

// leader starts the jobs for all names while this node holds the lock.
type leader struct {
	*Manager
	began         time.Time
	jobs          sync.WaitGroup
	orders, polls atomic.Int32 // that are running
	caUnreachable atomic.Bool  // the last order has not reached the CA
	notBefore     time.Time    // of the next order, after the entries have refused a write
	probe         probe
}

// lead works until ctx ends, or until another node or process should.
func (m *Manager) lead(ctx context.Context) {
	if m.o.Clustered {
		m.o.Log.Info("this node orders the certificates of the cluster")
	}
	l := &leader{Manager: m, began: time.Now()}
	ctx, cancel := context.WithCancel(ctx)
	defer l.disconnect()
	defer l.jobs.Wait()
	defer cancel()
	m.wakeFollower.Send()
	for spread := false; m.tenants() != nil && !m.o.Entries.Frozen(); {
		if m.o.Clustered && l.caUnreachable.Load() && l.orders.Load() == 0 {
			return // another node may reach the CA
		}
		m.mu.Lock()
		now := time.Now()
		// Nothing is ordered that the leader before has obtained, or that could not be stored.
		withTenants := m.db != nil && m.db.Up() && !m.syncedAt.Before(l.began)
		if withTenants && !spread {
			l.spreadPollsLocked(now)
			spread = true
		}
		l.openAccountsLocked(ctx, now)
		l.startPollsLocked(ctx, l.requestedLocked(), withTenants, true)
		nextOrder := l.startOrdersLocked(ctx, now, withTenants)
		due, nextPoll := l.dueForPollLocked(now)
		l.startPollsLocked(ctx, due, withTenants, false)
		m.mu.Unlock()
		select {
		case <-time.After(time.Until(earliest(nextOrder, nextPoll))):
		case <-m.wakeLeader:
		case <-ctx.Done():
		}
		if wait.Sleep(ctx, minScanInterval) != nil {
			return
		}
	}
}

func (l *leader) disconnect() {
	l.mu.Lock()
	setups := l.setups
	l.mu.Unlock()
	for _, s := range setups {
		s.ca.close()
	}
}

// spreadPollsLocked keeps a new leader from polling DNS and the CA for thousands of finished domains at once.
func (l *leader) spreadPollsLocked(now time.Time) {
	for _, n := range l.domains {
		if v := n.view(); v.managed() && v.valid(now) && v.dnsCheckedAt.IsZero() {
			delay := rand.N(time.Duration(len(l.domains)) * pollSpacing)
			n.renewalInfoAt = now.Add(delay)
			n.dnsCheckedAt = now.Add(min(delay-v.dnsCheckInterval(now), 0))
		}
	}
}

// startLocked runs a job for a name. running counts such jobs.
func (l *leader) startLocked(n *name, running *atomic.Int32, job func()) {
	n.busy = true
	running.Add(1)
	l.jobs.Go(func() {
		job()
		l.mu.Lock()
		n.busy = false
		l.mu.Unlock()
		running.Add(-1)
		l.wakeLeader.Send()
	})
}

// startOrdersLocked starts the orders that are due and allowed, and returns when the next one is.
func (l *leader) startOrdersLocked(ctx context.Context, now time.Time, withTenants bool) time.Time {
	if now.Before(l.notBefore) {
		return l.notBefore
	}
	queue, next := l.queueLocked(now)
	for _, w := range queue {
		most := int32(maxConcurrentOrders)
		if w.own() {
			most += extraOrders
		}
		mayStart := w.own() || withTenants
		if l.orders.Load() >= most || w.busy || !mayStart {
			continue // the end of a job wakes the leader
		}
		if at := l.rateLimits.allowedAt(&w.name, now); at.After(now) {
			next = earliest(next, at)
			continue
		}
		c := w.cost(now)
		if err := errors.Join(l.rateLimits.hold(c.orders), l.rateLimits.hold(c.certificates)); err != nil {
			l.rateLimits.release(c.orders, false)
			l.rateLimits.release(c.certificates, false)
			if !errors.Is(err, replicated.ErrFrozen) {
				l.o.Log.Warn("orders of certificates wait, because they cannot be counted", telemetry.KeyError, err)
			}
			l.notBefore = now.Add(maxScanInterval)
			break
		}
		l.startLocked(w.of, &l.orders, func() { l.order(ctx, w.of, &w.name, c) })
	}
	return next
}

// requestedLocked returns the names that an operator wants to be polled now.
func (l *leader) requestedLocked() (names []*name) {
	for _, e := range l.o.Entries.List(checkKind) {
		if n := l.findLocked(string(e.Value)); n != nil {
			names = append(names, n)
		}
	}
	return names
}

// dueForPollLocked returns the names whose poll is due, the longest unchecked first, and when the next other one is.
func (l *leader) dueForPollLocked(now time.Time) (due []*name, next time.Time) {
	next = now.Add(maxScanInterval)
	for n := range l.namesLocked {
		v := n.view()
		at := earliest(v.nextDNSCheckAt(now), v.nextRenewalInfoAt(now))
		if !at.After(now) {
			due = append(due, n)
			continue
		}
		if !at.Before(next) {
			continue
		}
		// Finished names wait for the next scan, because a scan for each would keep a core busy.
		finished := v.valid(now.Add(time.Hour)) && v.dnsCheckInterval(now) > maxScanInterval
		if !finished {
			next = at
		}
	}
	slices.SortFunc(due, func(a, b *name) int { return a.dnsCheckedAt.Compare(b.dnsCheckedAt) })
	return due, next
}

// startPollsLocked starts polls for names, up to maxConcurrentPolls. forced is true if an operator has requested them.
func (l *leader) startPollsLocked(ctx context.Context, due []*name, withTenants, forced bool) {
	for _, n := range due {
		if l.polls.Load() >= maxConcurrentPolls {
			break
		}
		if v := n.view(); !v.busy && (v.own() || withTenants) {
			l.startLocked(n, &l.polls, func() { l.poll(ctx, n, &v, forced) })
		}
	}
}
