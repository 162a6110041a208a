package sim

import (
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter/lease"
)

// Nodes write checkpoints and give up upgrades, which costs no quota. Meanwhile there is one fault: processes crash and
// load their journals, or a machine stands still.
func TestInterruptionsKeepTheLimit(t *testing.T) {
	long.Test(t)
	eachSeed(t, 2*len(interruptions), interruptionsShare, func(t *testing.T, seed uint64) {
		if err := playInterruptions(seed); err != nil {
			t.Errorf("%s: %v", interruptionOf(seed).name, err)
		}
	})
}

// A machine sleeps until the write-off of its lease has ended. When it wakes up, Redis has no majority, so the node
// does not notice its fence, and asks as the incarnation that it was.
func TestANodeWhoseLeaseWasReclaimedStartsAnew(t *testing.T) {
	c := startTenants(Options{Nodes: 3, Redis: true})
	defer c.close()
	x, sleeper := c.add(lease.Limit{Tokens: 1000, Window: 20 * time.Second}), c.nodes[0]
	c.ask(x, sleeper)
	c.wait(time.Second)
	c.during(loggedFault{nodes: 1}, func() {
		sleeper.paused = true
		x.load = 2
		c.keepSending(x, busyFor)
		c.wait(time.Minute)
		c.nodes[1].paused, c.nodes[2].paused = true, true
		c.wait(3 * time.Second)
		sleeper.paused = false
		c.wait(time.Second)
		c.nodes[1].paused, c.nodes[2].paused = false, false
	})
	c.wait(recoversWithin + 30*time.Second)
	if verdicts := sleeper.node.Counts().Reclaimed; verdicts != 1 || c.Err != nil {
		t.Errorf("%d verdicts Reclaimed, want 1: %v", verdicts, c.Err)
	}
}

// A node wakes up after its fence, and sends a tenant's first take. It starts anew before the grant arrives.
func TestAGrantThatArrivesAfterTheFenceGoesBack(t *testing.T) {
	c := startTenants(Options{Nodes: 3, Redis: true})
	defer c.close()
	x, sleeper := c.add(lease.Limit{Tokens: 1000, Window: time.Hour}), c.nodes[0]
	c.during(loggedFault{nodes: 1}, func() {
		sleeper.paused = true
		c.wait(15 * time.Second)
		sleeper.paused = false
		c.ask(x, sleeper)
	})
	c.wait(recoversWithin)
	c.send(x, 1050)
	c.wantAdmitted(t, x, 1000)
}

// interruption is the fault of a run. It returns when the fault is over.
type interruption struct {
	name      string
	window    time.Duration
	withRedis float64 // share of the runs
	play      func(*tenants)
}

var interruptions = []interruption{
	{"no fault", time.Hour, 0.5, func(*tenants) {}},
	{"all nodes crash", time.Hour, 0.5, (*tenants).crashAll},
	{"one node crashes", time.Hour, 0.5, (*tenants).crashOne},
	{"a successor hangs", time.Hour, 0.5, (*tenants).hangSuccessor},
	{"machines are suspended", 20 * time.Second, 0.8, (*tenants).suspend},
	{"a reply of Redis is late", time.Hour, 1, (*tenants).stallReply},
}

func interruptionOf(seed uint64) interruption { return interruptions[seed%uint64(len(interruptions))] }

// busyFor is the time in which a tenant with a load of 1 uses its quota, unless its window is shorter.
const busyFor = time.Minute

func playInterruptions(seed uint64) error {
	fault := interruptionOf(seed)
	c := drawTenants(seed, fault.withRedis)
	defer c.close()
	for range 4 {
		t := c.addProbed(fault.window)
		t.load = oneOf(c.dice, 0.3, 0.6, 1.5)
		c.keepSending(t, busyFor)
		if c.dice.IntN(2) == 0 { // then only a checkpoint has its last uses
			c.after(c.between(5*time.Second, 15*time.Second), func() { t.load = 0 })
		}
	}
	if c.dice.IntN(3) == 0 {
		c.addCrowd()
	}
	c.wait(c.between(5*time.Second, 20*time.Second))
	for range c.dice.IntN(3) {
		c.giveUpUpgrade(c.anyNode())
	}
	for _, n := range c.nodes {
		c.after(c.between(0, time.Second), func() { n.checkpoint(c.between(time.Millisecond, 400*time.Millisecond)) })
	}
	c.wait(c.between(0, 3*time.Second))
	c.noteChange(noNode, "a fault begins:", fault.name)
	fault.play(c)

	c.clearUp()
	c.wait(recoversWithin)
	for _, t := range c.probed {
		t.load = 0
	}
	if fault.window < time.Hour {
		c.wait(fault.window)
	}
	for _, t := range c.probed {
		for range t.newest().Tokens * 11 / 10 {
			c.ask(t, c.anyNode())
			c.wait(2 * time.Millisecond)
		}
	}
	c.wait(time.Second)
	return c.Err
}

