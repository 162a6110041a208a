package cluster

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// SuspectAfter is how long a member may be silent before it is suspect. In clusters of more than 17
	// nodes it is longer, since each peer is probed less often.
	SuspectAfter = 4 * time.Second

	// departedTTL is how long members that left or failed stay in the member list: their replay windows
	// must last longer than a partition.
	departedTTL = 24 * time.Hour

	// inheritedPeersTTL is how long peers that the predecessor knew count as members.
	inheritedPeersTTL = 30 * time.Second

	maxMembers = 4096
)

// memberList is this node's own list of members. The library's list cannot be read safely: it returns
// pointers to records that it continues to change.
type memberList struct {
	n         *Node
	mu        sync.Mutex
	records   map[string]*record // by name
	ids       map[uint32]string  // names by stable half
	inherited map[NodeID]inheritedPeer
	// Peers known from the predecessor, used until they are members again; not changed after New.
	inheritedPeers map[NodeID]*peer

	view atomic.Pointer[view]
}

// record is what is known about one name. It is guarded by memberList.mu.
type record struct {
	peer    *peer
	member  Member // State is Alive, Dead or Left; Suspect is computed from the peer's silence
	suspect bool   // as the last event reported it
	leaving bool   // announced that it leaves; the library reports later that it is gone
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
	since time.Time
	seen  [numSpaces]uint64
	addr  netip.AddrPort
	name  string
}

func newMemberList(n *Node) *memberList {
	r := &memberList{n: n, records: map[string]*record{}, ids: map[uint32]string{}, inherited: map[NodeID]inheritedPeer{}, inheritedPeers: map[NodeID]*peer{}}
	r.view.Store(&view{})
	return r
}

func (r *memberList) restore(h *handover) {
	for id, i := range h.peers {
		r.inherited[id] = i
		if i.name == r.n.id.name || !i.addr.IsValid() {
			continue
		}
		r.n.failed.add(i.addr) // forgotten when it is a member again
		// Packets that arrived during the handover are waiting to be read. They can be answered before the
		// first exchange of members.
		p := newPeer(r.n, id, i)
		p.node.Store(&memberlist.Node{Name: i.name, Addr: i.addr.Addr().AsSlice(), Port: i.addr.Port(), PMax: memberlist.ProtocolVersionMax})
		p.noteHeard()
		r.inheritedPeers[id] = p
	}
}

func (r *memberList) byName(name string) *peer { return r.view.Load().byName[name] }
func (r *memberList) others() []*peer          { return r.view.Load().others }

// byID returns the peer with that id: a member, or a peer that the predecessor knew and that has not been
// confirmed yet.
func (r *memberList) byID(id NodeID) *peer {
	if p := r.view.Load().peers[id]; p != nil {
		return p
	}
	p := r.inheritedPeers[id]
	if p == nil || time.Since(r.n.startedAt) > inheritedPeersTTL {
		return nil
	}
	if r.hasRecord(id) {
		return r.view.Load().peers[id] // it may have become a member just now
	}
	return p
}

// hasRecord reports whether there is a record for the id's name. If so, the record counts and not what the
// predecessor knew.
func (r *memberList) hasRecord(id NodeID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, ok := r.ids[id.Stable()]
	return ok
}

func (r *memberList) suspectTimeout() time.Duration {
	rounds := (len(r.others()) + probesPerRound - 1) / probesPerRound
	return max(SuspectAfter, time.Duration(rounds)*3*probeInterval)
}

var errSameHash = errors.New("its name has the same hash as another node's: rename it")

func (r *memberList) admit(name string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if owner, ok := r.ids[nameHash(name)]; ok && owner != name {
		return errSameHash
	}
	if name != r.n.id.name && nameHash(name) == r.n.self.Stable() {
		return errSameHash
	}
	return nil
}

// joined records a node that the library considers alive. It is called when an incarnation is new, is back,
// or has changed.
func (r *memberList) joined(node *memberlist.Node) {
	meta, err := parseMeta(node.Meta)
	if err != nil {
		return // NotifyAlive has refused the node
	}
	addr, _ := netip.AddrFromSlice(node.Addr)
	now := time.Now()
	m := Member{
		ID: makeNodeID(node.Name, meta.nonce), Name: node.Name, Address: netip.AddrPortFrom(addr.Unmap(), node.Port),
		Self: node.Name == r.n.id.name, Since: now, Heard: now, API: meta.api, Generation: meta.generation,
		Version: meta.version, Meta: meta.app,
	}
	if i, ok := r.inherited[m.ID]; ok && i.since.Before(now) {
		m.Since = i.since
	}
	to := memberlist.Node{Name: node.Name, Addr: slices.Clone(node.Addr), Port: node.Port, PMax: node.PMax}

	r.mu.Lock()
	defer r.mu.Unlock()
	rec := r.records[node.Name]
	if rec == nil {
		rec = &record{}
		r.records[node.Name] = rec
		r.ids[m.ID.Stable()] = node.Name
	}
	before := rec.member
	if rec.peer == nil || rec.peer.id != m.ID {
		if rec.peer != nil && before.State == Alive {
			// The node restarted before anybody noticed its end. It is a new incarnation all the same.
			before.State = Dead
			r.n.events.emit(Event{Kind: Gone, Member: before})
		}
		if rec.peer = r.inheritedPeers[m.ID]; rec.peer == nil {
			rec.peer = newPeer(r.n, m.ID, inheritedPeer{})
		}
		before = Member{State: Dead}
	}
	rec.peer.node.Store(&to)
	rec.peer.noteHeard()
	rec.leaving, rec.suspect = false, false
	kind := Updated
	if before.State == Alive {
		m.Since = before.Since
	} else {
		kind = Joined
	}
	rec.member = m
	r.rebuild()
	r.n.events.emit(Event{Kind: kind, Member: m})
	r.n.failed.forget(m.Address)
}

