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
	ordersAtOnce = 16
	extraOrders  = 4 // for own names, while the other orders wait for the database
	looksAtOnce  = 32
	idleRound    = time.Minute // how often all names are looked at, at least

	// lookSpacing spreads the first looks of a new leader at names that have their certificates.
	lookSpacing = 500 * time.Millisecond
)

// leader starts the jobs for all names while this node holds the lock.
type leader struct {
	*Manager
	began         time.Time
	jobs          sync.WaitGroup
	orders, looks atomic.Int32 // that are running
	cutOff        atomic.Bool  // the last order has not reached the authority
	notBefore     time.Time    // of the next order, after the entries have refused a write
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
		if m.o.Clustered && l.cutOff.Load() && l.orders.Load() == 0 {
			return // another node may reach the authority
		}
		m.mu.Lock()
		now := time.Now()
		// Nothing is ordered that the leader before has obtained, or that could not be kept.
		withTenants := m.db != nil && m.db.Up() && !m.syncedAt.Before(l.began)
		if withTenants && !spread {
			l.spreadLooksLocked(now)
			spread = true
		}
		next := earliest(l.startLooksLocked(ctx, now, withTenants, true), l.startOrdersLocked(ctx, now, withTenants),
			l.startLooksLocked(ctx, now, withTenants, false))
		m.mu.Unlock()
		select {
		case <-time.After(time.Until(next)):
		case <-m.wakeLeader:
		case <-ctx.Done():
		}
		if wait.Sleep(ctx, breath) != nil {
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

// spreadLooksLocked keeps a new leader from asking DNS and the authority about thousands of finished domains at once.
func (l *leader) spreadLooksLocked(now time.Time) {
	for _, n := range l.domains {
		if v := n.view(); v.managed() && v.valid(now) && v.checked.IsZero() {
			delay := rand.N(time.Duration(len(l.domains)) * lookSpacing)
			n.askAt, n.checked = now.Add(delay), now.Add(min(delay-v.checkEvery(now), 0))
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
		most := int32(ordersAtOnce)
		if w.own() {
			most += extraOrders
		}
		if l.orders.Load() >= most || w.busy || !w.own() && !withTenants {
			continue // the end of a job wakes the leader
		}
		if at := l.ledger.allowedAt(&w.name, now); at.After(now) {
			next = earliest(next, at)
			continue
		}
		c := w.cost(now)
		if err := errors.Join(l.ledger.hold(c.orders), l.ledger.hold(c.certificates)); err != nil {
			l.ledger.release(c.orders, false)
			l.ledger.release(c.certificates, false)
			if !errors.Is(err, replicated.ErrFrozen) {
				l.o.Log.Warn("orders of certificates wait, because they cannot be counted", telemetry.KeyError, err)
			}
			l.notBefore = now.Add(idleRound)
			break
		}
		l.startLocked(w.of, &l.orders, func() { l.order(ctx, w.of, &w.name, c) })
	}
	return next
}

// startLooksLocked starts the looks that an operator has asked for, or else those that are due. It returns when the
// next one is due.
func (l *leader) startLooksLocked(ctx context.Context, now time.Time, withTenants, asked bool) time.Time {
	next := now.Add(idleRound)
	var due []*name
	if asked {
		for _, e := range l.o.Entries.List(checkKind) {
			if n := l.findLocked(string(e.Value)); n != nil {
				due = append(due, n)
			}
		}
	} else {
		for n := range l.namesLocked {
			v := n.view()
			switch at := earliest(v.checkAt(now), v.adviceAt(now)); {
			case !at.After(now):
				due = append(due, n)
			case at.Before(next) && (!v.valid(now.Add(time.Hour)) || v.checkEvery(now) <= idleRound):
				next = at // finished names wait for the next round, because a round for each would keep a core busy
			}
		}
		slices.SortFunc(due, func(a, b *name) int { return a.checked.Compare(b.checked) })
	}
	for _, n := range due {
		if l.looks.Load() >= looksAtOnce {
			break
		}
		if v := n.view(); !v.busy && (v.own() || withTenants) {
			l.startLocked(n, &l.looks, func() { l.look(ctx, n, &v, asked) })
		}
	}
	return next
}
