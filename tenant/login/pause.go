package login

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strconv"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/tenant/login/oidc"
)

// pauseKind is the kind of the replicated entries of pauses: hash of the issuer → end in Unix milliseconds.
const pauseKind = "login.pause"

// pauses says until when providers want no renewals. A provider's rate limit counts all sessions, applications and
// nodes together, so they all wait.
type pauses struct {
	ends    sync.Map          // of time.Time, by pauseKey; requests read it without a lock
	entries *replicated.Store // nil: the pauses are those of this process
}

// SharePauses makes the pauses that providers ask for hold on all nodes. It is called before the first request.
func (s *Service) SharePauses(entries *replicated.Store) {
	s.pauses.entries = entries
	entries.Watch(pauseKind, func(changes []replicated.Change) { // for the life of the process
		for _, c := range changes {
			end, err := strconv.ParseInt(string(c.Value), 10, 64)
			if err == nil && !c.Removed {
				s.pauses.extend(c.Key, time.UnixMilli(end))
			}
		}
	})
}

func pauseKey(issuer string) string {
	sum := sha256.Sum256([]byte(issuer))
	return hex.EncodeToString(sum[:16])
}

func (p *pauses) end(key string) time.Time {
	found, _ := p.ends.Load(key)
	end, _ := found.(time.Time)
	return end
}

// extend reports whether the pause ends later than it did.
func (p *pauses) extend(key string, end time.Time) bool {
	for {
		was, known := p.ends.LoadOrStore(key, end)
		if !known {
			return true
		}
		if !end.After(was.(time.Time)) {
			return false
		}
		if p.ends.CompareAndSwap(key, was, end) {
			return true
		}
	}
}

// obey begins the pause that an error of the provider asks for, if any.
func (a *App) obey(err error) {
	outage, ok := errors.AsType[*oidc.Outage](err)
	if !ok || outage.Pause == 0 {
		return
	}
	p, end := &a.service.pauses, time.Now().Add(outage.Pause)
	if p.extend(a.pauseKey, end) && p.entries != nil {
		// After an error, each node learns of the pause from the provider.
		_ = p.entries.Set(pauseKind, a.pauseKey, strconv.AppendInt(nil, end.UnixMilli(), 10), end)
	}
}

// Pause returns how much longer the provider wants no renewals, or 0.
func (a *App) Pause(now time.Time) time.Duration {
	return max(a.service.pauses.end(a.pauseKey).Sub(now), 0)
}
