package mcp

import "hash/maphash"

// Some clients open a session for each call. So a charged call earns back the free messages that its caller has sent,
// and that many later ones do not count in mcp.limit. Each node keeps this for itself.

// setUp counts the free messages of one caller on one route.
type setUp struct {
	sent   int // that no call has earned back yet
	earned int // later messages that do not count
}

const (
	// setUpPerCall is the most that one call earns back: six messages of a session, each also as a redirect.
	setUpPerCall = 12
	// maxSetUp bounds both counts.
	maxSetUp = 1000
)

func (x *Exchange) setUpKey() uint64 {
	key := appendTexts(ownerOf(x.Caller), x.Record.Route)
	if x.Caller.Identity.Anonymous() {
		key = append(key, x.Caller.Address.AsSlice()...)
	}
	return maphash.Bytes(shardSeed, key)
}

// countSetUp counts a free message, and reports whether an earlier call has earned it.
func (x *Exchange) countSetUp() (earned bool) {
	x.guard.node.setUps.change(x.setUpKey(), func(s setUp) setUp {
		earned = s.earned > 0
		return setUp{sent: min(s.sent+1, maxSetUp), earned: max(s.earned-1, 0)}
	})
	return earned
}

// earnSetUp is for a call that was charged.
func (x *Exchange) earnSetUp() {
	x.guard.node.setUps.change(x.setUpKey(), func(s setUp) setUp {
		n := min(s.sent, setUpPerCall)
		return setUp{sent: s.sent - n, earned: min(s.earned+n, maxSetUp)}
	})
}
