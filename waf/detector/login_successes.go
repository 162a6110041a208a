package detector

import (
	"hash/maphash"
	"strings"
	"sync/atomic"
)

// Attempt says what a request shows about the log-in that may be at its path.
type Attempt uint8

// The attempts. The zero value shows nothing.
const (
	AttemptFailed   Attempt = iota + 1 // a service has rejected a POST to the path of a log-in
	AttemptAccepted                    // a service has accepted a POST, to any path
)

// loginSuccesses knows when each log-in at which somebody has failed last let somebody in. Log-ins whose hashes collide
// share a slot, which belongs to the one with the last failure.
type loginSuccesses struct {
	slots [1024]struct {
		login     atomic.Uint64 // see hashLogin
		successNS atomic.Int64  // 0: none
		machineNS atomic.Int64  // of a machine, which may get in while no person does
	}
}

// record stores an attempt. For a failed one, it returns when the last accepted one began, or 0.
func (l *loginSuccesses) record(o *Observation, seed maphash.Seed) (successNS int64) {
	login := hashLogin(seed, o.Route, o.Path)
	slot := &l.slots[login%uint64(len(l.slots))]
	watched := slot.login.Load() == login
	switch {
	case watched && o.Attempt == AttemptFailed && o.ByMachine:
		return max(slot.successNS.Load(), slot.machineNS.Load())
	case watched && o.Attempt == AttemptFailed:
		return slot.successNS.Load()
	case watched && o.ByMachine:
		slot.machineNS.Store(o.Time.UnixNano())
	case watched:
		slot.successNS.Store(o.Time.UnixNano())
	case o.Attempt == AttemptFailed:
		slot.successNS.Store(0)
		slot.machineNS.Store(0)
		slot.login.Store(login)
	}
	return 0
}

// hashLogin is the same for paths that differ only in the case of ASCII letters, or in slashes at their ends.
func hashLogin(seed maphash.Seed, route, path string) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	h.WriteString(route)
	for _, c := range []byte(strings.TrimRight(path, "/")) {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		h.WriteByte(c)
	}
	return h.Sum64()
}

// streak follows the faults of a caller that come without a pause of outcomesFor.
type streak struct {
	lastNS int64
	longNS int64 // when they came to half of those that make a finding; 0: they have not
}

func (s *streak) add(nowNS int64, long bool) {
	if nowNS-s.lastNS > int64(outcomesFor) {
		s.longNS = 0
	}
	s.lastNS = nowNS
	if long && s.longNS == 0 {
		s.longNS = nowNS
	}
}

// loginWorks reports whether the caller's last fault was at a log-in that lets others in. A success counts only if it
// came after many of the faults, because a few may be typing errors from before an outage.
func (w *window) loginWorks(nowNS int64) bool {
	since := max(w.streak.longNS, nowNS-int64(outcomesFor))
	return w.streak.longNS != 0 && w.lastFault.loginSuccessNS > since
}
