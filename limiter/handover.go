package limiter

import (
	"context"
	"errors"
	"runtime"
	"time"
)

// A limiter moves to a successor process in three steps, so that only one process can admit at any moment:
//
//	predecessor                                successor
//	BeginHandover   decisions wait
//	Export          takes every bucket out ──▶ Import   into a limiter without traffic
//	Forward         the successor decides, ──▶ Answer   beside its own decisions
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

	// ask is set before done is closed; nil: this limiter decides again.
	ask func(question []byte) (answer []byte, err error)
}

// Errors of a handover.
var (
	errHandover = errors.New("limiter: a handover is under way")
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

// exportWait is how long Export waits for requests that have reserved tokens. They take microseconds.
const exportWait = time.Second

// Export takes every bucket out of the tables, and calls send with parts of them. Import needs the parts in
// this order. After an error the caller must call Resume.
func (h *Handover) Export(send func(chunk []byte) error) (err error) {
	keys, addresses := h.l.keys, h.l.addresses
	// Decisions check these under the lock of what they change. A decision that finds them unset has finished
	// before Export gets that lock.
	keys.closed.Store(true)
	addresses.closed.Store(true)
	holds := h.l.releaseHolds()
	// They come last, and also after an error, because Resume needs them.
	defer func() { err = errors.Join(err, h.exportHolds(holds, send, err == nil)) }()
	if h.l.leases != nil {
		h.clusterState = h.l.leases.returnAll()
	}
	x := exporter{h: h, now: h.l.clock()}
	x.clockNS = monotonicNS() // after now: see Import
	deadline := time.Now().Add(exportWait)
	for i := range keys.shards {
		x.begin()
		if h.l.leases != nil {
			if err := x.end(send); err != nil {
				return err
			}
			break
		}
		err := keys.shards[i].export(keys, &x, deadline)
		if err = errors.Join(err, x.end(send)); err != nil {
			return err
		}
	}
	if h.l.durable != nil {
		h.l.durable.close()
	}
	for from := 0; from < len(addresses.sets); from += setsPerChunk {
		x.begin()
		for i := from; i < min(from+setsPerChunk, len(addresses.sets)); i++ {
			if s := addresses.sets[i].Load(); s != nil {
				addresses.held.Add(-int64(s.export(&x)))
			}
		}
		if err := x.end(send); err != nil {
			return err
		}
	}
	return nil
}

const setsPerChunk = 4096

// ClusterState returns the parts for the successor's ImportClusterState, in order. It is known after Export.
func (h *Handover) ClusterState() [][]byte { return h.clusterState }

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

// Forward ends the handover: the successor has the buckets. ask sends it a question and returns its answer.
// Many goroutines may call it, and it must not keep the question. When it fails, the request is refused,
// because this process has no tokens left.
func (h *Handover) Forward(ask func(question []byte) (answer []byte, err error)) {
	h.chunks, h.ask = nil, ask
	close(h.done)
	if h.l.leases != nil {
		h.l.leases.handOver()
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
		h.l.leases.paused.Store(false)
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
	close(h.done)
	return errors.Join(errs...)
}

// decide takes a decision that came during or after the handover. It returns false when this limiter decides
// again.
func (h *Handover) decide(charges []Charge, d *Decision) bool {
	<-h.done
	if h.ask == nil {
		return false
	}
	answer, err := h.ask(appendQuestion(nil, charges))
	if err == nil {
		err = parseAnswer(answer, len(charges), d)
	}
	if err != nil {
		d.unanswered(h.l.clock(), charges)
	}
	return true
}

// unanswered refuses a request because the successor does not answer.
func (d *Decision) unanswered(now Instant, charges []Charge) {
	*d = Decision{Zone: Amber, N: len(charges)}
	for i := range charges {
		q := &d.Quotas[i]
		charges[i].Rule.fillUnused(q)
		q.Remaining, q.Wait, q.Unanswered = 0, time.Second, true
	}
	d.summarize(now, charges)
}

// export takes b out of use and appends it. It returns false while a request has reserved tokens.
func (b *bucket) export(now Instant, to *exporter) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rule.Load()
	if r == nil {
		return true // it has been dropped before
	}
	for {
		b.source.refresh(b, r, now, 0)
		if s := b.durable(); s != nil {
			s.cancel(b)
		}
		w := b.word.Load()
		if pendingIn(w) != 0 {
			continue
		}
		if b.account.Held != tokensIn(w) {
			return false
		}
		if b.word.CompareAndSwap(w, 0) {
			b.account.Return(tokensIn(w))
			break
		}
	}
	// From here on, requests find no tokens, and no rule under the mutex.
	b.rule.Store(nil)
	b.refusedUntil.Store(0)
	full := b.burstFullNS.Load()
	if b.account.Log.Used() == 0 && full <= now.MonoNS {
		return true // a new bucket is the same
	}
	to.bucket(b.key, r, full, b.account.Log.Runs())
	return true
}

// export takes every bucket out of the shard.
func (s *shard) export(t *table, to *exporter, deadline time.Time) error {
	s.mu.Lock()
	x := s.index.Load() // it does not change while the table is closed
	s.mu.Unlock()
	for i := range x.groups {
		b := &x.groups[i]
		for j := range groupSlots {
			e := b.slots[j].Load()
			if e == nil {
				continue
			}
			for !e.export(to.now, to) {
				if time.Now().After(deadline) {
					return errReserved
				}
				runtime.Gosched()
			}
			s.mu.Lock()
			b.drop(j)
			s.alive--
			t.live.Add(-1)
			s.mu.Unlock()
		}
	}
	s.mu.Lock()
	s.rebuild(x)
	s.mu.Unlock()
	return nil
}

// export takes every address out of the set, and returns their number.
func (s *addressSet) export(to *exporter) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.ways[:s.used] {
		to.address(&s.ways[i])
	}
	n = int(s.used)
	s.used = 0
	return n
}
