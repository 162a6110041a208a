// Package consumption brings the usage of this process into the database, and makes reports for the whole cluster.
//
//	usage.Counter ── every 5 s ──► spool, DATA_DIR/usage/WRITER/ ──► database ──► Report
//	                                                                    └───────► package billing
//
// A batch that the database has confirmed moves from the spool to the archive, DATA_DIR/usage-archive/. That also has
// the journal of the events that exports have sent. Before each write, a process compares the archive with the
// database, and writes again the batches that the database has lost by a restore from a backup.
//
// Each process is a writer with an id of its own, and numbers its batches. An upgrade therefore hands nothing over:
// the old process writes until its last request has ended, beside the new one. A process holds a lock on its spool;
// any process on the same data directory that gets the lock writes the batches that are left there (package diskqueue).
//
// # Invariants
//
//  1. A count is on the disk at most 5 seconds after its request ended, whatever the database does.
//  2. A batch leaves the spool only after the database has confirmed it, and batches of one writer are written in
//     their order. The database ignores one that it has. So a request counts once.
//  3. Counts that cannot be kept are recorded as lost, with their times, and reports show that.
//  4. The database takes a batch only if it has the one before it. So a restore leaves no hole that nobody notices.
//  5. No request waits for the disk or the database.
package consumption
