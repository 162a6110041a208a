package cluster

import (
	"encoding/binary"
	"iter"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/wait"
)

// Entries spread in three ways. A new version is sent at once to all members, and
// gossip repeats it. What both miss is found by comparing digests, with the clock probes of every second
// and with the library's push/pull.

const (
	entryChunk   = 64 << 10              // bytes of versions in one frame, when entries are synchronised
	syncInterval = 2 * time.Second       // between two comparisons with one peer that we ask for
	mergeDelay   = 50 * time.Millisecond // after a push/pull
)

// pendingEntries are versions written here that have not been sent yet.
type pendingEntries struct {
	mu      sync.Mutex
	entries []*replicated.Version
	wake    wait.Signal
}

// add is called by the store with new versions.
func (p *pendingEntries) add(entries []*replicated.Version) {
	p.mu.Lock()
	p.entries = append(p.entries, entries...)
	p.mu.Unlock()
	p.wake.Send()
}

func (p *pendingEntries) take() []*replicated.Version {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.entries
	p.entries = nil
	return all
}

// gossipEntries sends what is written here. Versions written while it sends go out together with the next
// ones.
func (n *Node) gossipEntries() {
	for wait.For(n.ctx, n.pending.wake) == nil {
		entries := n.pending.take()
		for b := range payloadsOf(entries, n.budget-maxHeader) {
			n.broadcasts.sendNow(n.broadcasts.frame(frame{kind: kindEntries, payload: b}), maxMembers)
		}
		for _, e := range entries {
			n.repeatEntry(e)
		}
	}
}

// payloadsOf yields the encoded versions in as few payloads of at most size bytes as their order allows.
func payloadsOf(entries []*replicated.Version, size int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var b []byte
		for _, e := range entries {
			before := len(b)
			b = e.Append(b)
			if len(b) > size && before > 0 {
				if !yield(b[:before:before]) {
					return
				}
				b = b[before:]
			}
		}
		if len(b) > 0 {
			yield(b)
		}
	}
}

// repeatEntry makes the gossip repeat a version until a newer one replaces it.
func (n *Node) repeatEntry(e *replicated.Version) {
	msg := n.broadcasts.frame(frame{kind: kindEntries, payload: e.Append(nil)})
	n.broadcasts.enqueue("f"+e.Kind+"\x00"+e.Key, msg)
}

// syncJob is a message about entries that waits for syncLoop.
type syncJob struct {
	kind    kind
	from    NodeID
	gossip  bool
	payload []byte
}

func (n *Node) queueSync(j syncJob) {
	n.drain.inFlight.Add(1)
	select {
	case n.syncs <- j:
	default:
		n.drain.inFlight.Add(-1)
		n.drop(dropOverflow)
	}
}

// syncLoop handles the peers' messages about entries, one at a time.
func (n *Node) syncLoop() {
	for {
		select {
		case j := <-n.syncs:
			if n.handleSync(j) != nil {
				n.drop(dropMalformed)
			}
			n.drain.inFlight.Add(-1)
		case <-n.ctx.Done():
			return
		}
	}
}

// handleSync returns an error for a malformed message.
func (n *Node) handleSync(j syncJob) error {
	switch j.kind {
	case kindEntries:
		entries, err := replicated.ParseVersions(j.payload)
		if err != nil {
			return err
		}
		for _, e := range n.replicated.Merge(entries) {
			if j.gossip {
				n.lag.add(n.o.Now().Sub(e.Stamp.Wall()))
			}
			n.repeatEntry(e)
		}
	case kindDigest:
		set, differing, err := n.replicated.Diff(j.payload)
		if err != nil {
			return err
		}
		// Where the peer's entries differ from ours, ask for its versions and send ours.
		if differing > 0 {
			n.send(j.from, frame{kind: kindWant}, set[:], true) // the next comparison repeats it after a failure
			n.pushEntries(j.from, &set)
		}
	case kindWant:
		if len(j.payload) != len(replicated.RangeSet{}) {
			return errMalformed
		}
		n.pushEntries(j.from, (*replicated.RangeSet)(j.payload))
	}
	return nil
}

func (n *Node) pushEntries(to NodeID, set *replicated.RangeSet) {
	for b := range payloadsOf(n.replicated.VersionsIn(set), entryChunk) {
		if n.send(to, frame{kind: kindEntries}, b, true) != nil {
			return
		}
	}
}

// localState returns what the library exchanges at push/pull in addition to the membership: our id and a
// digest of the entries. It has 8 KiB for any number of entries, far below the library's limit.
func (n *Node) localState() []byte {
	b := make([]byte, 0, 9+replicated.DigestSize)
	b = append(b, frameVersion)
	b = binary.LittleEndian.AppendUint64(b, uint64(n.self))
	return n.replicated.AppendDigest(b)
}

// mergeState handles the other node's localState. Both nodes have both digests; the one with the smaller id
// compares them.
func (n *Node) mergeState(b []byte) {
	if len(b) != 9+replicated.DigestSize || b[0] != frameVersion {
		n.drop(dropVersion)
		return
	}
	from := NodeID(binary.LittleEndian.Uint64(b[1:]))
	if from <= n.self {
		return
	}
	j := syncJob{kind: kindDigest, from: from, payload: append([]byte(nil), b[9:]...)}
	n.spawn(func() {
		// The other node may not have processed our membership yet, and would drop our messages as those of
		// a stranger.
		if wait.Sleep(n.ctx, mergeDelay) == nil {
			n.queueSync(j)
		}
	})
}

// lag measures how old entries are when they arrive by gossip.
type lag struct {
	mu        sync.Mutex
	max, last time.Duration // of this period and of the one before it
	rotatedAt time.Time
}

const lagPeriod = time.Minute

func (l *lag) add(d time.Duration) {
	l.mu.Lock()
	l.rotate()
	l.max = max(l.max, d)
	l.mu.Unlock()
}

func (l *lag) rotate() {
	switch since := time.Since(l.rotatedAt); {
	case since < lagPeriod:
		return
	case since < 2*lagPeriod:
		l.last = l.max
	default:
		l.last = 0
	}
	l.max = 0
	l.rotatedAt = time.Now()
}

func (l *lag) maxRecent() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rotate()
	return max(l.max, l.last)
}
