package quota

import (
	"sync"
	"sync/atomic"
	"time"

	"sluice/limiter"
	"sluice/telemetry"
)

const (
	// maxUsers is how many users of one tenant a limit counts at a node.
	maxUsers = 10_000
	// While a roster has crowdedRoster users, an eighth of the limiter's table, a tenant can only grow to assuredUsers.
	crowdedRoster = 250_000
	assuredUsers  = 100
	// Each second, one shard is swept.
	rosterShards = 64
)

// roster bounds how many counts of users each tenant has in the limiter, whose table all tenants share. Without it, a
// tenant that makes up subjects could fill that table. The zero value is empty.
type roster struct {
	shards   [rosterShards]rosterShard // by tenant
	size     atomic.Int64
	sweptSec atomic.Int64
	warnings telemetry.Throttle

	// recent marks the users who were admitted in the present second, so that a busy one takes a lock once a second.
	recent [4096]atomic.Uint64
}

type rosterShard struct {
	mu       sync.Mutex // guards both maps
	users    map[uint64]rosterEntry
	ofTenant map[uint64]int // how many of the users it has
}

type rosterEntry struct {
	tenant  uint64
	untilNS int64 // when the user's last request leaves the window
}

// admit reports whether a user has a place or gets one, which then lasts for a window. nowNS is a monotonic time.
func (r *roster) admit(tenant, user limiter.Key, nowNS int64, window time.Duration) bool {
	slot := &r.recent[user[0]%uint64(len(r.recent))]
	mark := user[0] + uint64(nowNS/int64(time.Second)) + 1
	if slot.Load() == mark {
		return true
	}
	r.sweep(nowNS)
	s := &r.shards[tenant[0]%rosterShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users == nil {
		s.users = map[uint64]rosterEntry{}
		s.ofTenant = map[uint64]int{}
	}
	if _, known := s.users[user[0]]; !known {
		if s.ofTenant[tenant[0]] >= r.placesPerTenant() {
			return false
		}
		s.ofTenant[tenant[0]]++
		r.size.Add(1)
	}
	s.users[user[0]] = rosterEntry{tenant: tenant[0], untilNS: nowNS + int64(window+time.Second)}
	slot.Store(mark)
	return true
}

func (r *roster) placesPerTenant() int {
	if r.size.Load() >= crowdedRoster {
		return assuredUsers
	}
	return maxUsers
}

// sweep frees the expired places in the shards whose seconds have passed since the last call.
func (r *roster) sweep(nowNS int64) {
	nowSec := nowNS / int64(time.Second)
	sweptSec := r.sweptSec.Load()
	if nowSec <= sweptSec || !r.sweptSec.CompareAndSwap(sweptSec, nowSec) {
		return
	}
	for sec := max(sweptSec, nowSec-rosterShards); sec < nowSec; sec++ {
		r.size.Add(-r.shards[sec%rosterShards].sweep(nowNS))
	}
}

func (s *rosterShard) sweep(nowNS int64) (freed int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for user, e := range s.users {
		if e.untilNS > nowNS {
			continue
		}
		freed++
		delete(s.users, user)
		s.ofTenant[e.tenant]--
		if s.ofTenant[e.tenant] == 0 {
			delete(s.ofTenant, e.tenant)
		}
	}
	return freed
}
