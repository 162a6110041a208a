package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/limiter/lease"
)

// tenants is a cluster whose tenants have limits of their own, which may change. Each decision is judged: see
// tenants_judge_test.go.
type tenants struct {
	*Simulation
	dice   *rand.Rand // of the generator, so that the network's draws do not change its plan
	all    []*tenant
	probed []*tenant // see addProbed

	stormy bool // messages are lost or late
}

// tenant has one quota.
type tenant struct {
	key      int
	editions []*edition
	has      map[*node]*edition // the limit of the last request at each node
	hasNS    map[*node]int64    // since when
	load     float64            // its requests as a share of its newest limit
	quietNS  int64              // until when it sends none

	rejectedBy map[*node][]*edition // the limits in force when a request last waited in vain at each node
	rejectedNS map[*node]int64      // when that was
	admittedNS []int64
	keptFromNS int64 // earlier admissions have left a window that was in force
}

// edition is a limit that a tenant has had.
type edition struct {
	lease.Limit
	knownNS []int64 // from when on each node has it

	heldNS   int64           // when a node last had it, or the authority may not have heard of a later one
	heardNS  int64           // when a request with it last waited for the authority
	inLeases map[*node]int64 // admissions that only a lease from the time of a change explains
}

// clockSkew is the most by which a node's wall clock differs from that of Redis.
const clockSkew = 20 * time.Millisecond

// startTenants starts a cluster in calm weather, and waits until it is ready.
func startTenants(o Options) *tenants {
	o.Calm, o.Disks = true, true
	c := &tenants{Simulation: start(o), dice: rand.New(rand.NewPCG(o.Seed, 1))}
	c.setClocks()
	c.wait(warmUp)
	return c
}

// drawTenants draws a cluster and its weather. It has Redis in a share of the runs.
func drawTenants(seed uint64, withRedis float64) *tenants {
	dice := rand.New(rand.NewPCG(seed, 2))
	c := startTenants(Options{
		Seed: seed, Nodes: 3 + dice.IntN(3), Redis: dice.Float64() < withRedis, Available: dice.IntN(2) == 0,
		Drift: oneOf(dice, 0, 400e-6),
	})
	if dice.IntN(2) == 0 {
		c.stormy = true
		c.logOverload()
		c.Calm = dice.IntN(2) == 0
		c.Loss = oneOf(dice, 0, 0.02, 0.1)
		c.Busy = oneOf[time.Duration](dice, 1, 5, 30) * time.Millisecond
		c.Distance = oneOf[time.Duration](dice, 0, 0, 20, 150) * time.Millisecond
	}
	return c
}

// between returns a random time.
func (c *tenants) between(least, most time.Duration) time.Duration {
	return least + time.Duration(c.dice.Int64N(int64(most-least)))
}

func (c *tenants) anyNode() *node { return oneOf(c.dice, c.nodes...) }

// setClocks corrects the nodes' wall clocks every second, as NTP does.
func (c *tenants) setClocks() {
	for _, n := range c.nodes {
		skew := int64(clockSkew) * int64(n.id%3-1) * 9 / 10
		n.stepNS += c.redis.clock().UnixNS + skew - n.clock().UnixNS
	}
	c.after(time.Second, c.setClocks)
}

// clearUp ends the bad weather, and waits until the configured authority grants.
func (c *tenants) clearUp() {
	if c.stormy {
		c.Busy = 0
		c.repair()
		c.stormy = false
		c.overload.restNS = c.now + int64(recoversWithin)
	}
}

// add adds a tenant that sends no requests yet.
func (c *tenants) add(limit lease.Limit) *tenant {
	t := &tenant{
		key: len(c.all), has: map[*node]*edition{}, hasNS: map[*node]int64{},
		rejectedBy: map[*node][]*edition{}, rejectedNS: map[*node]int64{},
	}
	c.all = append(c.all, t)
	c.change(t, limit, 0)
	return t
}

// change gives a tenant another limit. One node has it at once, and the others within lag. It returns the first.
func (c *tenants) change(t *tenant, limit lease.Limit, lag time.Duration) *node {
	e := &edition{Limit: limit, inLeases: map[*node]int64{}}
	for range c.nodes {
		e.knownNS = append(e.knownNS, c.now+int64(c.between(lag/2, lag+1)))
	}
	first := c.anyNode()
	e.knownNS[first.id] = c.now
	t.editions = append(t.editions, e)
	if len(t.editions) > 1 {
		c.noteChange(first.id, "gets a limit:", limit)
	}
	return first
}

func (t *tenant) newest() *edition { return t.editions[len(t.editions)-1] }

// keepSending sends a tenant's requests at random times to random nodes, until its load is 0.
func (c *tenants) keepSending(t *tenant, period time.Duration) {
	if t.load == 0 {
		return
	}
	limit := t.newest()
	every := float64(min(limit.Window, period)) / (t.load * float64(limit.Tokens))
	c.after(time.Duration(c.dice.ExpFloat64()*every), func() { c.keepSending(t, period) })
	if c.now >= t.quietNS {
		c.ask(t, c.anyNode())
	}
}

// ask sends one request to a node, if that is ready. It reports whether the request has to wait.
func (c *tenants) ask(t *tenant, n *node) (waits bool) {
	if !n.alive || !n.ready || n.paused || n.held {
		return false
	}
	c.noteLimits(t)
	var e *edition
	for _, e = range slices.Backward(t.editions) {
		if e.knownNS[n.id] <= c.now {
			break
		}
	}
	if t.has[n] != e {
		t.has[n], t.hasNS[n] = e, c.now
	}
	c.noteLimits(t)
	sentNS := c.now
	tellsAuthority := time.Duration(c.now-t.hasNS[n]) > time.Second // no take with the former limit is in flight
	b, q := n.bucket(t.key, e.Limit), &request{cost: 1}
	q.done = func(admitted bool) {
		if b.p.ended() {
			return // the client gets no response
		}
		c.noteLimits(t)
		if admitted {
			c.judgeAdmission(t, n, e)
		} else {
			c.judgeRejection(t, n, e, sentNS, q.waits > 0)
		}
		if q.waits > 0 && tellsAuthority && !c.stormy {
			e.heardNS = c.now
		}
	}
	b.request(q)
	n.flush()
	return q.waits > 0
}

// failFor ends the run with the limits that a tenant has had, and the events until now.
func (c *tenants) failFor(t *tenant, format string, args ...any) {
	if c.Err != nil {
		return
	}
	limits := ""
	for _, e := range t.editions {
		limits += fmt.Sprintf("\n  from %v to %v on: %+v", sinceStart(slices.Min(e.knownNS)),
			sinceStart(slices.Max(e.knownNS)), e.Limit)
	}
	c.fail("tenant %d: %s%s\n%d nodes, Redis %v, available %v, stormy %v", t.key,
		fmt.Sprintf(format, args...), limits, c.Nodes, c.Redis, c.Available, c.stormy)
	c.Err = c.withHistory(c.Err)
}

func sinceStart(atNS int64) time.Duration {
	return (time.Duration(atNS) - time.Hour).Round(time.Millisecond)
}
