package lease

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"sluice/limiter/core"
)

// loss is a loss of allocation tables. Either too many owners ended before other nodes had what they knew,
// or an incarnation was alive only to Redis, and Redis was lost (partitioned.go). In the strict mode, an
// owner then counts all free tokens of a key that may be concerned as used at that moment. It does so when it
// is first asked for the key. That may be in a later epoch, in which another node owns the key. So losses are
// remembered for the longest window, and each epoch begins with sending them to all owners, since one may
// have joined after the loss.
type loss struct {
	owners []Member // Term.CompleteOwners at that time
	lost   []Member // those of them that ended
	atNS   int64    // unknown uses happened before this moment
}

// lossesKey stands for the losses in a transfer. No key has this hash.
var lossesKey = Key{}

// noteLoss remembers which owners are missing when an epoch begins to grant.
func (n *Node) noteLoss(now Instant) {
	n.losses = slices.DeleteFunc(n.losses, func(l loss) bool { return now.MonoNS-l.atNS > int64(longestWindow) })
	if n.tablesLost() {
		n.addLoss(loss{n.term.CompleteOwners, n.missingOwners(), now.MonoNS})
	}
}

// addLoss adds a loss unless it is known. Of two moments of the same loss it keeps the earlier one, since
// both are late enough.
func (n *Node) addLoss(l loss) {
	for i := range n.losses {
		if k := &n.losses[i]; slices.Equal(k.owners, l.owners) && slices.Equal(k.lost, l.lost) {
			k.atNS = min(k.atNS, l.atNS)
			return
		}
	}
	n.losses = append(n.losses, l)
}

// forgottenNS is the moment before which tokens of a key may have been used without anybody knowing; 0: no
// such use is inside the window.
func (n *Node) forgottenNS(now Instant, k Key, window time.Duration) (atNS int64) {
	for _, l := range n.losses {
		owner, replica := place(l.owners, k)
		gone := func(m Member) bool {
			p := n.peers[m]
			return slices.Contains(l.lost, m) && (p == nil || p.transferred != n.epoch)
		}
		if time.Duration(now.MonoNS-l.atNS) < window && gone(owner) && gone(replica) {
			atNS = max(atNS, l.atNS)
		}
	}
	return atNS
}

// mustSendLosses reports whether the other owners have yet to get the losses.
func (n *Node) mustSendLosses() bool {
	return n.lossesSent != n.epoch && n.ownersRule() && !n.o.Available && len(n.losses)+len(n.partitionedNS) > 0
}

// lossesSnapshot has a row for each owner of each loss. Its Seq is the number of the loss, and Reclaimed says
// that the owner was lost. Rows with Seq 0 are incarnations that were alive only to Redis. Each row has zero
// uses, whose age is that of the loss in seconds.
func (n *Node) lossesSnapshot(now Instant) (s core.Snapshot) {
	row := func(seq int, r core.Incarnation, gone bool, atNS int64) {
		age := core.Stamp(max(0, now.MonoNS-atNS) / 1e9)
		s.Rows = append(s.Rows, core.SnapshotRow{Incarnation: r, Seq: uint64(seq), Reclaimed: gone, Uses: []core.Uses{{Age: age}}})
	}
	for i, l := range n.losses {
		for _, m := range l.owners {
			row(i+1, m, slices.Contains(l.lost, m), l.atNS)
		}
	}
	newest := func(a, b core.Incarnation) int {
		return cmp.Or(cmp.Compare(n.partitionedNS[b], n.partitionedNS[a]), cmp.Compare(a, b))
	}
	for _, r := range slices.SortedFunc(maps.Keys(n.partitionedNS), newest) {
		row(0, r, false, n.partitionedNS[r])
	}
	s.Rows = s.Rows[:min(len(s.Rows), maxNames)] // receivers read no more
	return s
}

func (n *Node) learnLosses(now Instant, s core.Snapshot) {
	var l loss
	for i, r := range s.Rows {
		if len(r.Uses) != 1 {
			continue
		}
		atNS := now.MonoNS - int64(r.Uses[0].Age)*1e9
		if r.Seq == 0 {
			n.partitionedNS[r.Incarnation] = max(n.partitionedNS[r.Incarnation], atNS)
			continue
		}
		l.owners, l.atNS = append(l.owners, r.Incarnation), atNS
		if r.Reclaimed {
			l.lost = append(l.lost, r.Incarnation)
		}
		if i+1 == len(s.Rows) || s.Rows[i+1].Seq != r.Seq {
			n.addLoss(l)
			l = loss{}
		}
	}
}
