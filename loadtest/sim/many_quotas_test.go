package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// crowded is a cluster whose nodes hold so many quotas that a new term takes seconds.
type crowded struct {
	*Simulation
	held    int // the keys below this one are in use; the others are those of new tenants
	fresh   int // the next key of a new tenant
	longest time.Duration
}

// newCrowded sends one request for each of so many keys to each of the first nodes.
func newCrowded(t *testing.T, o Options, held, holders int, perSec int) *crowded {
	o.Nodes, o.Keys, o.Window, o.Calm = 3, held+2000, time.Hour, true
	c := &crowded{Simulation: start(o), held: held, fresh: held}
	c.wait(warmUp)
	for k := range held {
		for _, n := range c.nodes[:holders] {
			c.sendTo(n, k)
		}
		c.wait(time.Second / time.Duration(perSec))
	}
	c.wait(5 * time.Second)
	if c.Refused > 0 || c.Err != nil {
		t.Fatalf("before the change, %d of %d were refused: %v", c.Refused, c.Requests, c.Err)
	}
	c.Items, c.Queued = 0, 0
	return c
}

// signUp sends the first request of a new tenant to one of the first nodes, and notes how long it waits.
func (c *crowded) signUp() {
	n, began := c.nodes[c.fresh%3], c.now
	c.sendTo(n, c.fresh)
	if b := n.buckets[c.fresh]; len(b.waiting) > 0 {
		b.waiting[0].done = func(bool) { c.longest = max(c.longest, time.Duration(c.now-began)) }
	}
	c.fresh++
}

// counted returns how many takes the nodes have sent, and how many tokens of their own shares they have spent.
func (c *crowded) counted() (takes, lent int64) {
	for _, n := range c.nodes {
		counts := n.node.Counts()
		takes += int64(counts.Takes + counts.Reports)
		lent += counts.Lent
	}
	return takes, lent
}

// The nodes are slower than real ones, so that fewer quotas keep them busy for as long. Half of the keys get other
// keepers, and each of their leases is a take, a copy and a reply, of which a node sends some to itself.
func TestANodeJoinsThreeThatHoldManyQuotas(t *testing.T) {
	long.Test(t)
	for name, v := range map[string]struct {
		held int
		o    Options
	}{
		"longer than others wait":      {4000, Options{Work: 700 * time.Microsecond}},
		"every reply is late at first": {1500, Options{Work: time.Millisecond}},
		"distant":                      {5000, Options{Work: 10 * time.Microsecond, Distance: 200 * time.Millisecond}},
	} {
		for _, v.o.Available = range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, available %v", name, v.o.Available), func(t *testing.T) {
				v.o.Limit = 100
				c := newCrowded(t, v.o, v.held, 3, min(500, int(100*time.Millisecond/v.o.Work)))
				before, _ := c.counted()
				joined := c.join()
				for range 200 {
					c.signUp()
					c.wait(100 * time.Millisecond)
				}
				takes, lent := c.counted()
				leases := float64(3 * v.held)
				t.Logf("%.2f takes and %.2f items for each lease, %d items queued, longest wait %v",
					float64(takes-before)/leases, float64(c.Items)/leases, c.Queued, c.longest)
				if !joined.ready || c.Refused > 0 || lent > 0 || c.Err != nil {
					t.Errorf("ready %v, %d refused, %d from own shares, %v", joined.ready, c.Refused, lent, c.Err)
				}
				if float64(c.Items) > 2.5*leases || c.Queued > 4096 {
					t.Errorf("%d items for %.0f leases, and %d were queued at a node", c.Items, leases, c.Queued)
				}
			})
		}
	}
}

// Leases that were used since their last take ask for a refill when they are presented. Nobody waits for that, so their
// owners must not ask all other nodes about them.
func TestRefillsCauseNoInquiries(t *testing.T) {
	const held = 1500
	c := newCrowded(t, Options{Limit: 1000, Available: true, Work: 500 * time.Microsecond}, held, 3, 200)
	for k := range held {
		for _, n := range c.nodes {
			c.sendTo(n, k)
		}
	}
	c.wait(5 * time.Second)
	joined := c.join()
	c.wait(10 * time.Second)
	if !joined.ready || c.Inquiries > 0 {
		t.Errorf("ready %v after %d inquiries", joined.ready, c.Inquiries)
	}
}

