package sim

import (
	"maps"
	"slices"
	"time"

	"sluice/loadtest/limits/life"
)

// lifeCluster is a simulation as a life.Cluster. It stands in for what the gateway does around the limiter: the choice of
// a tier, the turn to credits and overage, and the database.
type lifeCluster struct {
	*Simulation
	tenants []*lifeTenant
	running []*node
	steps   []step // of the change in progress

	oldJournal  oldJournal
	snapshot    *redis // of the configured server; nil: it has none
	requests    int    // since it was configured
	lateUntilNS int64
	weather     weather

	tiers, formerTiers     map[string]life.Tier
	version, formerVersion uint64
	edited                 map[*node]bool // those with the edit; nil: all
}

// oldJournal is a copy of a disk, with the clock of its machine.
type oldJournal struct {
	disk   []byte
	offset int64
	drift  float64
}

// step is one part of a change. It is called until it returns true.
type step func() bool

type lifeTenant struct {
	life.Tenant
	tokens   []string
	seen     map[*node]int // the newest token that a node has seen
	stored   int           // the newest token in the database
	operator string
	version  uint64 // of the operator's change

	usedCredit     int64
	savedCredit    int64 // in the database
	waived, billed int64
}

// databaseLag is how long a change takes to reach other nodes through the database.
const databaseLag = 500 * time.Millisecond

func startLife(l life.Life) *lifeCluster { return startLifeIn(l, weather{}) }

func startLifeIn(l life.Life, w weather) *lifeCluster {
	c := &lifeCluster{tiers: life.Tiers(), weather: w}
	c.Simulation = start(Options{
		Seed: l.Seed, Nodes: life.MinNodes, Redis: l.Redis, Available: !l.Strict, Calm: true, Disks: true,
		Drift: w.drift,
	})
	for len(c.nodes) < l.Nodes {
		c.join()
	}
	c.running = slices.Clone(c.nodes)
	for _, t := range l.Tenants {
		c.tenants = append(c.tenants, &lifeTenant{Tenant: t, tokens: []string{t.Tier}, seen: map[*node]int{}})
	}
	c.steps = []step{c.calmFor(time.Second)}
	c.advance()
	return c
}

func (c *lifeCluster) Wait(d time.Duration) { c.wait(d) }

func (c *lifeCluster) Settled() (bool, error) { return len(c.steps) == 0, c.Err }

func (c *lifeCluster) Billed(tenant int) (int64, error) { return c.tenants[tenant].billed, nil }

// advance does the steps of a change, each as soon as the one before is done.
func (c *lifeCluster) advance() {
	for len(c.steps) > 0 && c.steps[0]() {
		c.steps = c.steps[1:]
	}
	if len(c.steps) > 0 {
		c.after(50*time.Millisecond, c.advance)
	}
}

func (c *lifeCluster) then(steps ...step) { c.steps = append(c.steps, steps...) }

func once(do func()) step {
	return func() bool {
		do()
		return true
	}
}

func (c *lifeCluster) pause(d time.Duration) step { return c.holdsFor(d, func() bool { return true }) }

func (c *lifeCluster) holdsFor(d time.Duration, so func() bool) step {
	var sinceNS int64
	return func() bool {
		if sinceNS == 0 || !so() {
			sinceNS = c.now
		}
		return c.now-sinceNS >= int64(d)
	}
}

// calmFor waits until the configured authority has granted at every node for a time.
func (c *lifeCluster) calmFor(d time.Duration) step {
	return c.holdsFor(d, func() bool {
		return c.late == 0 && !slices.ContainsFunc(c.running, func(n *node) bool {
			grants := n.ready && n.node.Ready(n.clock()) && n.node.Joined()
			return !grants || (n.node.Authority() == "redis") != (c.configured != nil)
		})
	})
}

func (c *lifeCluster) nextVersion() uint64 { return uint64(c.now / 1e6) }

