// Package journal is the limiter's write-ahead log. A record that was reported as durable survives a killed
// process and a power cut. The package does not know what the records mean.
//
// Requests wait for the sync, so writes are group commits, and a checkpoint is written in steps between them.
// Where no request waits for a sync, there is the simpler [sluice/internal/journal].
//
//	Append ──▶ buffer ──▶ frame ──▶ write, sync ──▶ Batch is done
//	Append ──┘  (records that come while one frame is synced are in the next)
//
//	DIR/lock            held by the process that writes
//	DIR/00000007.lease  segment: magic, then frames, the first of which is a header ([Options].Head)
//	DIR/00000008.lease  the next one, which replaces it once its checkpoint is complete
//
// A frame is length (4), CRC-32C of the content (4), content; little endian.
//
// # Invariants
//
//  1. When a Batch is done and the journal is active, its records are read back after any crash, in the
//     order in which they were appended.
//  2. Records are read back from the first segment to the last. A segment is removed only when a later
//     one has everything that [Options].Checkpoint gives.
//  3. The segments together have at most about three times the size of a checkpoint, and 2 MiB.
//  4. A frame that was written in part is not read, nor is anything after it in its segment.
//
// # Failure
//
// When the disk is full or broken, or does not respond for [Patience], the journal becomes inactive: batches are done
// without being on disk. The limiter reports that ([Journal.Stats]). With an exponential backoff from a second to a
// minute, the journal tries to begin a new segment with a new checkpoint. Once that succeeds it is active again. A
// segment is never written again after a write or sync has failed, because after a failed fsync nobody knows what is on
// disk (Rebello et al., "Can applications recover from fsync failures?", USENIX ATC 2020).
//
// # Concurrency
//
// Append and Stats may be called from any goroutine. Files belong to the goroutine of Run. Append calls its
// function with the journal's lock held.
package journal
