package signin

import (
	"time"

	"sluice/cluster/replicated"
)

// EndedSessions has the sessions from which operators have signed out, as replicated entries. It implements
// [admin.Ended].
type EndedSessions struct{ Replicated *replicated.Store }

const endedSessionKind = "session-end"

// End records that a session has ended. The session would be valid until then.
func (e EndedSessions) End(id string, until time.Time) error {
	return e.Replicated.Set(endedSessionKind, id, nil, until)
}

// Has reports whether a session has ended.
func (e EndedSessions) Has(id string) bool {
	_, ended := e.Replicated.Get(endedSessionKind, id)
	return ended
}