// Each table has the row of a process that has ended, which its keepers send to those of the new term. The quotas are
// used up, so a row that came too late would show.
func TestRowsOfEndedProcessesDoNotFloodTheOwners(t *testing.T) {
	long.Test(t)
	const held, signUps = 5000, 100
	c := newCrowded(t, Options{Limit: 3, Work: 300 * time.Microsecond}, held, 3, 300)
	c.nodes[2].upgrade()
	c.wait(20 * time.Second)
	c.Items, c.Queued = 0, 0
	c.join()
	for i := range signUps {
		c.signUp()
		c.sendTo(c.nodes[i%2], held-1-i)
		c.wait(100 * time.Millisecond)
	}
	c.wait(time.Second)
	t.Logf("%.2f items for each quota, %d items queued, longest wait %v", float64(c.Items)/held, c.Queued, c.longest)
	// A quota has two takes with copy and reply at most, and two nodes send its rows to two that confirm them.
	if c.Admitted != 3*held+signUps || c.Items > 14*held || c.Queued > 4096 {
		t.Errorf("%d admitted, want %d; %d items, of which %d were queued at a node",
			c.Admitted-3*held, signUps, c.Items, c.Queued)
	}
}

// The quotas are used up, a third of each by a process that has ended. The new owners hear of the last keys last.
// The whole term takes more than 4 s.
func TestOwnersGrantSingleKeysWhileNodesPresent(t *testing.T) {
	long.Test(t)
	const held = 6000
	c := newCrowded(t, Options{Limit: 3, Available: true, Work: 300 * time.Microsecond}, held, 3, 300)
	c.nodes[2].upgrade()
	c.wait(20 * time.Second)
	c.join()
	for i := range 300 {
		c.signUp()
		c.sendTo(c.nodes[i%2], held-1-i)
		c.wait(40 * time.Millisecond)
	}
	if _, lent := c.counted(); c.Admitted != 3*held+300 || lent > 0 || c.longest > 3*time.Second {
		t.Errorf("%d admitted, want 300; %d from own shares, longest wait %v", c.Admitted-3*held, lent, c.longest)
	}
	t.Logf("longest wait %v", c.longest)
}

// However long the nodes present their leases, the default mode rejects nobody below the quota. No inquiry arrives.
func TestTheOwnShareAnswersWhenATermTakesTooLong(t *testing.T) {
	long.Test(t)
	c := newCrowded(t, Options{Limit: 100, Available: true, Work: time.Millisecond, LosesInquiries: true}, 7000, 3, 200)
	c.join()
	for range 250 {
		c.signUp()
		c.wait(100 * time.Millisecond)
	}
	if _, lent := c.counted(); c.Refused > 0 || lent == 0 || c.Err != nil {
		t.Errorf("%d refused, %d from own shares, longest wait %v, %v", c.Refused, lent, c.longest, c.Err)
	}
}

// A process has only a moment to return its tokens before an upgrade. Its successor must report the rest.
func TestAnUpgradeWithManyQuotasLosesNoTokens(t *testing.T) {
	const held, limit = 1500, 1000
	c := newCrowded(t, Options{Limit: limit, Distance: 100 * time.Millisecond}, held, 1, 200)
	c.wait(5 * time.Minute) // all uses are reported
	c.nodes[0].upgrade()
	c.wait(10 * time.Second)
	for k := held - 5; k < held; k++ {
		for range limit {
			c.sendTo(c.nodes[1], k)
			c.wait(20 * time.Millisecond)
		}
		c.wait(time.Second)
		if got := len(c.admits[k]); got != limit {
			t.Errorf("key %d has %d admissions, want %d", k, got, limit)
		}
	}
}

// Only the first node knows that the quotas are used up, and it needs longer than lease.FenceDown to say so.
func TestRedisGrantsNothingWhileANodePresents(t *testing.T) {
	long.Test(t)
	const held = 8000
	c := newCrowded(t, Options{Seed: 1, Limit: 1, Redis: true, Distance: 300 * time.Millisecond}, held, 1, 200)
	c.redis.forget()
	for i := range 300 {
		c.sendTo(c.nodes[1], held-1-i)
		c.wait(100 * time.Millisecond)
	}
	refused := c.Refused
	c.signUp()
	c.wait(5 * time.Second)
	if c.Err != nil || c.Admitted != held+1 {
		t.Errorf("%d admitted, want %d, with a new tenant after %d refusals: %v", c.Admitted, held+1, refused, c.Err)
	}
}
