package limiter

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"sluice/limiter/lease"
)

// A limiter moves to a successor process in three steps, so that only one process can admit at any moment:
//
//	predecessor                                successor
//	BeginHandover   decisions wait
//	Export          takes every bucket out ──▶ Import   into a limiter without traffic
//	Forward         the successor decides, ──▶ ServeForwarded, beside its own decisions
//	                or
//	Resume          the successor failed:
//	                the buckets come back
//
// The predecessor keeps no tokens. The successor decides for the predecessor's last connections, with the
// same buckets as for its own traffic. So no quota is divided between the two, and the bound is the same as
// without an upgrade.
//
// In a cluster, the tokens of keys do not move. The predecessor gives back to the authority what it holds,
// and the successor, an incarnation of its own, takes new ones. The allocation tables that the node owns do
// move: see lease.Node.ExportState. Addresses move as without a cluster.
//
// Holds go back before the buckets move, and the successor takes them again, whether they still fit or not. The
// predecessor settles them there.
//
// Marks do not move. The first request that does not fit sets them again. Counters do not move, either.

// Handover moves a limiter to another process. One goroutine calls its methods, in the order shown above.
type Handover struct {
	l      *Limiter
	chunks [][]byte      // exported buckets, until Forward or Resume
	done   chan struct{} // closed by Forward and Resume

	clusterState [][]byte // see ClusterState

	// roundTrip is set before done is closed; nil: this limiter decides again.
	roundTrip func(request []byte) (response []byte, err error)
}

// Errors of a handover.
var (
	errHandover = errors.New("limiter: a handover is in progress")
	errReserved = errors.New("limiter: a request holds tokens and does not end")
	errFormat   = errors.New("limiter: the state of the other process cannot be read")
)

// BeginHandover begins a handover. Decisions that start from now on wait for its end.
func (l *Limiter) BeginHandover() (*Handover, error) {
	h := &Handover{l: l, done: make(chan struct{})}
	if !l.handover.CompareAndSwap(nil, h) {
		return nil, errHandover
	}
	return h, nil
}

// HandedOver reports whether a handover has begun, and has not failed.
func (l *Limiter) HandedOver() bool { return l.handover.Load() != nil }

// Export takes every bucket out of the tables, and calls send with parts of them. Import needs the parts in
// this order. After an error the caller must call Resume.
func (h *Handover) Export(send func(chunk []byte) error) error {
	l := h.l
	// Decisions check these under the lock of what they change. A decision that finds them unset has finished
	// before Export gets that lock.
	l.keys.closed.Store(true)
	l.addresses.closed.Store(true)
	holds := l.releaseHolds()
	if l.leases != nil {
		h.clusterState = l.leases.returnAll()
	}
	x := exporter{l: l, send: send, now: l.clock()}
	x.clockNS = monotonicNS() // after now: see Import
	if l.leases != nil {
		x.chunk(func() {}) // no bucket moves, but the successor needs the head
	} else {
		x.buckets()
	}
	if x.err == nil && l.durable != nil {
		l.durable.close()
	}
	if j := l.leaseJournal(); j != nil {
		j.close()
	}
	x.addresses()
	x.holds(holds) // also after an error, because Resume needs them
	h.chunks = x.chunks
	return x.err
}

// ClusterState returns the parts for the successor's ImportClusterState, in order. It is known after Export.
func (h *Handover) ClusterState() [][]byte { return h.clusterState }

// Times for giving back tokens before another process takes over.
const (
	// giveBackWithin is how long it may take, because requests wait for it. An authority that does not answer
	// in time counts the held tokens as used.
	giveBackWithin = 40 * time.Millisecond
	giveBackPoll   = time.Millisecond
	// busyMost is how long the lease client may be busy before it counts as ended. The successor gets no tables then.
	busyMost = 5 * time.Second
)

// returnAll gives back all tokens that this node holds. It returns when the authority has confirmed it, or
// does not answer in time. Nothing may be spent in the meantime. It returns the state for the successor, in
// parts. From then on, this node ignores messages and sends none of its own.
func (c *leaseClient) returnAll() (state [][]byte) {
	end := time.Now().Add(giveBackWithin)
	done := false
	step := func(n *lease.Node) { n.Leave(c.now()) } // this only queues the takes
	for {
		ctx, cancel := context.WithTimeout(context.Background(), busyMost)
		err := c.withNode(ctx, step)
		cancel()
		if done || err != nil { // Run may have ended
			return state
		}
		time.Sleep(giveBackPoll)
		step = func(n *lease.Node) {
			done = n.Flushed(c.now()) || time.Now().After(end)
			if done {
				c.paused.Store(true)
				n.ExportState(c.now(), func(part []byte) { state = append(state, part) })
				c.journal.save(true)
			}
		}
	}
}

