package lease

import (
	"math"
	"slices"
	"time"

	"sluice/limiter/core"
)

// A node that spends a standing lease seldom hears from the authority. So nodes gossip what they know of each key that
// has changed: how many of their own uses the authority lacks, and how many uses it has, if it has just said so. Every
// node then knows how much of a quota is left, about a second late.
//
// No token is granted on the word of a tally. It only says what clients are shown, and how large the stock should be.
// So updates are not acknowledged: one that is lost is replaced by the next. A large rise of the authority's count is
// sent several times, because no next update may follow.

const (
	gossipEvery = time.Second
	// sameMoment is how far apart, beyond a round trip, two nodes may have heard from the authority without knowing
	// which of them did first.
	sameMoment = 50 * time.Millisecond
	// tallyStays is how long the tally of a key without a lease is kept. Other nodes have reported their uses by then.
	tallyStays = 2 * reportMax
	// mostRepeats bounds how often a rise of the authority's count is sent again.
	mostRepeats = 5
)

// tally is what this node knows of the uses of a key on all nodes.
type tally struct {
	tag   uint64 // see TallyUpdate
	lease *lease // nil: only other nodes use the key

	reported   int64 // uses inside the window, as the authority last told any node
	reportedNS int64 // when it did; 0: that is outdated
	resetNS    int64 // when the oldest of them leaves the window; 0: there is none
	others     []unreportedUses
	lastSpare  int64 // lease.spare after the last reply

	gossipedNS int64 // when this node last sent an update; without a lease, when it last got one
	queued     bool  // in tallies.unsent
	firstHand  bool  // the authority has told this node, and the others have not heard of it
	repeats    int8  // further gossips that carry reported
	risen      int32 // by how much the authority's replies have raised reported since the last gossip
}

// unreportedUses are uses of another incarnation that the authority lacks.
type unreportedUses struct {
	by core.Incarnation
	n  int64
}

func (t *tally) name() Key { return keyOfTag(t.tag) }

// keyOfTag is the key of a tally in a keyMap, which needs evenly distributed bits at the top of the second half.
func keyOfTag(tag uint64) Key { return Key{tag, tag << (64 - 8*tagBytes)} }

// free is the number of tokens that nobody has used, as far as this node knows, including those that it holds.
func (l *lease) free() int64 {
	switch {
	case l.tally != nil:
		free := l.limit().Tokens - l.tally.reported - l.unreported()
		for _, other := range l.tally.others {
			free -= other.n
		}
		return free
	case l.served:
		return l.pool + l.account.Tokens()
	}
	return l.limit().Tokens
}

// shownFree is Response.Free with a pool. At the end of a quota, what other nodes hold is about to be spent.
func (l *lease) shownFree(pool int64) int64 {
	if l.tally != nil && l.free() > l.limit().end() {
		return l.free() - l.account.Tokens()
	}
	return pool
}

// unreported is the number of this node's uses inside the window that the authority lacks.
func (l *lease) unreported() int64 { return min(l.account.Unreported(), l.account.Used()) }

// showFree tells the local bucket what the tally says.
func (l *lease) showFree(now Instant) {
	if t := l.tally; t != nil {
		l.bucket.SetFree(l.free()-l.account.Tokens(), t.resetAfter(now))
	}
}

// resetAfter is the time until a reported use leaves the window; 0: there is none.
func (t *tally) resetAfter(now Instant) time.Duration {
	if t.resetNS == 0 {
		return 0
	}
	return max(time.Millisecond, -now.since(t.resetNS))
}

// tallies has the tallies of all keys, and gossips them.
type tallies struct {
	cluster cluster
	keyMap[*tally]

	unsent  []*tally // that have changed since the last gossip
	dueNS   int64    // when the next one is due
	sweptTo int

	peersSum       core.Incarnation // of the peers in touch, to notice a change
	peersChangedNS int64
}

