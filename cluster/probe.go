package cluster

import (
	"encoding/binary"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/wait"
)

// Every second a node asks one peer in turn for the time, and those for which there is a reason. The response shows
// that the peer is alive, how its clock differs, and whether it has the same entries. Any frame shows that its sender
// is alive, so one probe serves both nodes.
const (
	probeInterval = time.Second

	// probesBeforeSuspect is in how many rounds a silent peer is probed before it is suspect.
	probesBeforeSuspect = 3
	// lastProbes is how long before that it is probed more often.
	lastProbes = 3 * probeInterval / 2
)

// probeLoop probes the peers.
func (n *Node) probeLoop() {
	turn := rand.IntN(maxMembers) // so that not all nodes probe the same peer
	for range wait.Ticks(n.ctx, probeInterval) {
		turn++
		peers := n.members.others()
		maxSilence := n.members.suspectTimeout() - probesBeforeSuspect*probeInterval
		for i, p := range peers {
			hasTurn := i == turn%len(peers)
			if hasTurn || time.Since(p.heardAt()) >= maxSilence || p.needsEcho() {
				n.probe(p)
			}
		}
	}
}

// needsEcho reports whether the peer has responded to no probe yet, or its entries differed in the last response for
// the first time.
func (p *peer) needsEcho() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.echoes == 0 || p.rootMiss == 1
}

// silenceLoop checks for silent peers. It probes those again that are about to be suspect: over a long link, the
// response to the last round's probe comes too late, and two lost packets would be enough.
func (n *Node) silenceLoop() {
	for range wait.Ticks(n.ctx, probeInterval/4) {
		timeout := n.members.suspectTimeout()
		for _, p := range n.members.others() {
			if left := timeout - time.Since(p.heardAt()); left > 0 && left < lastProbes {
				n.probe(p)
			}
		}
		n.members.checkSilence()
	}
}

func (n *Node) wallNS() uint64 { return uint64(n.o.Now().UnixNano()) }

// probe sends our time and the root hash of our entries.
func (n *Node) probe(p *peer) {
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], n.wallNS())
	binary.LittleEndian.PutUint64(b[8:], n.replicated.Root())
	n.send(p.id, frame{kind: kindProbe}, b[:], false) // the next probe follows in a second
}

// handleProbe returns the sender's time, our time, and the root hash of our entries. NTP has two times of
// the responding side, for receiving and sending; here they are the same.
func (n *Node) handleProbe(p *peer, b []byte) (reason int) {
	if len(b) != 16 {
		return dropMalformed
	}
	var a [24]byte
	copy(a[:8], b)
	binary.LittleEndian.PutUint64(a[8:], n.wallNS())
	binary.LittleEndian.PutUint64(a[16:], n.replicated.Root())
	n.send(p.id, frame{kind: kindEcho}, a[:], false)
	if slices.ContainsFunc(n.members.view.Load().members, func(m Member) bool { return m.Self && m.Leaving }) {
		n.send(p.id, frame{kind: kindLeaving}, nil, false) // the peer may have joined since the announcement
	}
	return notDropped
}

func (n *Node) handleEcho(p *peer, b []byte) (reason int) {
	if len(b) != 24 {
		return dropMalformed
	}
	ourTime := binary.LittleEndian.Uint64(b)
	peerTime := binary.LittleEndian.Uint64(b[8:])
	p.noteClock(time.Unix(0, int64(peerTime)))
	now := n.wallNS()
	rtt := time.Duration(now - ourTime)
	if rtt < 0 || rtt > 10*time.Second {
		return notDropped // our clock was set in the meantime
	}
	skew := time.Duration(peerTime-ourTime) - rtt/2
	if skew.Abs() > replicated.MaxAhead/2 {
		n.counters.skewLog.Warn(n.log, "clocks differ: replicated entries from the one that is ahead will be refused",
			attrNode(p), slog.Duration("ahead", skew))
	}
	sameRoot := binary.LittleEndian.Uint64(b[16:]) == n.replicated.Root()
	if p.noteEcho(clockSample{rtt: max(rtt, 1), skew: skew}, sameRoot) {
		n.send(p.id, frame{kind: kindDigest}, n.replicated.AppendDigest(nil), true)
	}
	return notDropped
}

func (p *peer) noteClock(wall time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wall, p.wallAt = wall, time.Now()
}

// Clocks returns the time that the wall clock of each peer shows now, by its name. Unlike [PeerStats.Skew], it is right
// at once when this node's clock is set.
func (n *Node) Clocks() map[string]time.Time {
	peers := n.members.others()
	// Each peer is probed in its turn. The bound keeps a jump of this machine's monotonic clock out of their times.
	maxAge := time.Duration(2*len(peers)+10) * probeInterval
	clocks := make(map[string]time.Time, len(peers))
	for _, p := range peers {
		p.mu.Lock()
		if !p.wall.IsZero() {
			clocks[p.node.Load().Name] = p.wall.Add(min(time.Since(p.wallAt), maxAge))
		}
		p.mu.Unlock()
	}
	return clocks
}

type clockSample struct{ rtt, skew time.Duration }

// noteEcho records the response to a probe, and reports whether the peer should get our digest: when the root hash of
// its entries differs from ours twice in a row, gossip has not spread the difference.
func (p *peer) noteEcho(s clockSample, sameRoot bool) (compare bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.samples[p.echoes%len(p.samples)] = s
	p.echoes++
	if sameRoot {
		p.rootMiss = 0
		return false
	}
	p.rootMiss++
	if p.rootMiss < 2 || time.Since(p.synced) < syncInterval {
		return false
	}
	p.synced = time.Now()
	return true
}

// bestSample returns the measurement with the shortest round trip, because it has the smallest error (RFC 5905 §10).
func (p *peer) bestSample() (s clockSample) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, x := range p.samples {
		if x.rtt != 0 && (s.rtt == 0 || x.rtt < s.rtt) {
			s = x
		}
	}
	return s
}
