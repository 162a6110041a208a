package cluster

import (
	"log/slog"
	"sync/atomic"
	"time"

	"sluice/cluster/replicated"
	"sluice/telemetry"
)

// Stats are a node's statistics, for metrics. Counters start at zero with the process.
type Stats struct {
	Members           map[State]int     // this node included
	BytesIn, BytesOut uint64            // payload of packets and streams, encrypted
	Dropped           map[string]uint64 // frames and packets that were not accepted, by reason
	Peers             []PeerStats
	Replicated        replicated.Stats
	// Lag is the greatest age at which an entry has arrived by gossip in the last one to two minutes, by the clocks
	// of both nodes.
	Lag time.Duration
}

// PeerStats are the measurements of one peer.
type PeerStats struct {
	Name string
	// Skew is how far the peer's wall clock is ahead of ours. RTT is the round trip of that measurement;
	// the error is at most half of it. Both are zero before the first one.
	Skew, RTT time.Duration
}

// Reasons for which a frame is dropped, as Stats names them.
const (
	dropMalformed = iota
	dropVersion
	dropMisdirected // for another incarnation: a recorded frame, or an address that now belongs to another node
	dropStranger    // from an incarnation that is not a member
	dropReplayed
	dropDuplicate // repeated broadcasts, which are normal
	dropStale     // a broadcast too old to be believed
	dropOversized
	dropTopic
	dropPart
	dropKind
	dropLabel // counted from the library's log, as are the next two: such packets never become frames
	dropKey
	dropOverflow // a queue was full: the library's, or that of a topic
	dropReasons

	notDropped = -1
)

var dropNames = [dropReasons]string{
	"malformed", "version", "misdirected", "stranger", "replayed", "duplicate", "stale", "oversized",
	"unknown_topic", "part", "unknown_kind", "wrong_label", "wrong_key", "overflow",
}

func (n *Node) drop(reason int) { n.counters.dropped[reason].Add(1) }

type counters struct {
	dropped             [dropReasons]atomic.Uint64
	conflicts           atomic.Uint64 // two addresses had one name
	joins, joinFailures atomic.Uint64
	reliableFailed      atomic.Uint64

	conflictLog, reliableLog, joinLog, skewLog telemetry.Throttle
}

func attrNode(p *peer) slog.Attr    { return slog.String("node", p.node.Load().Name) }
func attrError(err error) slog.Attr { return slog.String("error", err.Error()) }

// Stats returns the node's statistics.
func (n *Node) Stats() Stats {
	s := Stats{Members: map[State]int{}, Replicated: n.replicated.Stats(), Lag: n.lag.maxRecent()}
	for _, m := range n.Members() {
		s.Members[m.State]++
	}
	s.Dropped = map[string]uint64{
		"undelivered": n.counters.reliableFailed.Load(), "broadcast_pruned": n.broadcasts.pruned.Load(),
	}
	for i, name := range dropNames {
		s.Dropped[name] = n.counters.dropped[i].Load()
	}
	if t := n.sockets; t != nil {
		s.BytesIn = t.bytesIn.Load()
		s.BytesOut = t.bytesOut.Load()
		s.Dropped["stream_refused"] = t.refused.Load()
	}
	for _, p := range n.members.others() {
		best := p.bestSample()
		s.Peers = append(s.Peers, PeerStats{Name: p.node.Load().Name, Skew: best.skew, RTT: best.rtt})
	}
	return s
}
