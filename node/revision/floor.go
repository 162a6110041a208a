package revision

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"sluice/internal/clock"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/tenant/store"
)

// A quota's authority keeps the limit with the highest number that it has seen, and the numbers of policies are the
// times of their changes. After a restore, and after a clock was ahead, limits that no node has any more are therefore
// newer than the right ones. The cure is a floor under all numbers, which the nodes share: of two limits with the same
// number, the authority takes the one that it has seen last.

// floorKey is the key of the floor among the replicated entries. No hash is that short.
const floorKey = "floor"

// change identifies a change of a policy.
type change struct {
	Kind      string `json:"kind"`
	ID        string `json:"id"`
	Revision  int64  `json:"revision"`
	UpdatedMS int64  `json:"updated_ms"`
	Deleted   bool   `json:"deleted,omitempty"`
}

// setsLimits reports whether objects of a kind can change limits.
func setsLimits(kind string) bool {
	return kind == store.KindTenant || kind == store.KindTier || kind == store.KindKey || kind == store.KindAccount
}

// deletionsReported is how long the store reports a deletion at least.
const deletionsReported = 31 * 24 * time.Hour

// isIn reports whether the change, or a later one of its object, is among all objects of a database.
func (c change) isIn(objects []store.Object) bool {
	i := slices.IndexFunc(objects, func(o store.Object) bool { return o.Kind == c.Kind && o.ID == c.ID })
	if i < 0 {
		return c.Deleted && time.Since(time.UnixMilli(c.UpdatedMS)) > deletionsReported
	}
	o := &objects[i]
	return o.Revision > c.Revision || (o.Revision == c.Revision && o.UpdatedMS == c.UpdatedMS)
}

// Follow takes the objects that [store.Store.Follow] reports, and raises the floor if the database has lost a change.
func (n *Numbers) Follow(objects []store.Object, all bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.readOnce.Do(n.read)
	was := n.last
	if all {
		if n.last.Change != (change{}) && !n.last.Change.isIn(objects) {
			n.log.Warn("the database lacks changes that this node has applied, as after a restore; its limits apply")
			n.last.Floor = max(n.last.Floor+1, n.last.NewestMS, n.nowMS())
		}
		n.last.Change = change{}
	}
	for i := range objects {
		o := &objects[i]
		if !setsLimits(o.Kind) {
			continue
		}
		n.last.NewestMS = max(n.last.NewestMS, uint64(max(0, o.UpdatedMS)))
		if o.Revision > n.last.Change.Revision {
			n.last.Change = change{o.Kind, o.ID, o.Revision, o.UpdatedMS, o.Body == nil}
		}
	}
	n.unsaved = n.unsaved || n.last != was
}

func (n *Numbers) nowMS() uint64 { return uint64(n.clock.Now().UnixMilli()) }

// shareInterval is how often the numbers are compared with those of the other nodes.
const shareInterval = time.Second

// Run shares the numbers with the other nodes until ctx ends. It calls recompile when limits need a higher number.
func (n *Numbers) Run(ctx context.Context, recompile func()) error {
	for range wait.Poll(ctx, shareInterval) {
		n.exchange(ctx)
		if n.share() {
			recompile()
		}
	}
	n.share() // saves the last change
	return nil
}

// Highest returns the highest number that any node has passed with a name within ttl.
type Highest func(ctx context.Context, name string, own uint64, ttl time.Duration) (uint64, error)

// ShareThrough is for nodes that have no gossip. Call it before Run.
func (n *Numbers) ShareThrough(highest Highest) { n.highest = highest }

// exchange does for the numbers what gossip would do.
func (n *Numbers) exchange(ctx context.Context) {
	if n.highest == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, shareInterval)
	defer cancel()
	n.mu.Lock()
	last := n.last
	n.mu.Unlock()
	for key, own := range map[string]uint64{last.Hash: last.Number, floorKey: last.Floor} {
		// The limiter reports the faults of Redis, and the next round tries again.
		if shared, err := n.highest(ctx, key, own, limitsRevisionTTL); err == nil && shared > own {
			n.publish(key, shared)
		}
	}
}

// share makes the floor the highest of all nodes, and the number of this node's limits the highest that any node has
// given to the same limits. It reports whether one of them is above the limits in force.
//
// A node compiles its limits before it has joined the cluster, so each starts with a number of its own. If these
// stayed, the authority would take a tenant's new tier only from the node with the highest one.
func (n *Numbers) share() (outdated bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.readOnce.Do(n.read)
	was := n.last
	if n.inForce != 0 { // before that, the hash may be that of the previous process's limits
		n.last.Number = n.highestOfAll(n.last.Hash, n.last.Number)
	}
	if n.last.Number > n.nowMS()+uint64(2*clock.Tolerance.Milliseconds()) {
		n.last.Floor = max(n.last.Floor, n.last.Number) // a clock was ahead, and other nodes may have refused its number
	}
	n.last.Floor = n.highestOfAll(floorKey, n.last.Floor)
	if n.unsaved || n.last != was {
		n.write()
	}
	return n.last.Floor > n.inForce || n.last.Number != was.Number
}

// highestOfAll returns the higher of this node's number and the shared one with that key, and publishes its own if
// that is higher.
func (n *Numbers) highestOfAll(key string, own uint64) uint64 {
	var shared uint64
	if entry, found := n.replicated.Get(Kind, key); found {
		shared = revisionOf(entry)
	}
	if own > shared {
		n.publish(key, own)
	}
	return max(own, shared)
}

// publish tells the other nodes a number.
func (n *Numbers) publish(key string, number uint64) {
	value := binary.BigEndian.AppendUint64(nil, number)
	if err := n.replicated.Set(Kind, key, value, time.Now().Add(limitsRevisionTTL)); err != nil {
		// The number still grows with time, and other nodes choose their own.
		n.log.Debug("the revision of limits is known only to this node", telemetry.KeyError, err)
	}
}
