package sim

import (
	"fmt"
	"time"

	"sluice/loadtest/limits/life/excuse"
)

// bound is the most admissions of a key in a window.
type bound struct {
	most    int64
	window  time.Duration
	inFault bool // the window may have admissions from a fault or an overload
}

// leeway is an excuse for admissions above the limit. widen changes the bound of a key if it applies.
type leeway struct {
	excuse.Excuse
	widen func(s *Simulation, k int, b *bound)
}

const faultBound = "If a node, Redis or the network fails or is overloaded, sluice keeps serving, and can admit up " +
	"to twice the quota."

// leeways are the excuses of the simulation's judge. They take effect in this order.
var leeways = []leeway{
	{
		excuse.Rules("the authority's clock runs fast", "The authority's clock measures a window, so a clock that "+
			"runs fast shortens the window by as much."),
		func(s *Simulation, _ int, b *bound) { b.window = s.shortestWindow() },
	},
	{
		excuse.Excuse{Name: "default: a fault lasts until the cluster is at rest", Page: "guides/cluster.md",
			Sentences: []string{"The state is merged within half a minute of healing."}},
		func(s *Simulation, _ int, b *bound) { b.inFault = s.faultWithin(s.Window + recoversWithin) },
	},
	{
		excuse.Guide("default: twice the limit in a fault", faultBound),
		func(s *Simulation, k int, b *bound) {
			if s.Available && b.inFault {
				b.most += s.limit(k)
			}
		},
	},
	{
		excuse.Rules("default: a share for each restart", "A node restarts during a fault.",
			"By default, each restart lets it serve its share again, on top of twice the quota."),
		func(s *Simulation, k int, b *bound) {
			if s.Available && b.inFault {
				b.most += s.restartsInWindow() * (s.limit(k) / int64(s.Nodes))
			}
		},
	},
	{
		excuse.Rules("default: shares add to an even split", "The cluster splits into equal halves.",
			"By default, each half may serve the whole quota, and each node its share: three quotas in all."),
		func(s *Simulation, k int, b *bound) {
			if s.Available && b.inFault && s.splitNS > 0 && s.inWindow(s.splitNS) {
				b.most = max(b.most, min(b.most+s.sharesInWindow(k), 3*s.limit(k)))
			}
		},
	},
	{
		excuse.Rules("Redis's grants of which no copy is in reach",
			"The majority loses Redis and other nodes together, as in a partition or the outage of a zone.",
			"It does not count what Redis grants to those nodes in the next 2 s, which can be a whole quota.",
			"If it loses two nodes, it may also lack their earlier requests."),
		func(s *Simulation, k int, b *bound) { b.most += s.lostTokens(k, false) },
	},
	{
		excuse.Rules("Redis's grants that crashed nodes have forgotten",
			"A node crashes, and Redis fails later in the same window.",
			"If the network has lost the copies of that node's last lease, the lease can be spent again.",
			"Without `limits.durable`, an upgrade has the same effect as a crash if the node started less than 3 s "+
				"ago, or has not reached a majority since.",
			"So does the stop of a node that reaches no other.",
			"Nodes crash and lose their data directories, even one after another, and Redis fails later in the same window.",
			"The requests that those nodes had served may be forgotten, in `strict` too."),
		func(s *Simulation, k int, b *bound) { b.most += s.lostTokens(k, true) },
	},
	{
		excuse.Rules("the uses of the only owner",
			"The only owner crashes, while all other nodes are stopping or have just started.",
			"The requests that it has served itself may be forgotten, in `strict` too."),
		func(s *Simulation, k int, b *bound) { b.most += s.uncopiedInWindow(k) },
	},
	{
		excuse.Rules("a quota for a smaller side with a new process",
			"A node restarts or joins on a smaller side of a partition.",
			"That side may then serve one more quota, in `strict` too."),
		func(s *Simulation, k int, b *bound) { b.most += s.renewedSides() * s.limit(k) },
	},
	{
		excuse.Rules("a quota for a larger side that has lost all its data",
			"All nodes on the larger side of a partition restart at once, without their data directories.",
			"They begin as a new cluster, so a tenant may get a fresh quota, in `strict` too."),
		func(s *Simulation, k int, b *bound) { b.most += s.wipedSides() * s.limit(k) },
	},
}

// excuses counts the runs that have needed each leeway.
var excuses = func() *excuse.Tally {
	var all []excuse.Excuse
	for _, l := range leeways {
		all = append(all, l.Excuse)
	}
	return excuse.NewTally("the simulation's judge of windows", all...)
}()

// bound returns the bound of a key with some of the excuses.
func (s *Simulation) bound(k int, granted excuse.Set) bound {
	b := bound{most: s.limit(k), window: s.Window, inFault: s.faultWithin(s.Window)}
	for i := range leeways {
		if granted.Has(i) {
			leeways[i].widen(s, k, &b)
		}
	}
	return b
}

