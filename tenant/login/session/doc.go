// Package session keeps the sessions of browsers, those of users and of operators, on every node of a cluster.
//
//	cookie ── SHA-256 ──► id ──► Record ──► sessions.log
//	   └────── HKDF ────► key ──► its sealed content: tokens
//
// A cookie is a random text, sealed with a secret of the cluster. No node stores it. So the records, in memory, on
// disk and between nodes, give nobody a session or a token.
//
// A change goes to all members at once, and the caller waits briefly for them. Each second a node compares its records
// with those of one other member, and fetches what it has missed. A node that gets a genuine cookie without a record
// asks the others.
//
// # Invariants
//
//  1. Merging records is commutative, associative and idempotent. The end of a session, as by a log-out, wins over
//     every other change.
//  2. Ending a session needs no additional space, because a tombstone replaces the record. If the disk is full, it
//     overwrites the record in the file.
//  3. [Session.TryLock] succeeds once for each version of a record, among nodes that reach each other.
//  4. Memory is bounded: by [MaxPerPerson] records of one person, and by [MaxSessions] sessions of users.
//  5. [Store.Find] takes no mutex for a known session.
//  6. One process of a node writes the file. After a handover, the predecessor has the successor as its only peer.
//
// # Failure
//
// A member that does not respond is left out. So each side of a partition serves the sessions that it knows, and may
// lock the same version. A node that was away learns of an end within seconds of its return.
package session
