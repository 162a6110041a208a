// Package segment compresses rotated logs and searches logs quickly.
//
//	access.log                       the current file, as text
//	access-20261125T201500.000.log.zst      zstd frames, one for each block of lines
//	access-20261125T201500.000.log.zst.idx  for each block: position, times, and a Bloom filter of its keys
//
// The keys of a line are its request id, tenant, route and status. The command zstd can read compressed segments: zstd
// -dc access-*.log.zst. A segment without an index is searched completely.
//
// # Invariants
//
//  1. Search finds every line that a scan of the whole text finds. An index only excludes blocks: a Bloom
//     filter has no false negatives, and false positives for about 0.3 % of the keys (12 bits and 8 probes
//     per key).
//  2. A damaged or missing index costs time, not lines.
//  3. Lines are found newest first, by their position in the log. The line of a long request is at the
//     position where the request ended.
//  4. A cursor stays valid while a file is rotated and compressed.
//
// # Out of scope
//
// The current file has no index. It has at most 256 MiB and is read at gigabytes per second.
//
// Sources: RFC 8878 (zstd frames may follow each other); Bloom (1970); Kirsch and
// Mitzenmacher, Less Hashing, Same Performance (2006) for two hashes instead of many.
package segment
