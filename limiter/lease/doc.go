// Package lease decides what a node of a cluster does about tokens: which authority it asks for them, what it
// does while none answers, when it stops spending, and how it serves other nodes when it owns allocation
// tables itself.
//
//	requests ──▶ LocalBucket ──Ask──▶ Node ──Calls──▶ Redis ──Done──▶ Node ──Deliver──▶ LocalBucket
//	                             │  ▲
//	                             ▼  │ Receive
//	                            Outbox ──▶ other nodes
//
// A [Node] is deterministic. It has no clock, no goroutine and no network: every input carries the time, and
// messages to be sent are in its outbox. In production one goroutine drives it. In loadtest/sim an event queue
// drives a hundred nodes.
//
// # Words
//
// The authority grants the tokens of a key. It is Redis, or else the node that owns the key. Its allocation table says
// how many tokens are used, and has a row with the leased tokens of each incarnation (one run of a node, from start to
// exit). A replica, and from five nodes on also a witness, keep copies of an owner's table. A take is the message in
// which a node reports its uses and asks for tokens. Each change of authority begins a new term, as a change of leader
// does in Raft. A node that has lost contact fences itself: it stops spending its leases. It then rejects requests in
// the strict mode, and spends a share of each limit in the available mode.
//
// # Parts
//
// A Node (node.go) passes each input on to one of three parts, and collects the messages. Each state machine is in the
// file of its name.
//
// Who has the authority in this term. Only the view's methods and the Node change the view:
//
//	view         the term that this node follows, and its majority (voters.go); pings, which in a large cluster
//	             one node collects in a roll call (roll_call.go); round-trip times to the others (distance.go);
//	             changes of voters within a term of Redis (revision.go)
//	membership   the other members, and relays to those that cannot be reached directly (relay.go)
//	proposer     proposes the next term
//
// The node's leases. They know the other two parts only by the interfaces in cluster.go and authority.go:
//
//	holder       gets tokens for local buckets, one lease for each key (lease.go). It spends until its fence
//	             (fence.go), keeps a stock (stock.go) and refills it (refill.go), lets requests wait (waiting.go),
//	             reports the uses of small quotas (reports.go), asks others for their tokens (recall.go), and goes on
//	             without an authority (own_share.go)
//	tallies      gossips how much of each limit is used (tally.go)
//	journal      the changes that are not on disk yet; restores the saved state at a start (saved.go)
//
// The authority, with two implementations and the allocation tables that both use:
//
//	redisClient  while Redis keeps the tables: pipelines and their results (redis.go, redis_identity.go)
//	copier       copies of what Redis was told; restore.go reads what they lack from Redis
//	ownerClient  while owners keep the tables: takes and their replies, with flow control (window.go)
//	owner        serves takes, and stores copies as a replica or witness
//	takeover     says when the owners of a new term begin to grant
//	inquiries    let them grant single keys before that, in the available mode (inquiry.go)
//	tables       the allocation tables at this node (owner.go)
//	transfer     sends a new authority the rows that it lacks, in messages of bounded size (transfer_messages.go)
//	losses       remembers when rows may have been lost for good
//	departure    leaves the tables with the nodes that stay
//
// The documentation of package limiter follows one decision through holder.go, owner_client.go and owner.go.
//
// # Invariants
//
//  1. One authority at a time grants tokens. Each term has one, and only the newest term that a
//     majority follows is served.
//  2. An incarnation that has not reached its authority, or a majority, for [FenceAfter] does not
//     spend. What it held is reclaimed or written off no earlier than [ReclaimAfter] after that contact. By then the
//     node is another incarnation.
//  3. An authority that is new, or has lost its memory, grants nothing before every incarnation that
//     may hold tokens has presented them or has fenced itself. An owner and its copies that keep a key from one term
//     to the next have lost nothing, so its leases are not presented to them again.
//  4. At most one take for a key is in flight.
//  5. Allocation tables that move to another owner are sent again until they are acknowledged. An
//     owner grants nothing before every node in touch has sent all that it knows: its own rows, and
//     those of incarnations that have not presented them in this term. No node leaves that to
//     another, which may have died and know nothing. In the available mode, that is enough for one key.
//  6. A copy of a row that may get lost has all that is known of the window, so its receiver needs no
//     earlier copy.
//  7. A node that shuts down gracefully leaves all that it knows with others: see [Node.Depart].
//
// # Why the limit holds
//
// Package core proves the bound for one authority that forgets nothing, and reclaims only from incarnations
// that no longer spend. What is left to show is that a change of authority preserves both. Take a key, and
// the moment at which a new owner grants for the first time (3, 5).
//
// An incarnation that is in touch has presented its row and its uses. Only the incarnation itself changes them, so
// nothing is missing. One that is not in touch has spent nothing since its fence (2): a term begins after a majority
// has left the older one, and contact with Redis counts only while a majority of the voters sends it heartbeats. What
// it used and held before is in the allocation tables of the last term in which all nodes had sent all that they knew
// ([Term].CompleteOwners). The owner has them, and so have the replica and the witness, because no take is answered
// before they have it. If one is there, it has sent the row (5). If none is, nobody knows what is free. In the strict
// mode, all tokens that seem free then are written off as of that moment ([core.Table.WriteOffFree]), for a whole
// window and in each later term (losses.go). By induction over the terms, nothing is ever missing.
//
// Redis may serve an incarnation that no other node hears, and nobody copies what that one uses. But the others read in
// the register, Redis's list of heartbeats, that it is alive. From then on, owners know that their allocation tables
// are incomplete, as above, until the incarnation or its successor is back and has sent its rows, or a window has
// passed (losses.go). If it ends while Redis works, they read its rows from there (restore.go).
//
// In the available mode, a node also spends its own share of each limit, which has an account of its own. No
// window has more uses of it than the share, and all shares together are the limit. So at most the limit is
// spent in addition to the limit that holds, as above, among the nodes that follow one authority. While a
// majority replaces an authority, the share of a window under [FenceAfter] is the whole limit.
//
// # What is not covered
//
// A voter that has left may come back under its name and meet only nodes that have not heard that it left.
// With them it may form a majority, while the other nodes form one without it.
//
// The voters are not on disk. Nodes that start and reach none that knows the term begin one of their own, as soon as
// they are a majority of [Options].Nodes. New nodes also stand in for voters that have been silent for ten minutes. So
// the smaller side of a partition may get an authority of its own if a node restarts or joins there, in both modes.
//
// Uses may be forgotten when more than one node, or a node and Redis, fail within a window. No code should prevent that.
// A Redis with old data is noticed only by a heartbeat that it lacks, and grants until then. docs/guides/cluster-limits.md
// has the rules that hold in all these cases, and loadtest/sim checks them.
//
// # Concurrency
//
// A Node is used by one goroutine at a time. It calls each [LocalBucket] from there, and the bucket locks
// what it needs.
package lease
