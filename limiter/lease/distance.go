package lease

import "time"

// Nodes may be in different regions. Every timeout that waits for a message grows with the round trip to the farthest
// node, or to Redis.

// longestRoundTrip bounds what is measured. A reply that takes longer has waited somewhere.
const longestRoundTrip = 500 * time.Millisecond

// regionRoundTrip is the longest round trip within one region. Beyond it, all takes of a recall would need seconds.
const regionRoundTrip = 25 * time.Millisecond

// distance is an estimate of a round trip; 0: none was measured.
type distance time.Duration

// observe adds a measurement. A late reply says little about the network, so the estimate rises slowly.
func (d *distance) observe(took time.Duration) {
	measured := distance(min(max(took, 1), longestRoundTrip))
	if *d == 0 || measured < *d {
		*d = measured
		return
	}
	*d += (measured - *d) / 8
}

// survey updates the longest round trip.
func (v *view) survey() {
	longest := v.redis.roundTrip
	for _, p := range v.peers {
		longest = max(longest, p.roundTrip)
	}
	v.roundTrip = time.Duration(longest)
}

// RoundTrip is the longest round trip to another node, or to Redis.
func (v *view) RoundTrip() time.Duration { return v.roundTrip }
