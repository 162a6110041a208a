package life

import (
	"slices"
	"time"
)

// history is what the rules need to know of the changes so far.
type history struct {
	strict, redis    bool
	nodes, mostNodes int64

	change  Change // in progress; zero: none
	hurried []Kind // those before it, since the cluster was at rest

	faults, faultsSinceRest int64

	lostStores int  // data directories, and the data of Redis servers
	fragile    bool // one of these losses may have left a single copy of a count
	// orphanedLease says that a process has ended in a fault, and has left no journal to a successor.
	orphanedLease bool

	now       time.Duration // of the last response
	changedAt time.Duration // of the last response during a change of the nodes or the authority
}

// is reports whether the change in progress is of one of these kinds.
func (h *history) is(kinds ...Kind) bool { return slices.Contains(kinds, h.change.Kind) }

// inFault reports whether a fault has begun since the cluster was at rest.
func (h *history) inFault() bool { return h.faultsSinceRest > 0 }

// overlaps reports whether the change in progress began before the cluster was at rest.
func (h *history) overlaps() bool { return len(h.hurried) > 0 }

// begin notes that a change has begun.
func (h *history) begin(c Change) {
	h.change = c
	// Redis waits for a process that is upgraded just while it takes over, as it would after a crash.
	meetsTakeover := h.is(UpgradeAndDrain, MoveRedis) && slices.Contains(h.hurried, MoveRedis)
	if c.Kind.isFault() || c.Stormy || h.inFault() || meetsTakeover {
		h.faults++
		h.faultsSinceRest++
	}
	if h.losesStore() {
		h.lostStores++
	}
	if h.is(LoseDisk, RestartLoseDisk, RestartFlushed) {
		h.fragile = true
	}
	if h.inFault() && h.is(LoseDisk, RestartLoseDisk, RemoveNodes, ReplaceNodes) {
		h.orphanedLease = true
	}
	switch c.Kind {
	case AddNodes:
		h.nodes += int64(len(c.Nodes))
		h.mostNodes = max(h.mostNodes, h.nodes)
	case RemoveNodes:
		h.nodes -= int64(len(c.Nodes))
	case AddRedis, RemoveRedis:
		h.redis = c.Kind == AddRedis
	}
}

// losesStore reports whether the change in progress does away with a data directory or with the data of Redis.
func (h *history) losesStore() bool {
	leavesRedis := h.fragile && h.is(RemoveRedis, MoveRedis)
	return leavesRedis || h.is(LoseDisk, RestartLoseDisk, FlushRedis, KillRedis, OldRedis, RestartFlushed)
}

// destroysData reports whether the change in progress may leave no copy of a count. Counts survive the loss of any one
// store, and any number of failures of Redis while nodes run.
func (h *history) destroysData() bool {
	secondLoss := h.losesStore() && h.fragile && h.lostStores > 1
	allDisks := h.is(ReplaceAll) && !h.redis
	beforeHeirsSave := h.is(KillAll) && slices.Contains(h.hurried, RemoveNodes)
	return secondLoss || allDisks || beforeHeirsSave
}

// noteTime notes the time of a response.
func (h *history) noteTime(at time.Duration) {
	h.now = at
	if !h.is("", TierByToken, TierByOperator, EditLimit) {
		h.changedAt = at
	}
}

// settle notes that the change is complete.
func (h *history) settle() {
	if h.change.Hurried {
		h.hurried = append(h.hurried, h.change.Kind)
	} else {
		h.hurried = nil
		h.faultsSinceRest = 0
	}
	h.change = Change{}
}