// of returns the tally with a tag, and makes it if there is none.
func (all *tallies) of(tag uint64) *tally {
	t := all.get(keyOfTag(tag))
	if t == nil {
		t = &tally{tag: tag, lastSpare: allTokens}
		all.add(t)
	}
	return t
}

// attach gives a lease the tally of its key.
func (all *tallies) attach(l *lease) {
	if t := all.of(l.key[0] & tagMask); t.lease == nil { // or another key has the same tag
		t.lease = l
		l.tally = t
	}
}

// detach ends what attach has begun.
func (all *tallies) detach(l *lease) {
	if l.tally != nil {
		l.tally.lease = nil
		l.tally = nil
	}
}

// changed queues a tally for the next gossip. t may be nil.
func (all *tallies) changed(t *tally) {
	if t != nil && !t.queued {
		t.queued = true
		all.unsent = append(all.unsent, t)
	}
}

// repeat queues a tally for the next gossip if a node has come since its last one. t may be nil.
func (all *tallies) repeat(t *tally) {
	if t != nil && t.gossipedNS < all.peersChangedNS {
		all.changed(t)
	}
}

// setReported notes the authority's count as of a moment.
func (all *tallies) setReported(t *tally, reported, atNS int64, reset time.Duration) {
	t.reported, t.reportedNS = reported, atNS
	t.resetNS = 0
	if reset > 0 {
		t.resetNS = atNS + int64(reset)
	}
	// An incarnation that has ended has reported its uses, or never will.
	t.others = slices.DeleteFunc(t.others, func(other unreportedUses) bool { return !all.cluster.spends(other.by) })
}

// replied notes what the authority has told this node.
func (all *tallies) replied(now Instant, l *lease, r core.Reply) {
	held := max(r.Held, l.account.Tokens()+l.account.Unreported()) // an older owner does not say it
	limit := l.limit()
	reported := max(0, limit.Tokens-r.Pool-held)
	if t := l.tally; t.reportedNS != 0 && reported > t.reported {
		t.risen = int32(min(int64(t.risen)+reported-t.reported, math.MaxInt32))
	}
	all.setReported(l.tally, reported, now.MonoNS, limit.duration(r.Reset))
	l.tally.firstHand = true
	all.changed(l.tally)
}

// outdated reports whether the authority's count may have changed without any node being told: because uses have left
// the window, or because a node has gone with what it was told. The authority's log has core.MaxRuns runs, so asking
// more often in a window shows nothing new.
func (all *tallies) outdated(now Instant, l *lease) bool {
	t := l.tally
	if t == nil {
		return false
	}
	if t.reportedNS < all.peersChangedNS {
		return true
	}
	usesHaveLeft := t.resetNS != 0 && now.MonoNS >= t.resetNS
	return usesHaveLeft && (l.limit().Fixed || now.since(t.reportedNS) > l.limit().Window/core.MaxRuns)
}

// tick does what is due.
func (all *tallies) tick(now Instant) {
	if sum := all.cluster.sumInTouch(now); sum != all.peersSum {
		all.peersSum, all.peersChangedNS = sum, now.MonoNS
	}
	if now.MonoNS >= all.dueNS {
		all.gossip(now)
	}
	for range sweepPerTick(len(all.list)) {
		all.sweptTo = (all.sweptTo + 1) % len(all.list)
		if t := all.list[all.sweptTo]; t.lease == nil && now.since(t.gossipedNS) > tallyStays {
			all.drop(all.sweptTo)
		}
	}
}

// gossipAfterReplies moves the next gossip to the moment at which takes that are sent now will have been answered.
// Another node that hears from the authority in between counts the reported uses twice, until the gossip arrives.
func (all *tallies) gossipAfterReplies(now Instant) {
	all.dueNS = now.MonoNS + int64(3*all.cluster.RoundTrip()/2+10*time.Millisecond)
}