// left records that the library considers a node dead, or that the node has left.
func (r *memberList) left(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	rec := r.records[name]
	if rec == nil || rec.member.State != Alive {
		return
	}
	rec.member.State = Dead
	if rec.leaving || rec.member.Self {
		rec.member.State = Left
	} else {
		r.n.failed.add(rec.member.Address)
	}
	rec.member.Since = time.Now()
	r.rebuild()
	r.n.events.emit(Event{Kind: Gone, Member: rec.member})
}

// markLeaving records that an incarnation is about to leave.
func (r *memberList) markLeaving(id NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range r.records {
		if rec.member.ID == id {
			rec.leaving = true
		}
	}
}

func (r *memberList) conflict(existing, other *memberlist.Node) {
	addr, _ := netip.AddrFromSlice(other.Addr)
	rival := netip.AddrPortFrom(addr.Unmap(), other.Port)
	r.n.counters.conflicts.Add(1)
	mine := existing.Name == r.n.id.name
	if suppressed, ok := r.n.counters.conflictLog.Allow(); ok {
		msg := "a node claims the name of another; it is let in when the other is dead"
		if mine {
			msg = "another node has this node's name: give each its own node.name"
		}
		r.n.log.Error(msg, "node", existing.Name, "rival", rival.String(), "suppressed", suppressed)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if rec := r.records[existing.Name]; rec != nil {
		r.n.events.emit(Event{Kind: Conflicted, Member: rec.member})
	}
}

// rebuild replaces the view. The caller holds mu.
func (r *memberList) rebuild() {
	now := time.Now()
	v := &view{peers: map[NodeID]*peer{}, byName: map[string]*peer{}}
	for name, rec := range r.records {
		if rec.member.State != Alive && now.Sub(rec.member.Since) > departedTTL {
			r.drop(name, rec)
			continue
		}
		v.members = append(v.members, rec.member)
	}
	slices.SortFunc(v.members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	if len(v.members) > maxMembers {
		v.members = r.evict(v.members)
	}
	for i := range v.members {
		m := &v.members[i]
		if m.State != Alive {
			continue
		}
		p := r.records[m.Name].peer
		v.peers[m.ID], v.byName[m.Name] = p, p
		if !m.Self {
			v.others = append(v.others, p)
		}
	}
	r.view.Store(v)
}

func (r *memberList) drop(name string, rec *record) {
	delete(r.records, name)
	delete(r.ids, rec.member.ID.Stable())
}

// evict removes members that left or failed, the longest gone first, until the list is within its limit. It
// keeps those that are alive: the library bounds their number.
func (r *memberList) evict(all []Member) []Member {
	gone := slices.DeleteFunc(slices.Clone(all), func(m Member) bool { return m.State == Alive })
	slices.SortFunc(gone, func(a, b Member) int { return a.Since.Compare(b.Since) })
	gone = gone[:min(len(gone), len(all)-maxMembers)]
	for _, m := range gone {
		r.drop(m.Name, r.records[m.Name])
	}
	return slices.DeleteFunc(all, func(m Member) bool { return r.records[m.Name] == nil })
}

// checkSilence emits events for members that became silent or were heard from again.
func (r *memberList) checkSilence() {
	now, limit := time.Now(), r.suspectTimeout()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range r.records {
		if rec.member.State != Alive || rec.member.Self {
			continue
		}
		if silent := rec.peer.silence(now) > limit; silent != rec.suspect {
			rec.suspect = silent
			m := rec.member
			kind := Cleared
			if silent {
				kind, m.State = Suspected, Suspect
			}
			r.n.events.emit(Event{Kind: kind, Member: m})
		}
	}
}

// Members returns every node that is or was a member, sorted by name, this one included. Members that left
// or failed are kept for a day.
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

// Member returns the member with that incarnation id, when it is alive or suspect.
func (n *Node) Member(id NodeID) (Member, bool) {
	for _, m := range n.Members() {
		if m.ID == id && m.State <= Suspect {
			return m, true
		}
	}
	return Member{}, false
}
