package session

import (
	"context"
	"time"
)

// revokedFor is how long it is remembered that an operator has ended a session. The session at the provider, against
// which that protects, usually ends sooner.
const revokedFor = 30 * 24 * time.Hour

// Revoke ends the sessions that match, as the act of an operator: see [Record.RevokedAt]. That includes those of users
// that have been idle for too long, because their browsers are still logged in at the provider. It returns the sessions
// that were live, and the members that did not confirm it; they follow when they are back.
func (s *Store) Revoke(ctx context.Context, match func(*Record) bool) (live []*Record, missing []string) {
	now := wallNow()
	var ends []*Record
	for _, r := range s.records(func(r *Record) bool { return r.App != secrets && !r.Ended && match(r) }) {
		if r.Live(now) {
			live = append(live, r)
		}
		end := r.ended()
		if r.OfUser() {
			end.Seen = now
			end.Until = now.Add(revokedFor)
			end.IssuerSession = r.IssuerSession
		}
		ends = append(ends, end)
	}
	return live, s.put(ctx, ends...)
}

// RevokedAt returns when an operator has ended the session of a user, or zero. Other ends have no Seen. So nodes that
// know nothing of this pass it on whole.
func (r *Record) RevokedAt() time.Time {
	if !r.Ended {
		return time.Time{}
	}
	return r.Seen
}