// noteCauses looks for the causes of the excuses that hold in both modes. It must precede bound.
func (s *Simulation) noteCauses() {
	s.noteLostGrants()
	s.noteServedSides()
}

// keeps reports whether the admissions of a key in the trailing window, or in its period, are within a bound.
func (s *Simulation) keeps(k int, b bound) bool {
	oneTooMany := len(s.admits[k]) - 1 - int(b.most)
	return oneTooMany < 0 || (!s.Calendar && s.admits[k][oneTooMany] <= s.now-int64(b.window))
}

// admitted records an admission and checks the limit.
func (s *Simulation) admitted(k int) {
	s.Admitted++
	s.admits[k] = append(s.admits[k], s.now)
	for !s.Calendar && s.admits[k][s.first[k]] <= s.now-int64(s.shortestWindow()) {
		s.first[k]++
	}
	count := int64(len(s.admits[k]) - s.first[k])
	s.Peak = max(s.Peak, count)
	if s.Available && s.faultWithin(s.Window+recoversWithin) {
		s.noteSplit(k, count)
		for _, n := range s.nodes {
			n.noteLent() // a node may spend much of its share between two ticks
		}
	}
	s.noteCauses()
	if s.excuses == nil {
		s.excuses = excuses.Begin()
	}
	if s.keeps(k, bound{most: s.limit(k), window: s.Window}) {
		return
	}
	passes := func(granted excuse.Set) bool { return s.keeps(k, s.bound(k, granted)) }
	if s.Bugs != (Bugs{}) && passes(excuse.All) {
		return // what a deliberate bug needs must not count
	}
	if !s.excuses.Check(passes) {
		s.Worst = max(s.Worst, count-s.bound(k, excuse.All).most)
		s.Err = fmt.Errorf("seed %d, %v: key %d has %d admissions in a window of %v, the limit is %d",
			s.Seed, time.Duration(s.now-int64(time.Hour)), k, count, s.Window, s.limit(k))
	}
}

// shortestWindow is a window by the fastest clock.
func (s *Simulation) shortestWindow() time.Duration {
	return time.Duration(float64(s.Window) * (1 - s.Drift))
}

func (s *Simulation) inWindow(atNS int64) bool { return atNS > s.now-int64(s.Window) }

// restartsInWindow is the number of ended processes that have spent of their own shares in the trailing window.
func (s *Simulation) restartsInWindow() (count int64) {
	for _, atNS := range s.restartedNS {
		if s.inWindow(atNS) {
			count++
		}
	}
	return count
}

// noteSplit notes an even split while a key is above its limit. The key may pass twice its limit only later in the
// window, when the nodes spend their shares because a half has lost its authority.
func (s *Simulation) noteSplit(k int, count int64) {
	s.mostLeft = max(s.mostLeft, s.countNodes(func(n *node) bool { return n.leaving }))
	if count > s.limit(k) && s.hasTwoAuthorities() {
		s.splitNS = s.now
	}
}

// hasTwoAuthorities reports whether nodes that cannot reach each other get tokens in different terms, as the halves of
// an even split do. Nodes that had left may have come back since the split began.
func (s *Simulation) hasTwoAuthorities() bool {
	served := func(n *node) bool {
		voters := len(s.nodes) - s.mostLeft
		if known := len(n.node.Voters()); known > 0 && s.presentSplit() != nil {
			voters = min(voters, known) // without nodes that have only just started
		}
		entitled := 2*n.sideSize() >= voters
		return entitled && n.alive && !n.paused && n.node.Ready(n.clock())
	}
	for _, a := range s.nodes {
		for _, b := range s.nodes {
			if a.node.TermID() != b.node.TermID() && !a.probes(b) && served(a) && served(b) {
				return true
			}
		}
	}
	return false
}

// sideSize is the number of running nodes on n's side of a split.
func (n *node) sideSize() int {
	return n.w.countNodes(func(o *node) bool { return o == n || (o.alive && n.probes(o)) })
}

func (s *Simulation) countNodes(counts func(*node) bool) (count int) {
	for _, n := range s.nodes {
		if counts(n) {
			count++
		}
	}
	return count
}

// sharesInWindow is the most that nodes can have spent of their own shares of a key in the trailing window.
func (s *Simulation) sharesInWindow(k int) (spent int64) {
	for _, n := range s.nodes {
		lent := n.unreadUses(k)
		if s.inWindow(n.lentNS) {
			lent += n.lent
		}
		spent += min(lent, s.limit(k)/int64(s.Nodes))
	}
	return spent
}

// noteLent notes how much a running process has spent of its own shares.
func (n *node) noteLent() {
	if lent := n.node.Counts().Lent; n.alive && lent != n.lent {
		n.lent, n.lentNS = lent, n.w.now
	}
}

// unreadUses is the number of uses of a key that are still in the bucket. Those of the share are not in lent yet.
func (n *node) unreadUses(k int) (uses int64) {
	if b := n.buckets[k]; b != nil && n.alive {
		uses = b.state().Unread
	}
	return uses
}
