package inflight

import (
	"math"
	"slices"
	"sync/atomic"
)

// Node is the position of this node among the live ones, which divide the capacity of a service. The zero value is a
// node that is alone.
type Node struct {
	Before int // nodes that come before this one, in an order on which all agree
	After  int
}

// Share returns the node's part of total. The parts of all nodes add up to total, except that none is below one.
func (n Node) Share(total int) int {
	nodes := n.Before + 1 + n.After
	share := total / nodes
	if n.Before < total%nodes {
		share++
	}
	return max(1, share)
}

// replicas tells at which replicas of a service the requests with a place are.
type replicas struct {
	requests Counts
	anyGone  atomic.Bool // gone is not empty

	// Guarded by Places.mu.
	places  int      // for the replicas that serve
	serving []uint64 // sorted
	gone    []uint64 // replicas that no longer serve, and still have requests
}

// Scale sets the number of places, and the replicas that serve them. It keeps the slice. Requests at other replicas,
// which hang or are shutting down, have a place of their own until they end: they are no work for those that serve.
func (p *Places) Scale(n int, serving []uint64) {
	slices.Sort(serving)
	serves := func(replica uint64) bool {
		_, found := slices.BinarySearch(serving, replica)
		return found
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r := &p.replicas
	r.gone = slices.DeleteFunc(append(r.gone, r.serving...), serves)
	r.places = n
	r.serving = serving
	p.applySize()
}

// applySize sets the capacity to the places of the replicas that serve, and the requests at the others. p.mu is held.
func (p *Places) applySize() {
	r := &p.replicas
	r.anyGone.Store(len(r.gone) > 0) // before the counts are read, so that a request that ends meanwhile sees it
	size := int64(r.places)
	r.gone = slices.DeleteFunc(r.gone, func(replica uint64) bool {
		requests := r.requests.InFlight(replica)
		size += requests
		return requests == 0
	})
	p.capacity.Store(uint32(min(size, math.MaxUint32)))
	p.fill(0)
}

// EnterReplica records that a request with a place goes to a replica. It must call LeaveReplica before Leave, and
// before it goes to another one.
func (p *Places) EnterReplica(replica uint64) *Count {
	return p.replicas.requests.Take(replica, math.MaxInt64)
}

// LeaveReplica ends what EnterReplica has recorded.
func (p *Places) LeaveReplica(c *Count) {
	c.Release()
	if !p.replicas.anyGone.Load() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.applySize()
}
