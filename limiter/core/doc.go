// Package core is the arithmetic of a limit that is never exceeded, whether one node counts or many. It has
// only integers: no clock, no lock, no network, no goroutine. The caller says what time it is, and uses a
// value from one goroutine at a time.
//
//	           Grant                Spend                  Use
//	pool P ────────────▶ held H ─ ─ ─ ─ ─ ─ ─▶ (unreported) ────▶ used U
//	  ▲  ▲     Return      │                                        │
//	  │  └─────────────────┘                 Expire                 │
//	  └─────────────────────────────────────────────────────────────┘
//
// A limit of L requests in a window W is L tokens. The authority of a key grants them: it is Redis or one node. An
// [Account] has the authority's sums for a key: the uses inside the window as a [Log], and the number of tokens that
// nodes hold. A [Table] is an account with a [Row] for each incarnation, which is one run of a node from start to exit.
// A [Holder] is the incarnation's side of a row. It sends a [Take], which reports uses and asks for tokens, and the
// Table returns a [Reply]. [Burst] is the generic cell rate algorithm, for limits of speed.
//
// A table keeps the row of an ended incarnation for a window, and folds it if there are many: see fold.go.
//
// # Invariants
//
//  1. U + ΣH + P = L after every step. P is below 0 only after L was lowered, or when a node
//     reports tokens that the authority had forgotten. Nothing is granted then.
//  2. A use is recorded under a stamp that is not earlier than the use, and leaves only when its
//     stamp is a whole window old.
//  3. The tokens that an incarnation can spend, and those that it has spent and not reported, are
//     together at most what the authority holds for it. The numbers of a row only grow. So a message
//     that is lost, repeated, late or overtaken changes nothing, or moves tokens from spendable to used.
//  4. A log consists of runs, each a number of uses with one timestamp, and has at most as many as its caller allows.
//     Merging two runs moves uses only to a later stamp.
//
// # Why the limit holds
//
// Take any moment t, and the uses in (t−W, t]. A use that was reported is in U at t, by invariant 2. One that was not
// is in some H at t, by invariant 3. No use is in both, so there are at most U + ΣH = L − P of them, and P ≥ 0. This
// needs one authority at a time, and an incarnation must have stopped spending before its tokens are reclaimed (freed)
// or written off (counted as used). The caller ensures both.
//
// # Accuracy
//
// Tokens come back late, never early: by a tick, and by the time that merging has moved them. When a log is
// full, it merges the two neighbours for which (uses of the earlier run) × (gap) is least, so a burst keeps
// its time beside steady traffic. With [MaxRuns] runs, a key that gets 1.5 times its limit admits at least
// 99.4 % of what an exact log admits. Merging by the smallest gap alone would move all uses forward. Buckets
// of a minute would cost a client that sends a burst every hour a quarter of its quota.
//
// # Tests
//
// The log is fuzzed against one that never merges. Accounts take random steps and are compared with the
// definition. Tables and holders go through every history of three incarnations and four tokens up to a
// depth, and through long random ones. Messages are lost, repeated and reordered, nodes crash and are
// reclaimed.
package core
