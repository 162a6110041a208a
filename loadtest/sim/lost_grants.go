package sim

import (
	"slices"
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// grant is a grant of Redis. It is lost if the next authority begins without that Redis's data, and reaches neither
// the node that got it nor a copy. That takes a failure of Redis, and also one of that node just after the grant, or
// of both nodes with the copies.
type grant struct {
	key      lease.Key
	reply    core.Reply
	tokens   int64
	node     *node // that got it
	atNS     int64
	identity uint64  // of Redis
	keepers  []*node // to which the node could send a copy
	trusting []*node // the running nodes that cannot know yet that this node is cut off, if it is
	blank    []*node // that have crashed since, and may have forgotten it
}

// noticedAfter is the time from a cut until the other nodes have read in Redis that a node is cut off, or until their
// votes there have expired. The gossip notes a contact only at every third tick.
const noticedAfter = lease.QuorumFor + 3*lease.TickEvery

// copiedWithin is how long a copy may take to arrive, if messages are lost and it is repeated.
const copiedWithin = time.Second

// noteGrant notes a grant of a Redis, in a run with a schedule of faults.
func (s *Simulation) noteGrant(r *redis, k lease.Key, reply core.Reply, tokens int64) {
	if len(s.Faults) == 0 {
		return
	}
	n := s.nodes[reply.To>>32-1]
	g := grant{key: k, reply: reply, tokens: tokens, node: n, atNS: s.now, identity: r.identity}
	for _, o := range s.nodes {
		if o.node.KeepsCopy(k) && n.inTouchWith(o) {
			g.keepers = append(g.keepers, o)
		}
		if o.alive && time.Duration(s.now-max(o.seen[n.id], n.bornNS)) <= noticedAfter+s.Distance {
			g.trusting = append(g.trusting, o)
		}
	}
	for len(s.grants) > 0 && !s.mayCount(s.grants[0]) {
		s.grants = s.grants[1:]
	}
	s.grants = append(s.grants, g)
}

// noteCrash notes which grants a node forgets in its crash, and which of their copies it no longer repeats.
func (n *node) noteCrash() {
	n.noteUncopiedUses()
	const savedWithin = time.Second
	for i := range n.w.grants {
		g := &n.w.grants[i]
		sinceCopy := time.Duration(n.w.now-g.atNS) - copiedWithin - n.w.Distance
		if g.node == n && sinceCopy <= 0 {
			g.keepers = slices.DeleteFunc(g.keepers, func(o *node) bool { return !o.hasCopyOf(*g) })
		}
		if !n.w.Disks || sinceCopy <= savedWithin {
			g.blank = append(g.blank, n)
		}
	}
}

// noteRestore notes that a keeper has read the grants of a key from its Redis.
func (n *node) noteRestore(k lease.Key) {
	for i, g := range n.w.grants {
		if g.key == k && g.identity == n.server.identity && g.node != n {
			n.w.grants[i].blank = slices.DeleteFunc(g.blank, func(o *node) bool { return o == n })
		}
	}
}

func (n *node) hasCopyOf(g grant) bool {
	return n.node.CopiedRow(g.key, g.reply.To).Granted >= g.reply.Granted
}

func (n *node) inTouchWith(o *node) bool { return o.alive && !o.paused && n.probes(o) }

// mayCount reports whether a grant may have been spent in the trailing window.
func (s *Simulation) mayCount(g grant) bool { return s.inWindow(g.atNS + int64(lease.FenceDown)) }

// noteLostGrants decides for each grant whether it is lost, as soon as another authority grants.
func (s *Simulation) noteLostGrants() {
	for _, o := range s.nodes {
		if len(s.grants) == 0 || !o.alive || o.server == nil {
			continue
		}
		byOwners, r := o.node.Authority() == "home", o.server
		byNewRedis := r.identity != s.grants[0].identity && r.termID != 0 && r.ms() >= r.open
		if (byOwners || byNewRedis) && o.node.Ready(o.clock()) {
			s.passGrants(o, byOwners)
		}
	}
}

// passGrants passes the grants on to the new authority of a node: owners, or else its Redis.
func (s *Simulation) passGrants(o *node, byOwners bool) {
	var inRedis []grant
	for _, g := range s.grants {
		passes := (byOwners || g.identity != o.server.identity) && slices.Contains(g.trusting, o)
		switch {
		case !s.mayCount(g):
		case !passes:
			inRedis = append(inRedis, g)
		case !o.canLearn(g):
			s.lostGrants = append(s.lostGrants, g)
		case !byOwners:
			g.identity = o.server.identity
			inRedis = append(inRedis, g)
		}
	}
	s.grants = inRedis
}

// canLearn reports whether n reaches the node that got a grant, or one that must have a copy. If that node fell silent
// just after the grant, only a copy that has arrived counts.
func (n *node) canLearn(g grant) bool {
	hadTime := time.Duration(n.seen[g.node.id]-g.atNS) > copiedWithin+n.w.Distance
	remembers := func(o *node) bool { return n.inTouchWith(o) && !slices.Contains(g.blank, o) }
	knows := func(o *node) bool { return (remembers(o) && hadTime) || (n.inTouchWith(o) && o.hasCopyOf(g)) }
	return remembers(g.node) || slices.ContainsFunc(g.keepers, knows)
}

// lostTokens is the sum of a key's lost grants that may have been spent in the trailing window: those that a
// node has forgotten in a crash, or the others.
func (s *Simulation) lostTokens(k int, forgotten bool) (tokens int64) {
	for _, g := range s.lostGrants {
		if g.key == key(k) && s.mayCount(g) && slices.Contains(g.blank, g.node) == forgotten {
			tokens += g.tokens
		}
	}
	return tokens
}
