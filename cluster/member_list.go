package cluster

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// SuspectAfter is how long a member may be silent before it is suspect. In clusters of more than 17
	// nodes it is longer, so that a node's probes do not grow with the cluster.
	SuspectAfter = 4 * time.Second

	// In those clusters, each peersPerStep peers add suspectStep.
	peersPerStep = 16
	suspectStep  = 3 * time.Second

	// departedTTL is how long members that left or failed stay in the member list: their replay windows
	// must last longer than a partition.
	departedTTL = 24 * time.Hour

	// inheritedPeersTTL is how long peers that the predecessor knew count as members.
	inheritedPeersTTL = 30 * time.Second

	maxMembers = 4096
)

// memberList is this node's own list of members. The library's list cannot be read safely: it returns
// pointers to records that it continues to change. The library calls the methods Notify… with its lock held, so they
// must not call it or wait.
type memberList struct {
	n         *Node
	mu        sync.Mutex
	records   map[string]*record // by name
	ids       map[uint32]string  // names by stable half
	failed    []netip.AddrPort   // of members that failed; kept longer than the library keeps its dead ones
	inherited map[NodeID]inheritedPeer
	// Peers known from the predecessor, used until they are members again; not changed after New.
	inheritedPeers map[NodeID]*peer

	view  atomic.Pointer[view]
	rival atomic.Pointer[netip.AddrPort] // at which some member has this node's name; nil: none is known to
}

// record is what is known about one name. It is guarded by memberList.mu.
type record struct {
	peer    *peer
	member  Member // State is Alive, Dead or Left; Suspect is computed from the peer's silence
	suspect bool   // as the last event reported it
	earlier bool   // this node has known an earlier incarnation, or its predecessor this one
}

// isHearsay reports whether a dead member is known only from other nodes. It had ended when this node joined, and may
// have announced that it leaves. If it has crashed, the nodes that knew it report that.
func (r *record) isHearsay() bool {
	return r.member.State == Dead && !r.earlier && r.peer.addressed.Load() == 0
}

// view is an immutable copy of the member list for readers. Each change replaces it.
type view struct {
	members []Member // sorted by name, including those that left or failed
	peers   map[NodeID]*peer
	others  []*peer // alive, without this node
	byName  map[string]*peer
}

// inheritedPeer is what a predecessor knew about an incarnation.
type inheritedPeer struct {
	since   time.Time
	windows [numSpaces]window
	addr    netip.AddrPort
	name    string
}

func newMemberList(n *Node) *memberList {
	l := &memberList{
		n: n, records: map[string]*record{}, ids: map[uint32]string{},
		inherited: map[NodeID]inheritedPeer{}, inheritedPeers: map[NodeID]*peer{},
	}
	l.view.Store(&view{})
	return l
}

func (l *memberList) restore(h *handover) {
	for id, i := range h.peers {
		l.inherited[id] = i
		if i.name == l.n.id.name || !i.addr.IsValid() {
			continue
		}
		l.noteFailed(i.addr) // forgotten when it is a member again
		// Packets that arrived during the handover are waiting to be read. They can be answered before the
		// first exchange of members.
		p := newPeer(l.n, id, i)
		p.node.Store(&memberlist.Node{
			Name: i.name, Addr: i.addr.Addr().AsSlice(), Port: i.addr.Port(), PMax: memberlist.ProtocolVersionMax,
		})
		p.noteHeard()
		l.inheritedPeers[id] = p
	}
}

func (l *memberList) others() []*peer { return l.view.Load().others }

// hasAddress reports whether another member is at this IP address.
func (l *memberList) hasAddress(ip netip.Addr) bool {
	return slices.ContainsFunc(l.others(), func(p *peer) bool { return p.node.Load().Addr.Equal(ip.AsSlice()) })
}

