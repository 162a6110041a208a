package detector

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/waf/bans"
)

// maxUnbanned bounds the callers that a node remembers. It is above the number of alerts that a rule may have, so the
// alert evaluator warns before one is left out here.
const maxUnbanned = 256

// minUnbanned is how long a caller is remembered at least, so that alerts see it even if bans are short.
const minUnbanned = 5 * time.Minute

// unbanned has the keys and subjects that only invariant 13 has kept from a ban.
type unbanned struct {
	mu    sync.Mutex
	until map[bans.Target]time.Time // guarded by mu; when a caller is forgotten
}

func (u *unbanned) add(t bans.Target, now time.Time, lasts time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.expireLocked(now)
	if _, known := u.until[t]; !known && len(u.until) >= maxUnbanned {
		return
	}
	if u.until == nil {
		u.until = map[bans.Target]time.Time{}
	}
	t.Value = strings.Clone(t.Value) // it may be part of the request's buffers
	u.until[t] = now.Add(lasts)
}

func (u *unbanned) expireLocked(now time.Time) {
	maps.DeleteFunc(u.until, func(_ bans.Target, until time.Time) bool { return !until.After(now) })
}

// list returns the callers in any order. An API key is also counted by its subject, but is listed only once.
func (u *unbanned) list(now time.Time) []bans.Target {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.expireLocked(now)
	callers := maps.Clone(u.until)
	for t := range u.until {
		if t.Kind == bans.Key {
			delete(callers, bans.SubjectOfKey(t.Value))
		}
	}
	return slices.Collect(maps.Keys(callers))
}

// Unbanned returns the keys and subjects that this node would have banned if the rule attacks had a written action. An
// operator must decide about them, so it leaves out those that have a ban or a ban exception by now.
func (d *Detector) Unbanned(now time.Time) []bans.Target {
	return slices.DeleteFunc(d.unbanned.list(now), func(t bans.Target) bool {
		isOn := func(l bans.List) bool { return d.bans.Find(l, t) != nil }
		return isOn(bans.Banned) || isOn(bans.Detected) || isOn(bans.Allowed)
	})
}
