package lease

import "sluice/limiter/core"

// These methods let loadtest/sim check invariants between nodes.

// SettledRow returns this node's row of a key. settled is false while the node expects a reply or plans a take.
func (n *Node) SettledRow(k Key) (_ core.Incarnation, _ core.Row, settled bool) {
	l := n.leases.get(k)
	if l == nil || l.inFlight || l.queued || l.take != nil {
		return 0, core.Row{}, false
	}
	return l.account.Self, l.account.Row(), true
}

// CopiedRow returns what this node's table of a key says of an incarnation, even if it is from an earlier term.
func (n *Node) CopiedRow(k Key, of core.Incarnation) core.Row {
	if t := n.tables.get(k); t != nil {
		return t.Row(of)
	}
	return core.Row{}
}

// CopiesEarlierLease reports whether this node's table has a row of another node from before that node forgot the key.
// The other node must have a lease now, and this one a table.
func (n *Node) CopiesEarlierLease(k Key, of *Node) bool {
	account := &of.leases.get(k).account
	seq := account.SeqAfter() - core.RestartGap
	for _, row := range n.tables.get(k).State().Rows {
		if row.Incarnation == account.Self {
			return seq >= row.Seq+core.RestartGap
		}
	}
	return false
}
