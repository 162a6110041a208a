package cluster

// leavingKind is the kind of replicated entries whose keys are the incarnations that have announced that they leave. A
// node that joins just after such a member was killed takes it for alive, and cannot hear the announcement any more.
const leavingKind = "leaving"

// noteLeaving records an incarnation's own announcement that it leaves, and passes it on to nodes that miss it.
func (l *memberList) noteLeaving(id NodeID) {
	if !l.markLeaving(id) || l.saidToLeave(id) {
		return
	}
	// If the store is frozen for an upgrade, the other nodes that hear the announcement write the entry.
	_ = l.n.replicated.Set(leavingKind, id.String(), nil, l.n.o.Now().Add(departedTTL))
}

// markLeaving sets [Member.Leaving], and reports whether that is new.
func (l *memberList) markLeaving(id NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	rec := l.records[l.ids[id.Stable()]]
	if rec == nil || rec.member.ID != id || rec.member.Leaving {
		return false
	}
	rec.member.Leaving = true
	l.rebuild()
	return true
}

// saidToLeave reports whether any node has heard the announcement of this incarnation.
func (l *memberList) saidToLeave(id NodeID) bool {
	_, ok := l.n.replicated.Get(leavingKind, id.String())
	return ok
}

// reviewDead corrects the state of dead members whose announcement has been passed on only since.
func (l *memberList) reviewDead() {
	l.mu.Lock()
	defer l.mu.Unlock()
	changed := false
	for _, rec := range l.records {
		if rec.member.State == Dead && l.saidToLeave(rec.member.ID) {
			rec.member.State = Left
			l.n.emit("updated", rec.member)
			changed = true
		}
	}
	if changed {
		l.rebuild()
	}
}
