package proxy

import "sync"

// batchSize is how many requests of one processor are reported together while the backlog is full. The processor's
// first caches do not hold the code of a whole request, so even a saturated node saves some percent by it.
//
// A batch holds at most twice as many, waiting and being reported, which bounds their heads to 512 KiB.
const batchSize = 32

// batch has finished requests for which the backlog had no room. Their records are complete, and their usage is booked.
// The request that fills a batch reports it. The backlog's timer reports a batch that does not fill in time.
//
// Each stripe of the metrics has a batch, so processors rarely share its locks.
type batch struct {
	mu      sync.Mutex // guards waiting; never held during a report
	waiting []*request

	// working is held from before requests leave waiting until they are reported. Whoever gets it therefore knows that
	// each earlier request is either reported or still in waiting. A request never waits for it. It guards taken.
	working sync.Mutex
	taken   []*request

	_ [128]byte // keeps the next batch on other cache lines
}

// addToBatch takes over a request whose record is complete. It returns false if the request has to report itself,
// because nobody works on the backlog, or because the batch has filled again during its own report.
func (g *Gateway) addToBatch(req *request) bool {
	if !g.backlog.running.Load() {
		return false
	}
	b := &g.backlog.batches[g.backlog.stripe()]

	// The timer is checked under the batch's lock. So the run that it promises, also the last one of a stop, cannot
	// empty this batch before the request is in it.
	b.mu.Lock()
	added := len(b.waiting) < batchSize && g.backlog.schedule()
	if added {
		b.waiting = append(b.waiting, req)
	}
	isFull := len(b.waiting) == batchSize
	b.mu.Unlock()

	if isFull && b.working.TryLock() {
		g.reportBatchLocked(b)
		b.working.Unlock()
	}
	return added
}

// reportBatches returns when all requests that were added to a batch before the call are reported.
func (g *Gateway) reportBatches() {
	for i := range g.backlog.batches {
		b := &g.backlog.batches[i]
		b.working.Lock()
		g.reportBatchLocked(b)
		b.working.Unlock()
	}
}

// reportBatchLocked reports the requests that wait in b. The caller holds b.working.
func (g *Gateway) reportBatchLocked(b *batch) {
	b.mu.Lock()
	b.taken, b.waiting = b.waiting, b.taken[:0]
	b.mu.Unlock()
	for _, step := range reportSteps {
		for _, req := range b.taken {
			g.doStep(step, req)
		}
	}
	clear(b.taken)
}
