package outage

import (
	"maps"
	"math"
)

const (
	maxHistories = 50_000

	// usuallySpoilt is the largest share of a voter's active minutes that may have been spoilt.
	usuallySpoilt = 0.25
	// leastMinutes is the weight below which a history is forgotten. That takes one to three idle weeks.
	leastMinutes = 0.01

	minutesPerDay = 24 * 60
)

// isSpoilt reports whether a minute with these requests counts against a vote: half of them are unanswered, or a tenth
// for causes that are not commonplace. A busy customer meets some errors in every minute.
func (c counts) isSpoilt() bool {
	all := uint64(c.Answered) + uint64(c.Unanswered)
	return all > 0 && (c.isCutOff() || 10*uint64(c.Unanswered-c.Commonplace) >= all)
}

// votes has the history of each customer.
type votes map[customerID]history

// history says how often a customer is answered. It is stored and sent in this layout.
type history struct {
	Customer customerID
	Minutes  float32 // in which it was active; they halve at each midnight of UTC
	Spoilt   float32 // those of them that were spoilt
	Last     uint32  // the last active minute, up to which the counts have been halved
	HasVote  bool
}

// at returns the history as it is in a later minute without any request.
func (h history) at(minute uint32) history {
	if minute/minutesPerDay > h.Last/minutesPerDay {
		factor := float32(math.Ldexp(1, -int(minute/minutesPerDay-h.Last/minutesPerDay)))
		h.Minutes *= factor
		h.Spoilt *= factor
	}
	h.Last = minute
	return h
}

// isLongerThan reports whether h knows more of the customer than other, which may be zero.
func (h history) isLongerThan(other history) bool {
	last := max(h.Last, other.Last)
	return h.at(last).Minutes > other.at(last).Minutes
}

// learn adds an active minute to a customer's history, unless that has it already.
func (v votes) learn(id customerID, minute uint32, isSpoilt, isVoteFixed bool) {
	h := v[id]
	if h.Last == minute {
		return
	}
	h = h.at(minute)
	h.Customer = id
	h.Minutes++
	if isSpoilt {
		h.Spoilt++
	}
	if !isVoteFixed {
		h.HasVote = h.Spoilt <= usuallySpoilt*h.Minutes
	}
	v.put(h)
}

// merge takes those histories of another node or process that are longer than its own.
func (v votes) merge(list []history) {
	for _, h := range list {
		if h.isLongerThan(v[h.Customer]) {
			v.put(h)
		}
	}
}

func (v votes) put(h history) {
	if _, seen := v[h.Customer]; !seen {
		makeRoom(v, maxHistories, func(h history) uint32 { return h.Last })
	}
	v[h.Customer] = h
}

func (v votes) forget(minute uint32) {
	maps.DeleteFunc(v, func(_ customerID, h history) bool { return h.at(minute).Minutes < leastMinutes })
}
