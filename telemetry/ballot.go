package telemetry

import (
	"hash/maphash"
	"sync/atomic"
)

// ballot finds the busiest among the tenants without a place, in a fixed amount of memory. Each slot holds a majority
// vote (Boyer and Moore, 1981) among the tenants whose hashes lead to it. A vote never exceeds the weight of its
// tenant, so many quiet tenants do not add up to a busy one. The seed is secret, so nobody can choose a rival's slot.
type ballot struct {
	seed  maphash.Seed
	slots [4096]ballotSlot
}

type ballotSlot struct {
	vote  atomic.Uint64 // the upper half of the leader's hash, and its lead in the lower half
	state atomic.Int32
	name  string // of a leader; state says who may use it
}

// States of a slot's name.
const (
	nameEmpty   = iota
	nameWriting // by one request
	nameReady   // for the collecting goroutine
)

// leadMask selects the lead in a vote. No node counts that much within a ballot's life.
const leadMask = 1<<32 - 1

func newBallot() *ballot { return &ballot{seed: maphash.MakeSeed()} }

// slotOf returns the slot of a tenant, and its mark in a vote.
func (b *ballot) slotOf(name string) (slot *ballotSlot, mark uint64) {
	hash := maphash.String(b.seed, name)
	return &b.slots[hash%uint64(len(b.slots))], hash &^ leadMask
}

// vote counts a request. It takes no lock and allocates nothing. Of two votes at the same moment, one may be lost.
func (b *ballot) vote(name string, weight uint64) {
	slot, mark := b.slotOf(name)
	was := slot.vote.Load()
	lead := was & leadMask
	switch {
	case was-lead == mark:
		lead += weight
	case lead >= weight:
		slot.vote.CompareAndSwap(was, was-weight)
		return
	default:
		lead = weight - lead
	}
	slot.vote.CompareAndSwap(was, mark|lead)
	if lead > minWeight && slot.state.Load() == nameEmpty && slot.state.CompareAndSwap(nameEmpty, nameWriting) {
		slot.name = name
		slot.state.Store(nameReady)
	}
}

// candidate is a tenant that leads in its slot.
type candidate struct {
	rank
	name string
}

// leaders returns the tenants without a place that lead by more than minWeight, and have voted since the last call.
func (b *ballot) leaders(hasPlace func(tenant string) bool) (list []*candidate) {
	for i := range b.slots {
		slot := &b.slots[i]
		if slot.state.Load() != nameReady {
			continue
		}
		_, mark := b.slotOf(slot.name)
		vote := slot.vote.Load()
		if vote&^leadMask == mark && isLabel(slot.name) && slot.name != other && !hasPlace(slot.name) {
			list = append(list, &candidate{rank{weight: vote & leadMask}, slot.name})
		}
		slot.state.Store(nameEmpty)
	}
	return list
}

// withdraw frees the slot of a tenant that has got a place.
func (b *ballot) withdraw(name string) {
	slot, _ := b.slotOf(name)
	slot.vote.Store(0)
}
