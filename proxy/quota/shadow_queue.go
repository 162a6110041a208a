package quota

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
	"sluice/limiter"
	"sluice/telemetry"
	"sluice/tenant/hits"
)

// Bounds of the work for shadow limits.
const (
	shadowLanes     = 32      // so many charges may wait for an authority at once
	shadowLaneSize  = 1024    // charges that wait in one lane
	shadowAddresses = 1 << 17 // counts by address or by value
	shadowVerdicts  = 4096    // as many as there are request traces

	shadowCatchUp = 250 * time.Millisecond // how long a report, or a node that stops, waits for queued charges
)

// ShadowQueue charges shadow limits in the background. It is safe for concurrent use.
type ShadowQueue struct {
	shared    *limiter.Limiter
	addresses *limiter.Limiter // apart from shared, where a new address would evict that of an enforced limit
	users     roster           // apart from that of enforced limits, likewise
	hits      *hits.Record
	log       *slog.Logger
	warnings  telemetry.Throttle

	opening sync.Once
	opened  chan struct{} // closed once addresses and lanes exist

	lanes       [shadowLanes]chan *shadowCharge // all charges of a count take one lane, which keeps their order
	added, done atomic.Uint64

	verdicts    [shadowVerdicts]atomic.Pointer[shadowCharge] // a ring of the last charges that are done
	nextVerdict atomic.Uint64
}

// shadowCharge is the cost of a finished request under one shadow limit. It does not refer to the request.
type shadowCharge struct {
	charge   limiter.Charge // as the admission would have made it
	cost     int64          // that replaces its hold, if it has one
	at       limiter.Instant
	bypassed bool
	source   hits.Source

	requestID string
	start     time.Time // tells requests with the same id apart
	verdict   string    // in words, once it is done
}

// NewShadowQueue returns a queue that counts in a limiter, and writes the hits into a record.
func NewShadowQueue(shared *limiter.Limiter, record *hits.Record, log *slog.Logger) *ShadowQueue {
	return &ShadowQueue{shared: shared, hits: record, log: log, opened: make(chan struct{})}
}

// open is called for the first charge, so that a node without shadow limits has neither lanes nor workers.
func (q *ShadowQueue) open() {
	q.addresses = limiter.New(limiter.Options{MaxAddresses: shadowAddresses})
	for i := range q.lanes {
		q.lanes[i] = make(chan *shadowCharge, shadowLaneSize)
	}
	close(q.opened)
}

// add takes over a charge. It never waits.
func (q *ShadowQueue) add(c *shadowCharge) {
	q.opening.Do(q.open)
	select {
	case q.lanes[c.charge.Key[0]%shadowLanes] <- c:
		q.added.Add(1)
	default:
		q.drop(c, "the queue is full")
	}
}

// Run makes the charges until ctx ends.
func (q *ShadowQueue) Run(ctx context.Context) error {
	if wait.For(ctx, q.opened) != nil && q.added.Load() == 0 {
		return nil
	}
	stop := make(chan struct{})
	var workers sync.WaitGroup
	for _, lane := range q.lanes {
		workers.Go(func() { q.work(lane, stop) })
	}
	<-ctx.Done()
	q.CatchUp(context.WithoutCancel(ctx))
	close(stop)
	workers.Wait()
	return nil
}

func (q *ShadowQueue) work(lane <-chan *shadowCharge, stop <-chan struct{}) {
	for {
		select {
		case c := <-lane:
			q.charge(c)
			q.done.Add(1)
		case <-stop:
			return
		}
	}
}

const noAuthority = "no authority of limits responds"

// charge decides about one charge alone, so that each shadow limit reports what it would reject if only it were
// enforced.
func (q *ShadowQueue) charge(c *shadowCharge) {
	counter := q.shared
	switch {
	case c.charge.Key.IsLocal():
		counter = q.addresses
	case !counter.Ready() && !counter.HandedOver(): // it would spend the node's own share, which raises an alert
		q.drop(c, noAuthority)
		return
	case !counter.CanSpare(c.charge.Key):
		q.drop(c, "the remaining room for counts is reserved for enforced limits")
		return
	}
	var d limiter.Decision
	counter.Decide(c.at, []limiter.Charge{c.charge}, &d)
	switch {
	case d.Quotas[0].Unanswered:
		q.drop(c, noAuthority)
	case d.WouldRefuse == 0:
		if c.charge.Hold.ID != 0 {
			counter.Settle(c.at, &c.charge, c.cost)
		}
		q.finish(c, "would have admitted it")
	case c.bypassed:
		q.finish(c, "was used up, but a bypass applied")
	default:
		q.hits.Add(c.source, time.Unix(0, c.at.UnixNS))
		q.finish(c, "would have rejected it")
	}
}

func (q *ShadowQueue) drop(c *shadowCharge, reason string) {
	q.hits.AddUnchecked()
	q.warnings.Warn(q.log, "a shadow limit has dropped a charge, so it may report too few hits",
		slog.String("limit", c.source.Limit), slog.String(telemetry.KeyReason, reason))
	q.finish(c, "did not count it: "+reason)
}

// finish publishes the verdict. The charge does not change afterwards.
func (q *ShadowQueue) finish(c *shadowCharge, verdict string) {
	c.verdict = verdict
	q.verdicts[q.nextVerdict.Add(1)%shadowVerdicts].Store(c)
}

// CatchUp waits briefly for the charges that are queued now, so that a report knows the requests that have just ended.
func (q *ShadowQueue) CatchUp(ctx context.Context) {
	added := q.added.Load()
	ctx, cancel := context.WithTimeout(ctx, shadowCatchUp)
	defer cancel()
	for range wait.Poll(ctx, time.Millisecond) {
		if q.done.Load() >= added {
			return
		}
	}
}

// Explain says in words how each shadow limit has decided about a recent request.
func (q *ShadowQueue) Explain(r *telemetry.Record) (notes []string) {
	for i := range q.verdicts {
		if c := q.verdicts[i].Load(); c != nil && c.start.Equal(r.Time) && c.requestID == r.RequestID {
			notes = append(notes, "the shadow limit "+c.source.Limit+" of "+c.source.Size+" "+c.verdict)
		}
	}
	slices.Sort(notes)
	return notes
}