// addProbed adds a tenant that asks for more than its quota at the end.
func (c *tenants) addProbed(window time.Duration) *tenant {
	t := c.add(lease.Limit{Tokens: oneOf[int64](c.dice, 60, 450, 1000), Window: window})
	c.probed = append(c.probed, t)
	return t
}

// addCrowd adds so many tenants that a checkpoint has several parts.
func (c *tenants) addCrowd() {
	for range 700 {
		t := c.add(lease.Limit{Tokens: 10, Window: time.Hour})
		for _, n := range c.nodes {
			c.after(c.between(0, 4*time.Second), func() { c.ask(t, n) })
		}
	}
}

// giveUpUpgrade lets a successor fail at once. The node must then serve from leases again: by the manual, a request of
// a large quota waits only if it is the tenant's first at that node.
func (c *tenants) giveUpUpgrade(n *node) {
	c.noteChange(n.id, "begins", "an upgrade that fails")
	n.failUpgrade(c.between(20*time.Millisecond, 200*time.Millisecond))
	c.wait(time.Second)
	t := c.add(lease.Limit{Tokens: 10_000, Window: time.Hour})
	for i := range 5 {
		if waits := c.ask(t, n); waits && i > 0 && !c.stormy {
			c.failFor(t, "request %d waits at node %d, which has given up an upgrade", i+1, n.id)
		}
		c.wait(200 * time.Millisecond)
	}
}

// during plays a fault.
func (c *tenants) during(f loggedFault, play func()) {
	c.logFault(f, untilRepaired)
	play()
	c.logRepair()
}

// crash kills nodes, and starts them again with their disks.
func (c *tenants) crash(nodes ...*node) {
	for _, n := range nodes {
		n.end()
	}
	c.wait(c.between(0, 8*time.Second))
	for _, n := range nodes {
		c.after(c.between(0, time.Second), n.boot)
	}
	c.wait(time.Second)
}

// crashAll is a power cut, in which Redis may lose its data, too. The disks have the counts either way.
func (c *tenants) crashAll() {
	c.during(loggedFault{nodes: c.Nodes}, func() {
		if c.dice.IntN(2) == 0 {
			c.redis.forget()
		}
		c.crash(c.nodes...)
	})
}

func (c *tenants) crashOne() {
	c.during(loggedFault{nodes: 1}, func() { c.crash(c.anyNode()) })
}

// hangSuccessor gives up an upgrade so late that the node may have fenced itself, and the others have dropped it.
func (c *tenants) hangSuccessor() {
	c.during(loggedFault{nodes: 1}, func() {
		hangs := c.between(time.Second, 40*time.Second)
		c.anyNode().failUpgrade(hangs)
		c.wait(hangs + time.Second)
	})
}

// suspend stops a machine until its tokens may have been reclaimed. It gets requests before its timers have run. The
// other machines may stand still just then, so that Redis replies to its takes without a majority.
func (c *tenants) suspend() {
	c.during(loggedFault{nodes: 1}, func() {
		first := c.anyNode()
		first.paused = true
		for _, t := range c.probed[:2] {
			t.load *= 4 // so the tokens of the sleeping node are wanted
		}
		c.wait(oneOf[time.Duration](c.dice, 5, 15, 30, 60, 70, 80) * time.Second)
		if c.dice.IntN(3) > 0 {
			for _, n := range c.nodes {
				n.paused = true
			}
			c.wait(c.between(2*time.Second, 5*time.Second))
		}
		first.paused = false
		c.addProbed(c.probed[0].newest().Window) // its first take is in flight when the node notices its fence
		for _, t := range c.probed {
			c.ask(t, first)
		}
		c.wait(c.between(0, 2*time.Second))
		for _, n := range c.nodes {
			n.paused = false
		}
	})
}

// stallReply keeps a reply of Redis from a node for seconds. Redis loses its data meanwhile, so a new term begins.
// If it is also down for a while, owners take over and hand back, and the node hears of these terms before the reply.
func (c *tenants) stallReply() {
	c.during(loggedFault{redis: true}, func() {
		n, stall := c.anyNode(), c.between(time.Second, 20*time.Second)
		n.stall = stall
		c.ask(c.addProbed(time.Hour), n)
		c.wait(c.between(0, time.Second))
		c.redis.forget()
		c.redis.up = false
		c.wait(oneOf(c.dice, 0, 3*time.Second, 3*time.Second))
		c.redis.up = true
		c.wait(stall)
	})
}
