package sim

import (
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/loadtest/limits/life"
)

// Each test in this file stages one race, and demands more than the rules of a life would after such a fault.

// ask sends a request for the first key to one node.
func (c *cluster) ask(n *node, cost int64) life.Status {
	_, r := c.charge(n, 0, c.limit, cost)
	return r.Status
}

// askOften sends so many cheap requests to one node, and returns how many are admitted.
func (c *cluster) askOften(n *node, requests int) (admitted int) {
	for range requests {
		if c.ask(n, 1) == life.Admitted {
			admitted++
		}
	}
	return admitted
}

// until lets the events happen up to the first one after which a condition holds.
func (c *cluster) until(so func() bool) {
	c.t.Helper()
	for end := c.now + int64(time.Minute); !so(); {
		if !c.step(end) {
			c.t.Fatal("the awaited moment has not come within a minute")
		}
	}
}

// A tenant that gets quota-exceeded would spend its credits.
func TestTheEndOfAnOutageDoesNotLookLikeAUsedUpQuota(t *testing.T) {
	long.Test(t)
	for away := time.Second; away < 3*time.Second; away += 250 * time.Millisecond {
		c := newCluster(t, life.Life{Nodes: 3, Redis: true, Strict: true})
		c.limit.Tokens = 150
		n := c.running[0]
		c.ask(n, 1) // its report waits for Redis
		n.noRedis = true
		c.after(away, func() { n.noRedis = false })
		status := c.ask(n, 1)
		for end := c.now + int64(10*time.Second); status == life.Unknown && c.now < end; {
			c.Wait(5 * time.Millisecond)
			status = c.ask(n, 1)
		}
		if status != life.Admitted {
			t.Errorf("Redis is away for %v: the second of 150 requests gets %s", away, status)
		}
	}
}

// A node asks for leases just as a term moves their keys, drops the replies of the former owners, and stops.
func TestAGrantThatIsLostWithItsTermIsNotWrittenOff(t *testing.T) {
	long.Test(t)
	const keys = 12
	for seed := range uint64(4) {
		c := newCluster(t, life.Life{Seed: seed, Nodes: 4, Strict: true})
		c.limit.Tokens = 400
		leader, asker := c.running[0], c.running[3]
		term := leader.node.TermID()
		c.Busy = 25 * time.Millisecond
		c.Begin(life.Change{Kind: life.AddNodes, Nodes: []int{0, 1}})
		c.until(func() bool { return leader.node.TermID() != term })
		admitted := make([]int, keys)
		for k := range keys {
			asker.bucket(k, c.limit).request(&request{cost: 1, done: func(ok bool) {
				if ok {
					admitted[k]++
				}
			}})
		}
		asker.flush()
		asker.leave()
		c.running = append(c.running[:3], c.running[4:]...)
		c.settle()
		c.Busy = 0
		c.change(life.RestartAll)
		if c.Err != nil {
			t.Fatalf("seed %d: %v", seed, c.Err)
		}
		for k := range keys {
			c.wantLeft(k, 400-admitted[k])
		}
	}
}

// The first node of a move finds an empty Redis, which then times out. The other nodes still have the old one.
func TestNoTermBeginsInANewRedisThatTimesOut(t *testing.T) {
	long.Test(t)
	for first := range 3 {
		c := newCluster(t, life.Life{Nodes: 3, Redis: true, Strict: true})
		served := c.spend(0, 30)
		next := &redis{w: c.Simulation, up: true}
		next.forget()
		n := c.running[first]
		former := n.node
		n.configured = next
		n.upgrade()
		c.until(func() bool { return n.node != former && n.node.Counts().RedisOKs > 0 })
		n.noRedis = true
		c.Wait(60 * time.Millisecond)
		n.noRedis = false
		c.Wait(2 * time.Second)
		if next.termID != 0 {
			t.Errorf("node %d has begun a term in a Redis that the other two lack", first)
		}
		c.wantLeft(0, 1000-served)
	}
}

// Only Redis can keep the last uses of a node that gets no replies from it, so the node tries for three more seconds.
func TestAStopOutlastsALongBackoffFromRedis(t *testing.T) {
	long.Test(t)
	for _, before := range []time.Duration{3 * time.Second, 4 * time.Second, 5 * time.Second} {
		c := newCluster(t, life.Life{Nodes: 4, Redis: true})
		n := c.running[3]
		served := c.askOften(n, 1)
		n.noRedis = true
		served += c.askOften(n, 5)
		c.Wait(before)
		c.after(2700*time.Millisecond, func() { n.noRedis = false })
		c.change(life.RemoveNodes, 3)
		c.Wait(30 * time.Second)
		c.wantLeft(0, 1000-served)
	}
}

func TestTheLastNodesOutlastATimeoutOfRedisWhenTheyStop(t *testing.T) {
	c := newCluster(t, life.Life{Nodes: 3, Redis: true})
	served := c.spend(0, 3)
	c.configured.up = false
	served += c.spend(0, 15)
	c.after(500*time.Millisecond, func() { c.configured.up = true })
	for _, n := range c.running {
		n.leave()
	}
	c.Wait(8 * time.Second)
	c.bootAll(true, c.running)
	c.then(c.calmFor(30 * time.Second))
	c.advance()
	c.settle()
	c.wantLeft(0, 1000-served)
}

