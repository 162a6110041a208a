package alternatives

import (
	"sync"
	"sync/atomic"
	"time"

	"sluice/limiter"
	"sluice/loadtest/limits/decisionlog"
	"sluice/loadtest/limits/oracle"
	"sluice/loadtest/limits/traffic"
)

// decider is one way of limiting. Many goroutines may call its methods.
type decider interface {
	// decide admits or refuses one request at a node. asked says whether it had to wait for another process.
	decide(node int, key uint64, limit int64) (admitted, asked bool)
	// forget deletes the state of a node that was killed.
	forget(node int)
	// cut separates the first n nodes from the others; 0: none.
	cut(n int)
	// bytes is the number of bytes that nodes have sent each other.
	bytes() int64
	close()
}

// Cluster is a cluster of nodes with one way of limiting.
type Cluster struct {
	decider
	Label  string
	plan   atomic.Pointer[traffic.Plan]
	window time.Duration
	down   []atomic.Bool

	mu        sync.Mutex // guards decisions
	decisions []oracle.Decision
}

func newCluster(label string, nodes int, window time.Duration, d decider) *Cluster {
	return &Cluster{decider: d, Label: label, window: window, down: make([]atomic.Bool, nodes)}
}

// Name returns the name of the alternative.
func (c *Cluster) Name() string { return c.Label }

// Begin prepares for the tenants of a plan that begins at start.
func (c *Cluster) Begin(p *traffic.Plan, start time.Time) error {
	c.plan.Store(p)
	if b, ok := c.decider.(*asking); ok {
		b.start.Store(start.UnixNano())
	}
	return nil
}

// Ask decides a request at its node, or at the next one when that is down.
func (c *Cluster) Ask(r traffic.Request) {
	p := c.plan.Load()
	node := r.Node
	for range c.down {
		if !c.down[node].Load() {
			break
		}
		node = (node + 1) % len(c.down)
	}
	t := &p.Tenants[r.Tenant]
	d := oracle.Decision{BeforeNS: decisionlog.NowNS(), Cost: 1, Key: hash(t.Name), Limit: uint32(t.Limit), WindowMS: uint32(c.window / time.Millisecond)}
	asked := false
	d.Admitted, asked = c.decide(node, d.Key, t.Limit)
	d.TookNS = uint32(min(decisionlog.NowNS()-d.BeforeNS, 1<<32-1))
	d.WaitNS = d.TookNS
	if asked {
		d.Zone = uint8(limiter.Amber)
	}
	c.mu.Lock()
	c.decisions = append(c.decisions, d)
	c.mu.Unlock()
}

// Decisions returns the decisions since its last call.
func (c *Cluster) Decisions() ([]oracle.Decision, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := c.decisions
	c.decisions = nil
	return list, nil
}

// Unanswered returns how many calls of Redis had no response since it was last called, and the reason of the
// last one. Each of these requests was admitted.
func (c *Cluster) Unanswered() (int64, error) {
	a, ok := c.decider.(*asking)
	if !ok {
		return 0, nil
	}
	n := a.unanswered.Swap(0)
	if n == 0 {
		return 0, nil
	}
	return n, *a.why.Load()
}

// GossipBytes is the number of bytes that nodes have sent each other.
func (c *Cluster) GossipBytes() (int64, error) { return c.bytes(), nil }

// KillNode stops a node and deletes its state.
func (c *Cluster) KillNode(node int) error {
	c.down[node].Store(true)
	c.forget(node)
	return nil
}

// StartNode starts a node that was killed.
func (c *Cluster) StartNode(node int) error { c.down[node].Store(false); return nil }

// CutGossip separates a node from the others. All still reach Redis.
func (c *Cluster) CutGossip(node int) error { c.cut(node + 1); return nil }

// HealGossip ends CutGossip.
func (c *Cluster) HealGossip() error { c.cut(0); return nil }

// Stop stops the cluster.
func (c *Cluster) Stop() { c.close() }

// hash returns the key of a tenant: FNV-1a.
func hash(s string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return h
}
