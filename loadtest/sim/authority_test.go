package sim

import (
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter/lease"
	"sluice/loadtest/limits/life"
)

const month = 31 * 24 * time.Hour

// cluster is a settled cluster in which a test charges one key.
type cluster struct {
	*lifeCluster
	t     *testing.T
	limit lease.Limit
}

func newCluster(t *testing.T, l life.Life) *cluster {
	c := &cluster{lifeCluster: startLife(l), t: t, limit: lease.Limit{Tokens: 1000, Window: month}}
	c.settle()
	return c
}

func (c *cluster) settle() {
	for end := c.now + int64(time.Minute); len(c.steps) > 0; c.Wait(time.Second) {
		if c.now > end {
			c.t.Fatal("the cluster does not settle")
		}
	}
}

func (c *cluster) change(kind life.Kind, nodes ...int) {
	c.Begin(life.Change{Kind: kind, Nodes: nodes})
	c.settle()
}

// spend sends so many requests for a key to the living nodes in turn, and returns how many are admitted.
func (c *cluster) spend(k, requests int) (admitted int) {
	alive := slices.DeleteFunc(slices.Clone(c.running), func(n *node) bool { return !n.alive })
	for i := range requests {
		if _, r := c.charge(alive[i%len(alive)], k, c.limit, 1); r.Status == life.Admitted {
			admitted++
		}
		c.Wait(time.Millisecond)
	}
	return admitted
}

func (c *cluster) wantLeft(k, want int) {
	c.t.Helper()
	if got := c.spend(k, want+50); got != want {
		c.t.Errorf("key %d: %d were admitted, want %d", k, got, want)
	}
}

// The contract of lease's authorities: Redis and the owners do the same.
func TestEachAuthority(t *testing.T) {
	long.Test(t)
	contract := map[string]func(c *cluster){
		"grants exactly the limit": func(c *cluster) { c.wantLeft(0, 1000) },
		"grants a costly request the last tokens": func(c *cluster) {
			c.spend(0, 900)
			if _, r := c.charge(c.running[0], 0, c.limit, 100); r.Status != life.Admitted {
				c.t.Errorf("with 100 left: %+v", r)
			}
			c.wantLeft(0, 0)
		},
		"counts what the database has, once": func(c *cluster) {
			c.limit.Spent = 600
			c.spend(0, 100)
			c.limit.Spent = 690
			c.wantLeft(0, 300)
		},
		"keeps counts while most nodes leave at once": func(c *cluster) {
			c.change(life.AddNodes, 0, 0, 0, 0, 0)
			for k := range 30 {
				c.spend(k, 80)
			}
			c.change(life.RemoveNodes, 0, 2, 4, 5, 7)
			if c.configured != nil {
				c.change(life.FlushRedis)
			}
			for k := range 30 {
				c.wantLeft(k, 920)
			}
			c.wantLeft(30, 1000)
		},
		"writes off a dead node's lease, which is no use": func(c *cluster) {
			c.spend(0, 30)
			c.Wait(time.Second)
			c.running[2].end()
			c.Wait(30 * time.Second)
			served := int64(30 + c.spend(0, 1000))
			writtenOff := c.running[0].buckets[0].state().WrittenOff
			if served > 1000 || writtenOff > 30 || 1000-served > writtenOff {
				c.t.Errorf("%d were served, and %d are written off", served, writtenOff)
			}
		},
		"frees what it has written off after a window": func(c *cluster) {
			c.limit.Window = time.Minute
			c.spend(0, 30)
			c.running[2].end()
			c.Wait(30 * time.Second)
			c.spend(0, 1000)
			c.Wait(62 * time.Second)
			c.wantLeft(0, 1000)
		},
	}
	for name, test := range contract {
		for authority, redis := range map[string]bool{"Redis": true, "owners": false} {
			t.Run(authority+" "+name, func(t *testing.T) {
				test(newCluster(t, life.Life{Seed: 1, Nodes: 3, Redis: redis, Strict: true}))
			})
		}
	}
}

func TestALossIsReportedAndCanBeLifted(t *testing.T) {
	const keys = 12
	c := newCluster(t, life.Life{Seed: 1, Nodes: 3, Strict: true})
	for k := range keys {
		c.spend(k, 90)
	}
	c.Wait(2 * time.Second)
	c.kill(c.running[:2])
	c.then(c.calmFor(2 * time.Second))
	c.advance()
	c.settle()
	c.running[2].upgrade() // the successor must know of the loss
	c.Wait(2 * time.Second)
	closed, left := 0, 0
	for k := range keys {
		if admitted := c.spend(k, 1000); admitted < 100 { // the lease of the third node was not free
			closed++
			left += 910 - admitted
		}
	}
	for _, n := range c.running {
		n.upgrade()
		c.Wait(2 * time.Second)
	}
	reports := func(n *node) bool { return n.node.LostQuotas() }
	if closed == 0 || !slices.ContainsFunc(c.running, reports) {
		t.Fatalf("%d quotas are closed; reported: %v", closed, slices.ContainsFunc(c.running, reports))
	}

	for k := range keys {
		c.wantLeft(k, 0)
	}
	for _, n := range c.running {
		n.node.LiftLosses(n.clock(), 0)
	}
	for _, n := range c.running {
		n.node.Recheck()
	}
	c.Wait(time.Second)
	admitted := 0
	for k := range keys {
		admitted += c.spend(k, 1000)
	}
	// The leases of the two killed nodes stay written off.
	if admitted > left || left-admitted > closed*2*30 || slices.ContainsFunc(c.running, reports) {
		t.Errorf("%d quotas had %d left, and admitted %d; still reported: %v",
			closed, left, admitted, slices.ContainsFunc(c.running, reports))
	}
}

func TestSmallQuotasAreServedJustAfterAFault(t *testing.T) {
	faults := map[string]func(c *cluster){
		"Redis dies":    func(c *cluster) { c.configured.up = false },
		"an owner dies": func(c *cluster) { c.running[2].end() },
	}
	for name, fault := range faults {
		for k := range 4 {
			c := newCluster(t, life.Life{Seed: 1, Nodes: 3, Redis: name == "Redis dies"})
			c.limit = lease.Limit{Tokens: 10, Window: time.Hour}
			fault(c)
			c.running = c.running[:1]
			if got := c.spend(k, 12); got != 10 {
				t.Errorf("%s: key %d got %d of 10", name, k, got)
			}
		}
	}
}

// The default mode does not wait long for a node that stays away after a power cut.
func TestAColdStartWithoutOneNode(t *testing.T) {
	c := newCluster(t, life.Life{Seed: 1, Nodes: 3})
	for k := range 6 {
		c.wantLeft(k, 1000)
	}
	c.Wait(2 * time.Second)
	for _, n := range c.running {
		n.end()
	}
	c.running = c.running[:2]
	for _, n := range c.running {
		n.boot()
	}
	began := c.now
	if c.spend(6, 1) != 1 || c.now-began > int64(8*time.Second) {
		t.Errorf("a new tenant was not served after %v", time.Duration(c.now-began))
	}
	for k := range 6 {
		if got := c.spend(k, 50); got > 0 {
			t.Errorf("key %d was used up, and got %d more", k, got)
		}
	}
}
