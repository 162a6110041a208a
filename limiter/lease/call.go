package lease

import (
	"time"

	"sluice/limiter/core"
)

// CallKind is the kind of a Call.
type CallKind uint8

// The kinds.
const (
	CallTake  CallKind = iota // a take for one key
	CallBeat                  // a sign of life, answered with the register
	CallClaim                 // a new term
	CallProbe                 // whether Redis works, and its identity
)

// Call is one command to Redis. Either all calls of a pipeline are answered, or none.
type Call struct {
	Kind CallKind

	// Of CallTake.
	Key     Key
	Limit   Limit
	Take    core.Take
	Lenient bool

	// Of CallBeat: the incarnation, the number of the beat, the term to which it has presented its rows, and
	// the voters of a term.
	Self       core.Incarnation
	Beat       uint64
	Answered   uint64 // an earlier beat; a Redis that lacks it keeps its own number, until a reply has shown that
	Presented  uint64
	Presenting bool     // it gets on with presenting them, so a term that does not grant yet must wait for it
	Voters     []uint32 // nodes, see nodeOf
	VotersOf   uint64
	Votes      bool // the incarnation counts towards a majority
	Alone      bool // no majority is needed

	// Of CallClaim.
	New      uint64
	Expect   []core.Incarnation
	HoldDown time.Duration // how long the term grants nothing although all of Expect have presented their rows

	lease *lease // nil: the take is one of transfer.orphans
}

// Result answers a Call.
type Result struct {
	// Of CallTake. Old says that the take was older than what Redis knows, so there is no reply.
	Reply core.Reply
	Old   bool

	// Of CallBeat and CallClaim: Redis's term, 0 when it has none.
	TermID  uint64
	OpensMS int64  // until Redis grants
	Before  uint64 // the number of the last beat before this one
	Quorate bool
	Alive   []Heartbeat

	// Of CallProbe, with TermID: see redis_identity.go.
	Identity uint64
}

// Heartbeat is when an incarnation last gave a sign of life.
type Heartbeat struct {
	Incarnation core.Incarnation
	AgeMS       int64
}