// byID returns the peer with that id: a member, or a peer that the predecessor knew and that has not been
// confirmed yet.
func (l *memberList) byID(id NodeID) *peer {
	if p := l.view.Load().peers[id]; p != nil {
		return p
	}
	p := l.inheritedPeers[id]
	if p == nil || time.Since(l.n.startedAt) > inheritedPeersTTL {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, recorded := l.ids[id.Stable()]; recorded { // the record counts, and not what the predecessor knew
		return l.view.Load().peers[id] // it may have become a member just now
	}
	return p
}

func (l *memberList) suspectTimeout() time.Duration {
	steps := (len(l.others()) + peersPerStep - 1) / peersPerStep
	return max(SuspectAfter, time.Duration(steps)*suspectStep)
}

var errSameHash = errors.New("its name has the same hash as another node's: rename it")

// NotifyAlive refuses nodes that do not run sluice, and a node whose name has the same 32-bit hash as
// another's: frames identify nodes by it.
func (l *memberList) NotifyAlive(node *memberlist.Node) error {
	if _, err := parseMeta(node.Meta); err != nil {
		return err
	}
	name, hash := node.Name, nameHash(node.Name)
	l.mu.Lock()
	defer l.mu.Unlock()
	owner, known := l.ids[hash]
	collidesWithMember := known && owner != name
	collidesWithSelf := hash == l.n.self.Stable() && name != l.n.id.name
	if collidesWithMember || collidesWithSelf {
		return errSameHash
	}
	return nil
}

// NotifyUpdate records that a member has changed.
func (l *memberList) NotifyUpdate(node *memberlist.Node) { l.NotifyJoin(node) }

// NotifyJoin records a node that the library considers alive: an incarnation that is new, or is back.
func (l *memberList) NotifyJoin(node *memberlist.Node) {
	meta, err := parseMeta(node.Meta)
	if err != nil {
		return // NotifyAlive has refused the node
	}
	now := time.Now()
	m := Member{
		ID: makeNodeID(node.Name, meta.nonce), Name: node.Name, Address: addressOf(node),
		Self: node.Name == l.n.id.name, Since: now, Heard: now, API: meta.api, Generation: meta.generation,
		Version: meta.version, Meta: meta.app,
	}
	if i, ok := l.inherited[m.ID]; ok && i.since.Before(now) {
		m.Since = i.since
	}
	to := memberlist.Node{Name: node.Name, Addr: slices.Clone(node.Addr), Port: node.Port, PMax: node.PMax}

	l.mu.Lock()
	defer l.mu.Unlock()
	rec := l.records[node.Name]
	if rec == nil {
		rec = &record{}
		l.records[node.Name] = rec
		l.ids[m.ID.Stable()] = node.Name
	}
	before := rec.member
	if rec.peer == nil || rec.peer.id != m.ID {
		if rec.peer != nil && before.State == Alive {
			// The node restarted before anybody noticed its end. It is a new incarnation all the same.
			before.State = Dead
			l.n.emit("gone", before)
		}
		rec.earlier = rec.peer != nil || l.inheritedPeers[m.ID] != nil
		rec.peer = l.inheritedPeers[m.ID]
		if rec.peer == nil {
			rec.peer = newPeer(l.n, m.ID, inheritedPeer{})
		}
		before = Member{State: Dead}
	}
	rec.peer.node.Store(&to)
	rec.peer.noteHeard()
	m.Leaving = before.Leaving // also when it is back after a partition
	rec.suspect = false
	kind := "joined"
	if before.State == Alive {
		kind = "updated"
		m.Since = before.Since
	}
	rec.member = m
	l.rebuild()
	l.n.emit(kind, m)
	l.failed = slices.DeleteFunc(l.failed, func(a netip.AddrPort) bool { return a == m.Address })
}

// NotifyLeave records that the library considers a node dead, or that the node has left.
func (l *memberList) NotifyLeave(node *memberlist.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	rec := l.records[node.Name]
	if rec == nil || rec.member.State != Alive {
		return
	}
	rec.member.State = Dead
	if rec.member.Leaving || rec.member.Self {
		rec.member.State = Left
	} else {
		l.noteFailed(rec.member.Address)
	}
	rec.member.Since = time.Now()
	l.rebuild()
	l.n.emit("gone", rec.member)
}

// noteFailed adds an address to those that joinLoop tries. The caller holds mu, or the node does not run yet.
func (l *memberList) noteFailed(a netip.AddrPort) {
	if !slices.Contains(l.failed, a) {
		l.failed = append(l.failed, a)
		l.failed = l.failed[max(0, len(l.failed)-maxFailedPeers):]
	}
}

// someFailed returns some addresses of members that failed, at random.
func (l *memberList) someFailed() []netip.AddrPort {
	l.mu.Lock()
	defer l.mu.Unlock()
	return sample(l.failed, failedPeersTried)
}

// markLeaving records that an incarnation is about to leave.
func (l *memberList) markLeaving(id NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if rec := l.records[l.ids[id.Stable()]]; rec != nil && rec.member.ID == id && !rec.member.Leaving {
		rec.member.Leaving = true
		l.rebuild()
	}
}

func addressOf(node *memberlist.Node) netip.AddrPort {
	addr, _ := netip.AddrFromSlice(node.Addr)
	return netip.AddrPortFrom(addr.Unmap(), node.Port)
}

// NotifyConflict reports that two nodes have one name.
func (l *memberList) NotifyConflict(existing, other *memberlist.Node) {
	l.n.counters.conflicts.Add(1)
	suppressed, ok := l.n.counters.conflictLog.Allow()
	if !ok {
		return // the node that waits for the name applies every second
	}
	msg := "a node wants the name of another; it is let in when the other is dead"
	if existing.Name == l.n.id.name {
		msg = "another node has this node's name: give each its own node.name"
	}
	l.n.log.Error(msg, "node", existing.Name, "rival", addressOf(other).String(), "suppressed", suppressed)
	l.mu.Lock()
	defer l.mu.Unlock()
	if rec := l.records[existing.Name]; rec != nil {
		l.n.emit("conflicted", rec.member)
	}
}

// rebuild replaces the view. It forgets members that left or failed a day ago, and further ones, the longest gone
// first, until the list is within its limit. The library bounds the number of those that are alive. The caller holds
// mu.
func (l *memberList) rebuild() {
	v := &view{peers: map[NodeID]*peer{}, byName: map[string]*peer{}}
	oldestFirst := func(a, b *record) int { return a.member.Since.Compare(b.member.Since) }
	for _, rec := range slices.SortedFunc(maps.Values(l.records), oldestFirst) {
		m := rec.member
		if m.State == Alive {
			continue
		}
		if time.Since(m.Since) > departedTTL || len(l.records) > maxMembers {
			delete(l.records, m.Name)
			delete(l.ids, m.ID.Stable())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(l.records)) {
		rec := l.records[name]
		if rec.isHearsay() {
			continue
		}
		m, p := rec.member, rec.peer
		v.members = append(v.members, m)
		if m.State != Alive {
			continue
		}
		v.peers[m.ID] = p
		v.byName[name] = p
		if !m.Self {
			v.others = append(v.others, p)
		}
	}
	l.view.Store(v)
}

// checkSilence emits events for members that became silent or were heard from again.
func (l *memberList) checkSilence() {
	now, limit := time.Now(), l.suspectTimeout()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, rec := range l.records {
		if rec.member.State != Alive || rec.member.Self {
			continue
		}
		silent := now.Sub(rec.peer.heardAt()) > limit
		if silent == rec.suspect {
			continue
		}
		rec.suspect = silent
		m := rec.member
		kind := "cleared"
		if silent {
			kind = "suspected"
			m.State = Suspect
		}
		l.n.emit(kind, m)
	}
}

// Members returns every node that is or was a member, sorted by name, this one included. Members that left
// or failed are kept for a day, except for those that had ended before this node could hear from them.
func (n *Node) Members() []Member {
	v := n.members.view.Load()
	now, limit := time.Now(), n.members.suspectTimeout()
	all := slices.Clone(v.members)
	for i := range all {
		m := &all[i]
		p := v.byName[m.Name]
		switch {
		case m.Self:
			m.Heard = now
		case p != nil:
			m.Heard = p.heardAt()
			if m.State == Alive && now.Sub(m.Heard) > limit {
				m.State = Suspect
			}
		}
	}
	return all
}
