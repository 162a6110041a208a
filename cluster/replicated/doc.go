// Package replicated has small entries with a lifetime, such as bans. All nodes of a cluster end up with
// the same entries, in whatever order they receive the changes.
//
//	Set, Delete ──► Store ──► Watch          the rest of this process
//	                │   ▲
//	       OnChange ▼   │ Merge              the other nodes
//	             gossip, digests
//
// An entry is a value under a kind (a namespace, such as that of bans) and a key. Of two versions of an entry, the one
// with the larger [Stamp] wins. A stamp is the time of a hybrid logical clock, with the node as tie-break.
//
// # Invariants
//
//  1. Merging is commutative, associative and idempotent: nodes that have merged the same versions have the same
//     entries. There is one exception: a node that does not know the key does not store a version that has already
//     expired. Two stores that have exchanged all their versions agree all the same.
//  2. [Store.Get] returns what [Store.Set] or [Store.Delete] wrote, until a newer version is merged or
//     the entry expires.
//  3. An entry is never returned after its expiry.
//  4. A replaced version does not come back. Its replacement is remembered, if need be as a tombstone,
//     until every version that it replaced has expired, but at most 31 days after its own end
//     ([Retention]). After the first day it is dormant: it is not in the digest, and takes no room from entries. A
//     node that still has the replaced version differs in that range, and so gets the replacement.
//  5. A stamp more than [MaxAhead] ahead of the wall clock is refused, so that one wrong clock cannot
//     move the others.
//  6. Memory is bounded: by kinds, by entries per kind, and by bytes per entry.
//  7. A file of saved entries is loaded completely or not at all. Writing one replaces the former file atomically.
//  8. Only one process of a node writes the entries. In another process [Store.Set] fails with
//     [ErrFrozen], because its changes would be lost.
//
// # Concurrency
//
// A Store is safe for concurrent use and has no goroutine except [Store.Run]'s. Watchers are called one
// at a time, in order, by the goroutine that made a change. They must not block, and may call the Store.
// There are two locks, and none is held while a watcher is called: mu (the tables) is taken before queue
// (the notifications).
//
// [Store.Get] takes a read lock. The request pipeline should not call it, but keep its own copy of what
// [Store.Watch] reports.
//
// # Failure
//
// A kind that has reached its maximum number of entries refuses new keys from this node with [ErrFull]. From other
// nodes it accepts up to twice as many, because several nodes may have filled the kind at the same time. A node that
// was partitioned for longer than 31 days may bring back an entry that was deleted in the meantime. So may one whose
// tombstone was the oldest of more than [MaxPerKind] dormant ones. A damaged file is renamed to .bad.
//
// # What it does not do
//
// It does not order writes of different keys, count, or lock. When two nodes set one key at the same
// time, both calls succeed, and one value wins.
//
// Sources: Kulkarni and others, Logical Physical Clocks (2014), for the clock; Shapiro and others,
// Conflict-free Replicated Data Types (2011), LWW element set.
package replicated