func (c *lifeCluster) Begin(change life.Change) {
	c.noteChange(noNode, "a change begins:", change)
	var chosen []*node
	for _, i := range change.Nodes {
		chosen = append(chosen, c.running[i%len(c.running)])
	}
	switch change.Kind {
	case life.AddNodes:
		for range chosen {
			c.running = append(c.running, c.join())
		}
	case life.RemoveNodes:
		c.running = slices.DeleteFunc(c.running, func(n *node) bool { return slices.Contains(chosen, n) })
		c.stop(chosen...)
	case life.ReplaceNodes:
		for _, n := range chosen {
			c.restart(true, n)
		}
	case life.Upgrade:
		c.upgradeInTurn(0, chosen...)
	case life.UpgradeAndDrain:
		c.upgradeInTurn(gracePeriod, chosen...)
	case life.KillDrained:
		c.killInDrain(chosen[0], c.holdsFor(time.Second, func() bool { return chosen[0].announced }))
	case life.KillDraining:
		c.killInDrain(chosen[0], c.pause(time.Duration(c.rnd.IntN(4))*50*time.Millisecond))
	case life.LoseDisk:
		c.kill(chosen)
		chosen[0].disk = nil
	case life.RestartLoseDisk:
		c.stop(c.running...)
		c.then(once(func() { chosen[0].disk = nil }))
		c.bootAll(false, c.running)
	case life.OldRedis:
		c.restoreSnapshot()
	case life.RestartFlushed:
		c.stop(c.running...)
		c.then(once(c.configured.forget))
		c.bootAll(false, c.running)
	case life.LateMessages:
		c.delayMessages()
	case life.SaveJournal:
		n := chosen[0]
		c.stop(n)
		c.then(once(func() { c.oldJournal = oldJournal{slices.Clone(n.disk), n.offset, n.drift} }))
		c.bootAll(false, chosen)
	case life.OldJournal:
		n := chosen[0]
		c.stop(n)
		c.then(once(func() { n.disk, n.offset, n.drift = c.oldJournal.disk, c.oldJournal.offset, c.oldJournal.drift }))
		c.bootAll(false, chosen)
	case life.RestartAll:
		c.restart(false, c.running...)
	case life.ReplaceAll:
		c.saveCreditsAtOnce()
		c.restart(true, c.running...)
	case life.KillNode:
		c.kill(chosen)
	case life.KillAll:
		c.kill(c.running)
	case life.AddRedis, life.RemoveRedis, life.MoveRedis:
		c.changeRedis(change)
	case life.FlushRedis:
		c.configured.forget()
		c.then(c.pause(time.Second))
	case life.KillRedis:
		c.configured.up = false
		c.configured.forget()
		c.then(c.pause(4*time.Second), once(func() { c.configured.up = true }))
	case life.TierByToken:
		t := c.tenants[change.Tenant]
		t.tokens = append(t.tokens, change.Tier)
	case life.TierByOperator:
		t := c.tenants[change.Tenant]
		t.operator, t.version = change.Tier, c.nextVersion()
	case life.EditLimit:
		c.edit(change.Tier, change.Requests)
	}
	if change.Stormy {
		c.setStorm(c.weather.storm)
		c.then(c.pause(stormOutlasts), once(func() { c.setStorm(storm{}) }))
	}
	if change.Hurried {
		c.then(func() bool { return !slices.ContainsFunc(c.running, func(n *node) bool { return !n.ready }) })
		c.then(c.pause(200 * time.Millisecond)) // for the gossip
	} else {
		c.then(c.calmFor(2 * time.Second))
	}
	c.advance()
}

// killInDrain begins to stop a node, kills it after a step, and starts it again.
func (c *lifeCluster) killInDrain(n *node, until step) {
	n.drain()
	c.then(until, once(n.end), c.pause(time.Duration(c.rnd.Int64N(int64(8*time.Second)))))
	c.bootAll(false, []*node{n})
}

