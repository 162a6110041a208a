package member

import (
	"time"

	"sluice/cluster"
)

// settleTime is how long a new member may take to find the others.
const settleTime = 5 * time.Second

// Position returns how many live nodes have a name before this node's, and how many after it. ok is false while this
// process is not a member.
func (g *Membership) Position() (before, after int, ok bool) {
	members := g.Members()
	if members == nil {
		return 0, 0, false
	}
	before, after = position(members, max(g.conf.Nodes, len(g.peers.inherited)), time.Now())
	return before, after, true
}

// position counts the live members, which are sorted by name. A new member assumes that there are as many as expected,
// and that those which it has not found yet come before it.
func position(members []cluster.Member, expected int, now time.Time) (before, after int) {
	var self *cluster.Member
	for i := range members {
		switch m := &members[i]; {
		case m.Self:
			self = m
		case !m.Present():
		case self == nil:
			before++
		default:
			after++
		}
	}
	if self == nil || now.Sub(self.Since) < settleTime {
		before = max(before, expected-1-after)
	}
	return before, after
}
