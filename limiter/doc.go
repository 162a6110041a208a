// Package limiter decides how much each caller may do: quotas in sliding or fixed windows or by the calendar,
// bursts, and several limits on one request, for tenants and for client addresses. A quota is a hard bound:
// no trailing window ever has more admissions than the limit.
//
// A limit of 1,000 requests an hour is 1,000 tokens. A request takes one, which comes back an hour later.
//
// # One decision
//
// The stage limit (proxy/quota) lists the charges of a request: for each limit that applies, a key and a cost. Then, on
// the node A that has the request:
//
//	decide.go        Decide        all charges together: precheck, reserve, then commit or roll back
//	table.go         find          the bucket of a key
//	bucket.go        spend         takes a local token by one compare-and-swap
//
// Most decisions end here, without a lock and without allocating. Otherwise the bucket asks its source: its own account
// on a node that is alone (source.go), which the disk may have to record first (durable.go), or the key's authority,
// which grants tokens to all nodes. That is rare, because a node leases tokens in advance and refills its leases in the
// background. Say that A has its first request of a key, that node B owns the key, and that C is its replica:
//
//	remote.go        get           A queues the request, which waits
//	lease_client.go  run           A's goroutine for leases takes over
//	lease/holder.go  Ask           A queues the key's lease
//	                 nextTake      A sends a take: what it has used, and what it wants (lease/owner_client.go)
//	lease/owner.go   serve         B grants from the allocation table (core/table.go), and sends C a copy
//	                 storeCopies   C stores the copy, and sends A the reply
//	lease/holder.go  answered      A adds the grant to the lease
//	remote.go        Deliver       A reserves the tokens for the request, and wakes it
//	decide.go        commitAll     the request spends them
//
// Each of the three messages goes down this list on one node, and up on the next:
//
//	lease/node.go         send    Receive   the outbox; the choice of a state machine
//	lease_client.go       send    receive   bytes (lease/wire.go)
//	node/member/peers.go  Send    attach    the adapter between the limiter and the cluster
//	cluster/topic.go      Send    receive   frames, which the gossip library encrypts
//
// Limits are compiled in rule.go. Client addresses have a table of their own (address.go).
//
// # Ticks
//
// A bucket counts what was spent during a tick, 10 ms for a window of an hour, in the word that also has its
// local tokens. The first request of the next tick moves these uses into a log, and drops those that have
// left the window. When a bucket has too few local tokens, it takes half of the free ones, so that a fresh
// quota of 1,000 needs about a dozen grants.
//
// # Zones
//
// Green: there were enough local tokens. Amber: the bucket had to ask for more. Red: no tokens will be free before a
// known time, and the bucket is marked with that time. Until then it rejects after one check, and nothing is written.
//
// # Invariants
//
//  1. No trailing window has more admissions than the limit, nor a fixed window, nor a period of the
//     calendar. Package core has the proof and its conditions.
//  2. A refused request is free: it takes nothing under any of its limits.
//  3. RetryAfter is true: after it, the request fits all its limits, unless others have used the same
//     keys in the meantime.
//  4. 0 ≤ Remaining ≤ Limit, and Remaining is never more than an exact log has left. In a cluster it may
//     lack the uses of the last second at other nodes, except at the end of a quota.
//  5. A refusal for a cost says nothing about smaller costs.
//  6. What is used survives a change of rule, of limit and of window. Each request is judged by the rule that it
//     carries. Raising a limit clears the marks of the red zone, and lowering it takes back local tokens.
//  7. Only buckets in which nothing is used leave the table of keys. The table of addresses never grows
//     beyond its size, and never takes room from tenants.
//
// # Time
//
// The time of a decision is the Instant that it is given, or that of an earlier decision about the key if
// that is later: requests overtake each other between reading the clock and deciding. Ages are monotonic.
// Only fixed windows use the wall clock. When it is set forward, the next window begins. When it is set back
// by less than a window, the present one lasts until the clock has caught up. When it is set back by more,
// what is used counts in the window that the clock shows. A quota by the calendar has a bucket for each
// period, which the caller chooses by [Rule.In].
//
// # Shadow mode
//
// A charge in shadow mode that does not fit is reported and takes nothing. So the window has what it would
// have if the limit were enforced, and the number of reports is the number of refusals that enforcing would
// cause. When the limit is enforced later, the window is neither empty nor above the limit.
//
// # Costs that are known afterwards
//
// A charge with a [Hold] reserves tokens until [Limiter.Settle], which spends the real cost and puts back the rest. A
// cost above the hold is an overdraft: it counts, although invariant 1 then no longer holds, and nothing is admitted
// until the window has room again. hold.go has the details.
//
// # Full tables
//
// When the table of keys is full and a short search finds no idle bucket, keys without a bucket share one for
// each rule, with that rule's own limit. Each key stays within its limit; together they may get less. A
// bucket that is made later starts with what the shared one has used, since its key may have used it.
//
// The table of addresses is set-associative, like a CPU cache. A new address whose set is full replaces the one that
// was seen least. A replaced address that comes back starts anew. So during a flood of different addresses, the bound
// holds for those that keep coming. The log of an address has eight runs instead of 128: the bound is as hard, but
// tokens come back less exactly.
//
// # Concurrency
//
// All methods may be called from any goroutine. A lookup takes no lock. The order of locks is: a shard's, to
// add and drop keys; a bucket's, once a tick and near the limit; the lease client's. A set of addresses has
// its own. When one limit refuses a request, the tokens that it has reserved under others are back when its
// Decide returns. Until then, another request may be refused because of them, and the bucket is not marked.
//
// # Clusters
//
// With [Options].Cluster, the authority of a key is elsewhere: Redis or an owner node. A decision with a local token
// costs the same, and notes the key for the lease client. That is one goroutine, which keeps a small lease for each
// key, even while the key is idle, and refills the leases in batches. Without a token, the request waits in the
// bucket's queue for the authority, for at most a second and four round trips, or up to [lease.PostponeFor] if an
// authority is expected to respond soon. A refusal marks the key until used quota comes back, or for half a second when
// other nodes hold tokens. Every 10 s, one request asks the authority whether it still holds. Package lease has the
// state machine for this, and package redis the client. The simulation runs the same code through driven.go.
//
// Each node leases a part of a burst limit, see burst_limiter.go. Each node decides alone about client addresses,
// and may report to the others what it has admitted: see address_share.go.
//
// While the authority does not answer, nodes spend the tokens that they have, for at most 10 s after their last contact
// ([lease.FenceAfter]). With the setting partition: strict they then reject requests. With partition: available each
// node may spend a share of each limit, see lease/own_share.go. An authority that has lost its memory grants nothing
// until the nodes have reported what they know.
//
// # Restarts
//
// A node that is alone and has [Options].Durable keeps what is used over restarts, crashes and power cuts,
// except for addresses. In a cluster the authority remembers it, and with Durable so do the nodes' journals
// (lease_journal.go). Without either, a restart forgets everything. An upgrade keeps everything: see [Handover].
// Tokens that a crash leaves in doubt may be written off: see [Limiter.Waive].
//
// # What it does not do
//
// It does not know HTTP, tenants or tiers: the caller says which charges a request has, and turns a Decision
// into headers.
//
// The limiter is complete. Its promise is the four rules of docs/guides/cluster-limits.md, which the judges of
// loadtest/sim and loadtest/limits/life check. It changes only for a broken rule, or for a fault shown on real nodes.
//
// # Sources
//
// GCRA: ITU-T I.371 annex A. SipHash: Aumasson and Bernstein 2012. Escrow of tokens: O'Neil, "The escrow transactional
// method", 1986; bounded counters: Balegas et al., "Extending eventually consistent cloud databases for enforcing
// numeric invariants", 2015. Hash tags beside the slots of a table: Abseil's Swiss tables.
package limiter
