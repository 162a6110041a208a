package limiter

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"sluice/limiter/lease"
)

// Allocations says how many of a key's tokens each node holds, for operators.
type Allocations struct {
	Authority string `json:"authority"` // local, redis, home, none
	// Owner and Replica keep the allocation table while Redis does not; 0 otherwise.
	Owner   uint64 `json:"home,omitempty"`
	Replica uint64 `json:"standby,omitempty"`
	// Known says whether the key has an allocation table that this node can read: at its owner and its
	// replica, or in Redis. Otherwise the fields below are zero.
	Known bool  `json:"known"`
	Limit int64 `json:"limit"`
	// Used is what was used inside the window and reported. Held is the sum of what nodes hold, including
	// unreported uses. Limit - Used - Held is free.
	Used  int64        `json:"used"`
	Held  int64        `json:"held"`
	Nodes []Allocation `json:"nodes"`
}

// Allocation is one incarnation's part.
type Allocation struct {
	Incarnation uint64 `json:"replica"`
	Held        int64  `json:"held"`      // may still be spent, or was spent and not reported yet
	Used        int64  `json:"used"`      // reported since the incarnation began
	Reclaimed   bool   `json:"reclaimed"` // the incarnation is dead, and its tokens were reclaimed
}

// ErrNotRunning says that the limiter's Run has ended, or has not begun.
var ErrNotRunning = errors.New("limiter: not running")

// Allocations returns the allocation of k's tokens in the cluster. It asks Redis, or reads the allocation
// tables at this node. ctx bounds the wait.
func (l *Limiter) Allocations(ctx context.Context, k Key) (Allocations, error) {
	if l.leases == nil {
		return Allocations{Authority: "local"}, nil
	}
	c := l.leases
	var h Allocations
	err := c.withNode(ctx, func(n *lease.Node) {
		d := n.Describe(c.now(), lease.Key(k))
		h = Allocations{Authority: n.Authority(), Owner: uint64(d.Owner), Replica: uint64(d.Replica)}
		h.fill(d.Allocations)
	})
	if h.Authority != "redis" {
		return h, err
	}
	tables, err := c.redis.Inspect(ctx, lease.Key(k))
	if err == nil {
		h.fill(tables[0])
	}
	return h, err
}

// fill copies an allocation table; b may be nil.
func (h *Allocations) fill(b *lease.Allocations) {
	h.Nodes = []Allocation{}
	if b == nil {
		return
	}
	h.Known, h.Limit, h.Used, h.Held = true, b.Limit, b.Used, b.Held
	for _, r := range b.Rows {
		h.Nodes = append(h.Nodes, Allocation{Incarnation: uint64(r.Incarnation), Held: r.Row.Held(), Used: r.Row.Used, Reclaimed: r.Reclaimed})
	}
	slices.SortFunc(h.Nodes, func(a, b Allocation) int { return cmp.Compare(a.Incarnation, b.Incarnation) })
}

// NodeUsage is what one incarnation itself knows of its uses of a key. The allocation table may be behind it.
type NodeUsage struct {
	Incarnation uint64 `json:"replica"`
	Used        int64  `json:"used"`   // since the incarnation began, reported or not
	Window      int64  `json:"window"` // of these, still inside the window
	// Reset is the time until the oldest of them leaves the window. 0: none is inside, or the node's version
	// does not report it.
	Reset time.Duration `json:"reset,omitempty"`
}

// OwnUsage returns what this node itself has used of k. ctx bounds the wait.
func (l *Limiter) OwnUsage(ctx context.Context, k Key) (own NodeUsage, err error) {
	if l.leases != nil {
		err = l.leases.withNode(ctx, func(n *lease.Node) {
			own.Incarnation = uint64(n.Self())
			own.Used, own.Window, own.Reset = n.Own(l.leases.now(), lease.Key(k))
		})
	}
	return own, err
}

// AddUnreported adds the uses that an incarnation has and the allocation table lacks, because nodes with
// little traffic report late. It does not matter which of the two is newer.
func (h *Allocations) AddUnreported(o NodeUsage) {
	i := slices.IndexFunc(h.Nodes, func(n Allocation) bool { return n.Incarnation == o.Incarnation })
	if i < 0 {
		if o.Window == 0 {
			return
		}
		i = len(h.Nodes)
		h.Nodes = append(h.Nodes, Allocation{Incarnation: o.Incarnation})
	}
	n := &h.Nodes[i]
	late := min(o.Used-n.Used, o.Window)
	if late <= 0 || n.Reclaimed { // the allocation table already counts what a dead incarnation held
		return
	}
	held := min(late, n.Held)
	n.Used, n.Held = n.Used+late, n.Held-held
	h.Used, h.Held = h.Used+late, h.Held-held
}
