package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// A term names its voters, and decisions need a majority of those that still have a vote, the electorate. A
// node that has left has none: it can follow no other authority, so whatever a majority of the others agrees
// on is valid. A silent node may only be cut off, and may follow another authority. In the strict mode it
// loses its vote after goneAfter, and only if as many nodes as were a majority are in touch. In the available
// mode any half of the cluster goes on at once. There are at most two halves, so authorities grant at most
// twice the limit. A node that starts knows no voters until a peer tells it: see "What is not covered" in doc.go.
//
// A node that drains announces that it leaves, and has no vote from then on. Nodes that have not heard the announcement
// count on its vote. So it still votes, but only in touch with a majority of the others, which cannot go on elsewhere
// then.

const (
	countsAfter = 3 * time.Second  // a node that has started, or a member that has joined, counts after so long
	goneAfter   = 10 * time.Minute // how long a voter must have been silent before the others go on without it

	never = -1 << 62 // a moment before all others
)

// gainVote gives this node its vote when more than half of the expected nodes are in touch. It may have followed a
// term in its earlier incarnation, and now knows what a majority decided before it started. In the available mode,
// half of them are enough when no others have come for a while.
func (v *view) gainVote(now Instant) {
	if v.startNS == 0 {
		v.startNS = now.MonoNS
	}
	if up := now.since(v.startNS); !v.mayVote && up > countsAfter {
		there := len(v.nodesWith(func(p *peer) bool { return p.inTouch(now) }))
		size := max(v.o.Nodes, len(v.memberNodes()))
		halfIsEnough := v.o.Available && up > FenceDown
		v.mayVote = isQuorum(there, size, halfIsEnough)
	}
	if v.mayVote && v.givesUpVote(nodeOf(v.o.Self)) {
		heirs := v.remainingVoters(v.term.Voters)
		here := v.nodesWith(func(p *peer) bool { return p.inTouch(now) })
		here = slices.DeleteFunc(here, func(node uint32) bool { return !slices.Contains(heirs, node) })
		v.mayVote = isQuorum(len(here), len(heirs), v.o.Available)
	}
}

// isQuorum reports whether n nodes are more than half of size or, if that is enough, exactly half.
func isQuorum(n, size int, halfIsEnough bool) bool {
	if halfIsEnough {
		return 2*n >= size
	}
	return 2*n > size
}

// remainingVoters returns the voters that have not given up their vote; all members when none remain.
func (v *view) remainingVoters(voters []uint32) []uint32 {
	remaining := slices.DeleteFunc(slices.Clone(voters), v.givesUpVote)
	if len(remaining) == 0 {
		return v.memberNodes()
	}
	return remaining
}

// electorate returns the nodes whose majority decides in a term with these voters.
func (v *view) electorate(now Instant, voters []uint32) []uint32 {
	voters = v.remainingVoters(voters)
	here := v.nodesInTouch(now)
	missing := false
	for _, node := range voters {
		if slices.Contains(here, node) {
			continue
		}
		missing = true
		if !v.o.Available && v.silence(now, node) < goneAfter {
			return voters
		}
	}
	if missing && isQuorum(len(here), len(voters), v.o.Available) {
		return here
	}
	return voters
}

// nodesInTouch returns the nodes in touch that would know of a newer term, this one included.
func (v *view) nodesInTouch(now Instant) []uint32 {
	return v.nodesWith(func(p *peer) bool { return p.mayVote && p.inTouch(now) })
}

// allVotersInTouch reports whether this node knows the voters, and all that have not left are in touch.
func (v *view) allVotersInTouch(now Instant) bool {
	here := v.nodesInTouch(now)
	missing := func(node uint32) bool { return !slices.Contains(here, node) }
	return len(v.term.Voters) > 0 && !slices.ContainsFunc(v.remainingVoters(v.term.Voters), missing)
}

// majorityNS is the latest moment at which a majority of the electorate was in touch. at gives the moment for
// each peer.
func (v *view) majorityNS(now Instant, voters []uint32, at func(*peer) int64) int64 {
	if len(voters) == 0 {
		return now.MonoNS
	}
	voters = v.electorate(now, voters)
	seen := make([]int64, len(voters))
	for i, node := range voters {
		seen[i] = never
		if node == nodeOf(v.o.Self) && v.mayVote {
			seen[i] = now.MonoNS
		}
		for _, p := range v.peers {
			if nodeOf(p.name) == node {
				seen[i] = max(seen[i], at(p))
			}
		}
	}
	slices.Sort(seen)
	return seen[(len(seen)-1)/2]
}

// majorityInTouch reports whether a majority of the electorate has answered a recent ping, in any term.
func (v *view) majorityInTouch(now Instant, voters []uint32) bool {
	return now.since(v.majorityNS(now, voters, func(p *peer) int64 { return p.anyNS })) <= QuorumFor
}

// followedNS is when a majority last followed our term.
func (v *view) followedNS(now Instant) int64 {
	if !v.mayVote && !v.o.Available {
		return never
	}
	echo := func(p *peer) int64 { return p.echoNS }
	return min(v.majorityNS(now, v.term.Voters, echo), v.majorityNS(now, v.term.PreviousVoters, echo))
}

// quorate reports whether a majority follows our term.
func (v *view) quorate(now Instant) bool { return now.since(v.followedNS(now)) < QuorumFor }

// heardLately reports whether an incarnation has given a sign of life, of which one may get lost.
func (v *view) heardLately(now Instant, r core.Incarnation) bool {
	if v.o.Alone {
		beats := func(h Heartbeat) bool { return h.Incarnation == r && h.AgeMS <= routeFor.Milliseconds() }
		return slices.ContainsFunc(v.redis.alive, beats)
	}
	return v.spends(r) && now.since(v.heard[r]) <= routeFor+v.roundTrip
}

// silence is the time since a node was last heard of, or since this one started.
func (v *view) silence(now Instant, node uint32) time.Duration {
	latest := v.startNS
	for r, at := range v.heard {
		raise(&latest, at, nodeOf(r) == node)
	}
	return now.since(latest)
}

// knownNodes returns the nodes that exist, or existed recently.
func (v *view) knownNodes() []uint32 {
	names := append(v.memberNodes(), v.remainingVoters(v.term.Voters)...)
	for _, s := range v.redis.alive {
		if v.o.Alone && s.AgeMS < time.Minute.Milliseconds() {
			names = append(names, nodeOf(s.Incarnation))
		}
	}
	names = append(names, nodeOf(v.o.Self))
	slices.Sort(names)
	return slices.Compact(names)
}

// missesPeer reports whether a member that is not leaving has fallen silent. Those that are needed have less time.
func (v *view) missesPeer(now Instant, needed []Member) bool {
	return slices.ContainsFunc(v.peers, func(p *peer) bool {
		after := QuorumFor // one upgrade delays the roll calls, and so the signs of life of all members
		if slices.Contains(needed, p.name) {
			after = routeFor
		}
		return !p.leaving && now.since(p.heardNS) > after+v.roundTrip
	})
}