// stay undoes returnAll.
func (c *leaseClient) stay() {
	ctx, cancel := context.WithTimeout(context.Background(), busyMost)
	defer cancel()
	_ = c.withNode(ctx, (*lease.Node).Stay) // fails only when Run has ended
	c.paused.Store(false)
}

// ImportClusterState loads a part of a predecessor's state. Call it before Run. It returns the incarnation as
// which this limiter goes on, and Peers must use that name from then on. After an error other than
// lease.ErrMessage, the limiter cannot be used.
func (l *Limiter) ImportClusterState(part []byte) (self uint64, err error) {
	if l.leases == nil {
		return 0, nil
	}
	err = l.leases.node.ImportState(part)
	return uint64(l.leases.node.Member()), err
}

// Forward ends the handover: the successor has the buckets. roundTrip sends it a request and returns its response.
// Many goroutines may call it, and it must not retain the request. When it fails, the decision is a refusal,
// because this process has no tokens left.
func (h *Handover) Forward(roundTrip func(request []byte) (response []byte, err error)) {
	h.chunks, h.roundTrip = nil, roundTrip
	close(h.done)
	if h.l.leases != nil {
		h.l.leases.handedOver.Store(true) // so that the node gives back everything
		h.l.leases.wake.Send()
	}
}

// Resume ends the handover after the successor has failed. The buckets come back, and this process takes the
// waiting decisions.
func (h *Handover) Resume() error {
	var errs []error
	for _, chunk := range h.chunks {
		errs = append(errs, h.l.Import(chunk))
	}
	if h.l.leases != nil {
		h.l.leases.stay()
	}
	h.chunks = nil
	h.l.keys.closed.Store(false)
	h.l.addresses.closed.Store(false)
	h.l.handover.Store(nil)
	if h.l.durable != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeWait)
		defer cancel()
		errs = append(errs, h.l.Persist(ctx))
	}
	if j := h.l.leaseJournal(); j != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeWait)
		defer cancel()
		errs = append(errs, j.journal.Begin(ctx))
	}
	close(h.done)
	return errors.Join(errs...)
}

// decide takes a decision that came during or after the handover. It returns false when this limiter decides
// again.
func (h *Handover) decide(charges []Charge, d *Decision) bool {
	<-h.done
	if h.roundTrip == nil {
		return false
	}
	request, began := appendRequest(nil, charges), time.Now()
	for {
		asked := time.Now()
		response, err := h.roundTrip(request)
		if err == nil {
			err = parseResponse(response, len(charges), d)
		}
		if err != nil {
			d.unanswered(h.l.clock(), charges)
			return true
		}
		// A successor that expects no authority responds sooner.
		postponed := !d.Admitted && d.lacksAuthority() && time.Since(asked) >= waitBudget
		if !postponed || time.Since(began) >= lease.PostponeFor {
			return true
		}
	}
}

// lacksAuthority reports whether no authority has replied about one of the charges.
func (d *Decision) lacksAuthority() bool {
	return slices.ContainsFunc(d.Quotas[:d.N], func(q Quota) bool { return q.Unanswered })
}

// settle passes a settlement that came during or after the handover on to the successor. It returns false when this
// limiter decides again.
func (h *Handover) settle(ch *Charge, cost int64) bool {
	<-h.done
	if h.roundTrip == nil {
		return false
	}
	b := append(appendRequest(nil, []Charge{{Rule: ch.Rule, Key: ch.Key}}), requestSettle)
	// Without a successor, no process counts any more, and its holds are on disk or at the authority.
	_, _ = h.roundTrip(binary.AppendUvarint(binary.AppendUvarint(b, ch.Hold.ID), uint64(cost)))
	return true
}

// unanswered refuses a request because the successor does not answer.
func (d *Decision) unanswered(now Instant, charges []Charge) {
	*d = Decision{Zone: Amber, N: len(charges)}
	for i := range charges {
		q := &d.Quotas[i]
		charges[i].Rule.fillUnused(q)
		q.Remaining = 0
		q.Wait = time.Second
		q.Unanswered = true
	}
	d.summarize(now, charges)
}