// snapshotAt is the number of requests after which a Redis server saves its only snapshot.
const snapshotAt = 50

// restoreSnapshot restarts Redis with old data: before owners take over, or afterwards.
func (c *lifeCluster) restoreSnapshot() {
	server := c.configured
	server.forget()
	if c.snapshot != nil {
		*server = *c.snapshot.snapshot()
	}
	server.up = false
	away := []time.Duration{600 * time.Millisecond, 600 * time.Millisecond, 4 * time.Second}[c.rnd.IntN(3)]
	c.then(c.pause(away), once(func() { server.up = true }), c.pause(time.Second))
}

// delayMessages overloads the cluster. That lasts into the next change, if this one is hurried.
func (c *lifeCluster) delayMessages() {
	const lasts = 12 * time.Second
	c.late = time.Duration(20+c.rnd.IntN(180)) * time.Millisecond
	c.lateUntilNS = c.now + int64(lasts)
	c.when(func() bool { return c.now >= c.lateUntilNS }, func() { c.late = 0 })
	c.then(c.pause(lasts / 4))
}

// stop stops nodes in order. Their signals come a moment apart.
func (c *lifeCluster) stop(nodes ...*node) {
	c.then(once(func() {
		for _, n := range nodes {
			n.ready, n.leaving = false, true
			c.after(time.Duration(c.rnd.Int64N(int64(300*time.Millisecond))), func() {
				c.when(func() bool { return !n.hasRequests() }, n.leave)
			})
		}
	}))
	c.then(func() bool { return !slices.ContainsFunc(nodes, func(n *node) bool { return n.alive }) })
}

func (n *node) hasRequests() bool {
	for _, b := range n.buckets {
		if len(b.waiting) > 0 {
			return true
		}
	}
	return false
}

// bootAll starts nodes within a second, and waits until they are ready.
func (c *lifeCluster) bootAll(emptyFolders bool, nodes []*node) {
	c.then(once(func() {
		for _, n := range nodes {
			if emptyFolders {
				n.disk = nil
			}
			c.after(time.Duration(c.rnd.Int64N(int64(time.Second))), n.boot)
		}
	}))
	c.then(func() bool { return !slices.ContainsFunc(nodes, func(n *node) bool { return !n.alive || !n.ready }) })
}

func (c *lifeCluster) restart(emptyFolders bool, nodes ...*node) {
	c.stop(nodes...)
	c.bootAll(emptyFolders, nodes)
}

func (c *lifeCluster) kill(nodes []*node) {
	for _, n := range nodes {
		n.end()
	}
	c.then(c.pause(time.Duration(c.rnd.Int64N(int64(8 * time.Second)))))
	c.bootAll(false, nodes)
}

func (c *lifeCluster) upgradeInTurn(drain time.Duration, nodes ...*node) {
	for _, n := range nodes {
		c.then(func() bool { return !n.hasRequests() }, once(func() { n.upgradeAndDrain(drain) }), c.pause(time.Second))
		c.then(func() bool { return !n.paused })
	}
}

func (c *lifeCluster) changeRedis(change life.Change) {
	c.configured = nil
	c.snapshot, c.requests = nil, 0
	if change.Kind != life.RemoveRedis {
		c.configured = &redis{w: c.Simulation, up: true}
		c.configured.forget()
	}
	for _, n := range c.running {
		n.configured = c.configured
		if change.ByRestart {
			c.restart(false, n)
		} else {
			c.upgradeInTurn(0, n)
		}
	}
}

func (c *lifeCluster) edit(name string, requests int64) {
	c.formerTiers, c.formerVersion = c.tiers, c.version
	c.tiers, c.version = maps.Clone(c.tiers), c.nextVersion()
	t := c.tiers[name]
	t.Requests = requests
	c.tiers[name] = t
	c.edited = map[*node]bool{c.running[0]: true}
	c.then(c.pause(3*time.Second), once(func() { c.edited = nil }))
}
