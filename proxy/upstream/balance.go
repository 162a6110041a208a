package upstream

import (
	"math"
	"math/rand/v2"
)

// balance is a way to choose an endpoint.
type balance uint8

const (
	leastRequest balance = iota
	roundRobin
	twoChoices
	hashed
)

var balanceWords = [...]string{"least_request", "round_robin", "two_choices", "hash"}

func (b balance) String() string { return balanceWords[b] }

// maxTurns bounds the length of the weighted order.
const maxTurns = 4096

// turns returns one round of smooth weighted round robin (nginx's algorithm): each member appears as often as
// its weight says, spread as evenly as possible.
func turns(members []member) []uint16 {
	divisor, total := 0, 0
	for _, m := range members {
		divisor = gcd(m.weight, divisor)
		total += m.weight
	}
	weights, sum := make([]int, len(members)), 0
	for i, m := range members {
		weights[i] = m.weight / divisor
		if total/divisor > maxTurns { // weights that differ by thousands are approximated
			weights[i] = max(1, int(float64(m.weight)/float64(total)*maxTurns))
		}
		sum += weights[i]
	}
	order := make([]uint16, 0, sum)
	current := make([]int, len(members))
	for range sum {
		best := 0
		for i := range current {
			current[i] += weights[i]
			if current[i] > current[best] {
				best = i
			}
		}
		current[best] -= sum
		order = append(order, uint16(best))
	}
	return order
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// pick chooses a member that was not tried yet. The table has at least two members, one of them not tried.
func (t *table) pick(b balance, g *group, hash uint64, tried *Tried) *Endpoint {
	switch b {
	case roundRobin:
		return t.turn(g.nextTurn(tried), tried).Endpoint
	case twoChoices:
		return lighter(t.turn(rand.Uint32(), tried), t.turn(rand.Uint32(), tried)).Endpoint
	case hashed:
		return t.rendezvous(hash, tried)
	}
	// With little traffic all members are idle, and their turns decide.
	if m := t.turn(g.nextTurn(tried), tried); m.inflight() == 0 {
		return m.Endpoint
	}
	return t.least(tried)
}

// nextTurn returns the turn of a request. A retry uses up none: of two members, the one that fails would otherwise get
// every first try.
func (g *group) nextTurn(tried *Tried) uint32 {
	if tried != nil && tried.n > 0 {
		return rand.Uint32()
	}
	return g.next.Add(1)
}

// turn returns the member of turn n, or the next one that was not tried.
func (t *table) turn(n uint32, tried *Tried) *member {
	at := int(n % uint32(len(t.turns)))
	for {
		if m := &t.members[t.turns[at]]; !tried.has(m.Endpoint) {
			return m
		}
		at++
		if at == len(t.turns) {
			at = 0
		}
	}
}

// lighter returns the member with fewer exchanges in flight relative to its weight, and a if they are equal.
func lighter(a, b *member) *member {
	if a != b && b.inflight()*a.weight < a.inflight()*b.weight {
		return b
	}
	return a
}

// least returns the member with the fewest exchanges in flight relative to its weight. Among equal ones it draws by
// their weights. It does not see what other cores pick at the same time.
func (t *table) least(tried *Tried) *Endpoint {
	var best member
	bestLoad := 0
	equalWeight := 0 // the sum over the members that are as good as best
	for _, m := range t.members {
		if tried.has(m.Endpoint) {
			continue
		}
		load := m.inflight()
		excess := load*best.weight - bestLoad*m.weight
		switch {
		case best.Endpoint == nil || excess < 0:
			best, bestLoad = m, load
			equalWeight = m.weight
		case excess == 0:
			equalWeight += m.weight
			if rand.IntN(equalWeight) < m.weight {
				best, bestLoad = m, load
			}
		}
	}
	return best.Endpoint
}

// rendezvous returns the member with the highest weighted score for the hash (Thaler and Ravishankar 1998; the
// weights after Schindelhauer and Schomaker 2005: -w / ln u). When a member is removed, only its own keys move.
func (t *table) rendezvous(hash uint64, tried *Tried) *Endpoint {
	var best *Endpoint
	bestScore := math.Inf(-1)
	for _, m := range t.members {
		if tried.has(m.Endpoint) {
			continue
		}
		u := (float64(mix(hash^m.seed)>>11) + 0.5) / (1 << 53) // in (0, 1)
		if score := -float64(m.weight) / math.Log(u); score > bestScore {
			best, bestScore = m.Endpoint, score
		}
	}
	return best
}

// mix is the finalizer of SplitMix64 (Steele et al. 2014): every input bit affects every output bit.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
