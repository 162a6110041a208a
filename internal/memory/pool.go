package memory

import "sync/atomic"

// poolSlots is so large that 1,000 busy owners share both slots with one quiet owner in 300.
const poolSlots = 16384

// pool counts how much is in use, in all and by each owner. It needs no lock and no entry for an owner: each counts in
// two slots, of which the lower one applies (a count-min sketch). So an owner is taken for a busy one only if it shares
// both slots with busy ones.
type pool struct {
	used  atomic.Int64
	slots [2][poolSlots]atomic.Int64
}

// slotsOf returns the slots of an owner, which is a hash.
func (p *pool) slotsOf(owner uint64) (first, second *atomic.Int64) {
	return &p.slots[0][owner%poolSlots], &p.slots[1][(owner>>32)%poolSlots]
}

// load returns how much is in use, in all and by the owner.
func (p *pool) load(owner uint64) (used, own int64) {
	first, second := p.slotsOf(owner)
	return p.used.Load(), min(first.Load(), second.Load())
}

// add adds n, which may be negative, and returns what load would.
func (p *pool) add(owner uint64, n int64) (used, own int64) {
	first, second := p.slotsOf(owner)
	return p.used.Add(n), min(first.Add(n), second.Add(n))
}

// take adds n if the sums fit then. It looks before it adds, or a large request that is denied would make small ones
// fail meanwhile.
func (p *pool) take(owner uint64, n int64, fits func(used, own int64) bool) bool {
	used, own := p.load(owner)
	if !fits(used+n, own+n) {
		return false
	}
	if !fits(p.add(owner, n)) {
		p.add(owner, -n)
		return false
	}
	return true
}