func TestARecallIsRepeatedUntilItArrives(t *testing.T) {
	c := newCluster(t, life.Life{Nodes: 3, Redis: true, Strict: true})
	holder, asker := c.running[0], c.running[1]
	served := c.askOften(holder, 1)
	c.Wait(time.Second)
	if c.ask(asker, 960) != life.Admitted {
		t.Fatal("the costly request was rejected")
	}
	asker.oneWay[holder.id] = true
	c.after(70*time.Millisecond, func() { asker.oneWay[holder.id] = false })
	if served += 960 + c.askOften(asker, 39); served != 1000 {
		t.Errorf("%d of 1000 were served", served)
	}
}

// Nodes notice old data by a heartbeat that Redis lacks, and each of them misses the first reply that shows this.
func TestOldDataOfRedisIsNoticedAlthoughItsFirstRepliesAreLate(t *testing.T) {
	c := newCluster(t, life.Life{Nodes: 3, Redis: true, Strict: true})
	served := c.spend(0, 30)
	snapshot := c.configured.snapshot()
	served += c.spend(0, 300)
	c.change(life.Upgrade, 0, 1, 2) // only the copies have the uses of these processes
	*c.configured = *snapshot
	c.redisLate = 1
	c.Wait(600 * time.Millisecond)
	c.redisLate = 0
	c.Wait(5 * time.Second)
	c.wantLeft(0, 1000-served)
}

// Near the end of a quota, the reply to a take grants nothing that would cause another take.
func TestAStoppingNodeReportsWhatItReturnsDuringATake(t *testing.T) {
	for used := 840; used < 960; used += 20 {
		c := newCluster(t, life.Life{Nodes: 4, Redis: true, Strict: true})
		n := c.running[3]
		served := c.askOften(n, 1)
		served += c.askOften(c.running[0], used)
		c.Wait(time.Second)
		takes := func() uint64 { return n.node.Counts().Takes + n.node.Counts().Reports }
		for before := takes(); takes() == before; {
			served += c.askOften(n, 1)
			next := c.now + int64(100*time.Millisecond)
			c.until(func() bool { return takes() > before || c.now >= next })
		}
		n.leave()
		c.running = c.running[:3]
		c.Wait(5 * time.Second)
		c.wantLeft(0, 1000-served)
	}
}

// Joining nodes have no vote yet, so the three voters are fewer than half of the members.
func TestThreeVotersServeWhileFourNodesJoin(t *testing.T) {
	for seed := range uint64(4) {
		c := newCluster(t, life.Life{Seed: seed, Nodes: 3, Strict: true})
		c.change(life.RestartAll)
		c.Busy = time.Duration(seed) * 10 * time.Millisecond
		c.Begin(life.Change{Kind: life.AddNodes, Nodes: []int{0, 1, 2, 3}})
		for k := 0; len(c.steps) > 0; k++ {
			if _, r := c.charge(c.running[k%3], k, c.limit, 1); r.Status != life.Admitted {
				t.Fatalf("seed %d: a tenant's first request gets %s", seed, r.Status)
			}
			c.Wait(10 * time.Millisecond)
		}
	}
}

// Two nodes are a majority, but one of them has lost its disk, and the calls of the third time out.
func TestAnEmptyRedisWaitsForTheSavedCountsOfAllNodes(t *testing.T) {
	const keys = 12
	for _, strict := range []bool{false, true} {
		c := newCluster(t, life.Life{Nodes: 3, Strict: strict})
		c.limit.Tokens = 1
		first, lost, late := c.running[0], c.running[1], c.running[2]
		for k := range keys {
			c.charge(lost, k, c.limit, 1)
		}
		c.stop(c.running...)
		c.advance()
		c.settle()
		c.redis.up = true
		for _, n := range c.running {
			n.configured = &c.redis
		}
		lost.disk = nil
		late.noRedis = true
		lost.boot() // alone, it begins a term that expects no other process
		c.Wait(200 * time.Millisecond)
		first.boot()
		late.boot()
		c.until(func() bool { return first.node.TermID() != 0 })
		c.after(time.Second, func() { late.noRedis = false })
		c.until(func() bool { return first.node.Ready(first.clock()) })
		for k := range keys {
			if _, r := c.charge(first, k, c.limit, 1); r.Status == life.Admitted {
				t.Errorf("strict %v: key %d was used up, and is served again", strict, k)
			}
		}
	}
}

// The third node can never present its counts, but Redis has had those of the first in this term.
func TestARestartDoesNotWaitForANodeThatLacksRedis(t *testing.T) {
	c := newCluster(t, life.Life{Nodes: 3, Redis: true, Strict: true})
	first, second, cutOff := c.running[0], c.running[1], c.running[2]
	c.spend(0, 30)
	cutOff.noRedis = true
	c.configured.forget()
	c.Wait(recoversWithin)
	for k := range 12 { // so that its journal has counts
		c.charge(first, 100+k, c.limit, 1)
	}
	c.Wait(2 * time.Second)
	c.stop(first)
	c.advance()
	c.settle()
	first.boot()
	for k := range 10 {
		c.Wait(time.Second)
		if _, r := c.charge(second, 1+k, c.limit, 1); r.Status != life.Admitted {
			t.Fatalf("after %d s, a healthy node responds with %+v", k+1, r)
		}
	}
}
