package lease

import (
	"math/bits"

	"sluice/limiter/core"
)

// tables are the allocation tables that this node keeps as the owner, the replica or the witness of their keys. While
// Redis is the authority, they are copies of what each node has told Redis.
type tables struct {
	*view
	keyMap[*keyTable]
	transferredTo int        // position of the next table that the transfer of this epoch looks at
	collectedTo   int        // position of the last table that collectGarbage has looked at
	overadmission [2]float64 // of this round of collectGarbage and of the last one: see Node.Overadmission
}

// keyTable is the allocation table of one key.
type keyTable struct {
	key Key
	limitHandle
	core.Table
	countedFreeIn uint64 // the last epoch in which its free tokens were checked against losses
}

func (k *keyTable) name() Key { return k.key }

// snapshot returns the rows of the incarnations for which of returns true, or of all when of is nil.
func (k *keyTable) snapshot(now Instant, of func(core.Incarnation) bool) core.Snapshot {
	tick, limit := k.at(now)
	return k.Snapshot(tick, limit, of)
}

// of returns the allocation table of a key, and makes it if there is none.
func (t *tables) of(now Instant, key Key, limit Limit) *keyTable {
	k := t.get(key)
	if k == nil {
		k = &keyTable{key: key}
		k.setLimit(limit)
		if t.transferredTo == len(t.list) {
			t.transferredTo++ // what comes later, other nodes have as well
		}
		t.add(k)
	}
	if was := k.limit(); limit.Version >= was.Version && limit != was {
		if limit.Tick() != was.Tick() {
			was.rescale(now, limit, k)
		}
		k.setLimit(limit)
	}
	k.Epoch, k.Lenient = t.epoch, t.o.Available
	return k
}

// learn stores the copy of a take that an authority has answered, and of what the reply has granted.
func (t *tables) learn(now Instant, it Item) {
	it.Take.Row.Granted = max(it.Take.Row.Granted, it.Reply.Granted)
	k := t.of(now, it.Key, it.Limit)
	tick, limit := k.at(now)
	k.Learn(tick, limit, it.Take, core.MaxRuns)
}

// collectGarbage drops empty allocation tables. Each call looks at a few.
func (t *tables) collectGarbage(now Instant) {
	if t.transferredTo < len(t.list) {
		return // the transfer needs the list in its order
	}
	for range min(len(t.list), 16+len(t.list)/256) {
		if t.collectedTo++; t.collectedTo >= len(t.list) {
			t.collectedTo, t.overadmission = 0, [2]float64{0, t.overadmission[0]}
		}
		k := t.list[t.collectedTo]
		tick, limit := k.at(now)
		empty := k.Prune(tick, limit)
		if k.ForgetReplies(tick, limit); limit.Tokens > 0 {
			t.overadmission[0] = max(t.overadmission[0], float64(-k.Pool(limit))/float64(limit.Tokens))
		}
		if empty {
			t.drop(t.collectedTo)
			t.transferredTo = min(t.transferredTo, len(t.list))
		}
	}
}

// rank returns the three owners with the highest scores for a key; 0 where there are fewer. A score is two folded
// multiplications over the half of the owner's name that stays the same over restarts (rendezvous hashing).
func rank(owners []Member, k Key) (top [3]Member) {
	var scores [len(top)]uint64
	for _, m := range owners {
		hi, lo := bits.Mul64(uint64(nodeOf(m))^0xa0761d6478bd642f, k[0]^0xe7037ed1a0b428db)
		hi, lo = bits.Mul64(hi^lo^0x8ebc6af09c88c6e3, k[1]+0x589965cc75374cc3)
		for i := range top {
			if top[i] == 0 || hi^lo > scores[i] {
				copy(top[i+1:], top[i:])
				copy(scores[i+1:], scores[i:])
				top[i], scores[i] = m, hi^lo
				break
			}
		}
	}
	return top
}

// place returns a key's owner and its replica; 0 where there is none.
func place(owners []Member, k Key) (owner, replica Member) {
	top := rank(owners, k)
	return top[0], top[1]
}

// keepers returns the owner, the replica and the witness of a key in this term; 0 where there is none.
func (v *view) keepers(k Key) []Member {
	top := rank(v.term.Owners, k)
	if !v.term.Witnessed {
		top[2] = 0
	}
	return top[:]
}
