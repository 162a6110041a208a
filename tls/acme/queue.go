package acme

import (
	"cmp"
	"slices"
	"time"
)

// queuedName is a name that is due.
type queuedName struct {
	name
	of *name // that it is a view of

	class  int       // renewals, own names, new domains of tenants
	turn   int       // how many names of its tenant are before it
	served time.Time // when its tenant last had an order
}

const (
	classRenewal = iota
	classOwn
	classNew
)

// queueLocked returns the names that are due, in the order in which they are served, and when the next other one is
// due.
func (m *Manager) queueLocked(now time.Time) (queue []*queuedName, next time.Time) {
	next = now.Add(maxScanInterval)
	served := make(map[string]time.Time)
	for n := range m.namesLocked {
		v := n.view()
		last := latest(served[v.tenant], v.cert.At)
		if f := v.state.Failure; f != nil {
			last = latest(last, f.At)
		}
		switch at, ok := v.due(now); {
		case !ok:
		case at.After(now):
			next = earliest(next, at)
		default:
			queue = append(queue, &queuedName{name: v, of: n})
			if v.busy {
				last = now
			}
		}
		served[v.tenant] = last
	}
	sortQueue(queue, served, now)
	return queue, next
}

// sortQueue sorts the queue. Renewals come first, by expiry. Then tenants take turns, beginning with the one that has
// waited longest since its last order, so that one with a thousand domains delays another by one order.
func sortQueue(queue []*queuedName, served map[string]time.Time, now time.Time) {
	slices.SortFunc(queue, func(a, b *queuedName) int {
		return cmp.Or(a.added.Compare(b.added), cmp.Compare(a.domain, b.domain))
	})
	turns := make(map[string]int)
	for _, w := range queue {
		switch {
		case w.renews() && w.valid(now):
			w.class = classRenewal
			w.served = w.cert.NotAfter
		case w.own():
			w.class = classOwn
		default:
			w.class = classNew
			w.turn = turns[w.tenant]
			w.served = served[w.tenant]
			turns[w.tenant]++
		}
	}
	slices.SortStableFunc(queue, func(a, b *queuedName) int {
		return cmp.Or(a.class-b.class, a.turn-b.turn, a.served.Compare(b.served))
	})
}

// cost is the buckets from which an order takes a token.
type cost struct{ orders, certificates bucket }

// cost follows Let's Encrypt: a renewal does not count for its registered domain, and a replacement for nothing.
func (n *name) cost(now time.Time) (c cost) {
	if !n.replaces(now) {
		c.orders = n.orders()
	}
	if !n.renews() {
		c.certificates = n.certificates()
	}
	return c
}

// pausedUntil returns when the last pause that concerns a name ends, and its reason.
func (l *rateLimits) pausedUntil(n *name, now time.Time) (until time.Time, why string) {
	c := n.cost(now)
	for _, scope := range []string{n.setup.hash, c.orders.of, c.certificates.of} {
		if end, reason := l.paused(scope); end.After(until) && end.After(now) {
			until, why = end, reason
		}
	}
	return until, why
}

// notBefore returns when pauses and the limit of failures allow an order. A try that only repeats the one before leaves
// one failure for the try after a correction.
func (l *rateLimits) notBefore(n *name, now time.Time) time.Time {
	until, _ := l.pausedUntil(n, now)
	failures, need := n.failures(), 1
	if f := n.state.Failure; f != nil && !n.corrected() && len(f.Refused) == 0 && failures.limit != nil {
		need = min(len(n.challenges())+1, failures.limit.Count)
	}
	return latest(until, l.freeAt(failures, need, now))
}

// allowedAt returns when all limits allow an order.
func (l *rateLimits) allowedAt(n *name, now time.Time) time.Time {
	c := n.cost(now)
	if at := l.freeAt(c.orders, 1, now); at.After(now) {
		return at // in a long queue, the other limits need not be read
	}
	return latest(l.notBefore(n, now), l.freeAt(c.certificates, 1, now))
}

// typicalOrderTime is about how long an order takes.
const typicalOrderTime = 5 * time.Second

// forecast returns when each name of a queue will have its certificate, if no order fails and nothing is added.
func (l *rateLimits) forecast(queue []*queuedName, now time.Time) []time.Time {
	times, before := make([]time.Time, len(queue)), make(map[string]int)
	started := 0
	for i, w := range queue {
		if w.busy {
			times[i] = now.Add(typicalOrderTime)
			continue
		}
		c := w.cost(now)
		before[c.certificates.of]++
		own := latest(l.notBefore(&w.name, now), l.freeAt(c.certificates, before[c.certificates.of], now))
		common := latest(l.freeAt(c.orders, before["account "+c.orders.of]+1, now),
			now.Add(time.Duration(started/maxConcurrentOrders)*typicalOrderTime))
		if !own.After(common) { // otherwise the names behind it pass it
			before["account "+c.orders.of]++
			started++
		}
		times[i] = latest(own, common).Add(typicalOrderTime)
	}
	return times
}
