package lease

import (
	"time"

	"sluice/limiter/core"
)

// MessageKind is the kind of a Message between nodes.
type MessageKind uint8

// The kinds.
const (
	MsgPing      MessageKind = iota + 1 // a sign of life, with the sender's term
	MsgPong                             // the reply to a ping, with the time of the ping
	MsgTerm                             // who is the authority
	MsgTake                             // takes, to the owner of the keys
	MsgGrant                            // the replies; the replica sends them, once it has the copy
	MsgCopy                             // a take and its reply, from owner to replica; or what Redis was told, to a copy
	MsgCopied                           // the copy has been stored
	MsgRecall                           // other nodes lack tokens of these keys
	MsgRows                             // rows that their incarnations cannot present, to an owner or replica
	MsgMerged                           // the rows have been merged
	MsgRelay                            // another message, on its way through a third node
	MsgTallies                          // what the sender knows of the uses of keys
	MsgRollCall                         // from the hub of a large cluster, in place of pings between the others
	MsgRollReply                        // the reply to it
	MsgInquiry                          // an owner asks for the rows of these keys: see inquiry.go
	MsgKnown                            // the reply to it
)

// Message is what nodes send each other. Each one may be lost, repeated, late or overtaken.
type Message struct {
	Kind   MessageKind
	TermID uint64 // the sender's

	// Of pings and pongs.
	SentNS      int64            // when the ping was sent, on the clock of its sender
	Incarnation core.Incarnation // the one that spends at the sender
	RedisUp     bool             // Redis answers the sender
	MayVote     bool             // the sender would know of a newer term, so it may vote
	Presented   bool             // in this term, the sender has presented its own rows
	Transferred bool             // in this term, the sender has sent all that it knows
	Witnessed   bool             // in this term, the sender uses witnesses
	Status      Status           // zero if the message has none: see wire.go

	All bool // of MsgRecall: half of the tokens are not enough

	Term     *Term         // of MsgTerm
	Relay    *Relay        // of MsgRelay
	Tallies  []TallyUpdate // of MsgTallies
	RollCall *RollCall     // of MsgRollCall and MsgRollReply
	Items    []Item        // of the other kinds
}

// Status is what pings and pongs say beyond their flags.
type Status struct {
	Leaving    bool   // see departure.go
	Complete   bool   // the sender has seen all nodes send all that they know in this term
	Presenting bool   // the sender is presenting its own rows, and gets on with it
	Redis      uint64 // see view.redisIdentity
	Revision   uint64 // see view.revision; 0: the sender has none, or has left it out
}

// Relay is a message between two members that do not reach each other.
type Relay struct {
	From, To Member
	Message
}

// Item is the part of a message about one key.
type Item struct {
	Key   Key
	Limit Limit              // of takes, copies and rows
	Take  core.Take          // of takes and copies
	Reply core.Reply         // of grants and copies; of copied, To and Seq only
	Rows  []core.PortableRow // of MsgRows and MsgKnown
}

// TallyUpdate is what a node knows of the uses of one key: see tally.go.
type TallyUpdate struct {
	Tag        uint64 // tagBytes of the key
	Unreported int64  // uses of the sender that the authority lacks

	// FromAuthority says that the sender has news of an answer that the authority gave Age ago. It had Reported uses
	// inside the window then, of which the oldest was to leave after Reset.
	FromAuthority bool
	Reported      int64
	Age, Reset    time.Duration
}

// itemsEach is the greatest number of items in a message. It is enough for a usual batch, and fits into the datagrams
// of one message even when each item has a whole log.
const itemsEach = 64

// batches are items by their receiver.
type batches map[Member][]Item

func (b *batches) add(to Member, it Item) {
	if *b == nil {
		*b = batches{}
	}
	(*b)[to] = append((*b)[to], it)
}

// Envelope is a message with its receiver.
type Envelope struct {
	To Member
	// Reliable asks for a stream instead of a datagram.
	Reliable bool
	Message
}

// Member names one run of a node, as the gossip knows it. It does not change when the node fences itself and
// goes on spending as another incarnation.
type Member = core.Incarnation

// nodeOf is the half of a member's name that stays the same over restarts.
func nodeOf(m Member) uint32 { return uint32(m >> 32) }

// Authority says who keeps the allocation tables in a term.
type Authority uint8

// The authorities.
const (
	ByRedis Authority = iota
	ByOwners
)

// Term is the time in which one authority grants tokens. Of two terms, the one with the greater ID applies.
type Term struct {
	ID             uint64
	By             Authority
	Revision       uint64   // of the voters, while Redis is the authority: see revision.go; 0: it is not known
	Voters         []uint32 // nodes, see nodeOf; a majority of them must follow the term
	PreviousVoters []uint32 // those of the term before; a majority of them must follow, too
	Owners         []Member // members among which the keys are distributed, when owners keep the allocation tables
	// CompleteOwners are the owners of the last term in which all nodes had sent all that they knew. The
	// owner and the replica of a key among them each know everything about it. There are none after Redis.
	CompleteOwners []Member
	// Witnessed says that each key has a witness, a third node with a copy of its allocation table.
	// CompleteWitnessed says that it had one among CompleteOwners.
	Witnessed, CompleteWitnessed bool
}