// gossip sends the tallies that have changed to all other nodes.
func (all *tallies) gossip(now Instant) {
	all.dueNS = now.MonoNS + int64(gossipEvery)
	updates := make([]TallyUpdate, 0, len(all.unsent))
	for _, t := range all.unsent {
		t.queued = false
		if t.lease != nil {
			updates = append(updates, t.update(now))
			t.queued = t.repeats > 0
		}
	}
	all.unsent = slices.DeleteFunc(all.unsent, func(t *tally) bool { return !t.queued })
	for _, part := range splitTallies(updates) {
		all.cluster.sendTallies(part)
	}
}

// update returns what the other nodes are to hear of a key that has a lease.
func (t *tally) update(now Instant) TallyUpdate {
	// More than 1 % is on its way to the authority, and would count twice until the next gossip.
	u := TallyUpdate{Tag: t.tag, Unreported: min(t.lease.unreported(), t.lease.limit().Tokens/standingPart)}
	if (t.firstHand || t.repeats > 0) && t.reportedNS != 0 {
		u.FromAuthority = true
		u.Reported = t.reported
		u.Age = now.since(t.reportedNS)
		if t.resetNS != 0 {
			u.Reset = time.Duration(t.resetNS - t.reportedNS)
		}
	}
	t.planRepeats()
	t.firstHand = false
	t.gossipedNS = now.MonoNS
	return u
}

// planRepeats follows an update. Each 2 % of a quota by which the count has risen are worth another one. The usual
// report of 1 % gets none.
func (t *tally) planRepeats() {
	worth := int64(t.risen) / max(1, 2*t.lease.limit().Tokens/standingPart)
	t.repeats = int8(min(max(0, int64(t.repeats)-1)+worth, mostRepeats))
	t.risen = 0
}

// merge adds the update of another incarnation, and returns the lease of its key, or nil.
func (all *tallies) merge(now Instant, from core.Incarnation, u TallyUpdate) *lease {
	t := all.of(u.Tag)
	if t.lease == nil {
		t.gossipedNS = now.MonoNS
	}
	if i := slices.IndexFunc(t.others, func(other unreportedUses) bool { return other.by == from }); i >= 0 {
		t.others[i].n = u.Unreported
	} else {
		t.others = append(t.others, unreportedUses{from, u.Unreported})
	}
	if u.FromAuthority {
		atNS := now.MonoNS - int64(u.Age)
		lead := time.Duration(atNS - t.reportedNS)
		margin := sameMoment + all.cluster.RoundTrip()
		later := lead > margin
		// A message may be late. While no use leaves the window, the higher count is the later one.
		if u.Reported != t.reported && (now.MonoNS < t.resetNS || lead.Abs() <= margin) {
			later = u.Reported > t.reported
		}
		if later {
			all.setReported(t, u.Reported, atNS, u.Reset)
			t.firstHand = false
		}
	}
	return t.lease
}

// receiveTallies processes the gossip of another incarnation.
func (h *holder) receiveTallies(now Instant, from core.Incarnation, updates []TallyUpdate) {
	for _, u := range updates {
		l := h.tallies.merge(now, from, u)
		if l == nil || !l.served {
			continue
		}
		l.showFree(now)
		if u.FromAuthority && !l.inFlight {
			h.returnSurplus(now, l)
		}
	}
}

// count passes a reply on to the tally of its key. Near the end of a quota, the other nodes get it at once if they hold
// more than their part, and then give that back.
func (h *holder) count(now Instant, l *lease, r core.Reply) {
	if !h.cluster.leasesStand() || l.bucket.Reusable() || l.limit().Tokens < smallQuota {
		h.tallies.detach(l)
		return
	}
	if l.tally == nil {
		h.tallies.attach(l)
	}
	if l.tally == nil {
		return
	}
	h.tallies.replied(now, l, r)
	spare, before := l.spare(), l.tally.lastSpare
	l.tally.lastSpare = spare
	heldElsewhere := r.Held - l.account.Tokens() - l.account.Unreported()
	if spare < before && heldElsewhere > 2*spare {
		h.tallies.gossip(now)
	}
}
