// Package series keeps the last 24 hours of this node's traffic in memory: for each route, for each tenant
// and in total, in steps from one second for the last minute to ten minutes for the whole day.
//
//	a second's Point ── Add ──► Store ──► Window   the traffic of the last d, merged
//	                              │  └──► History  the same, in steps
//	                              └─────► HandOver for a successor
//
// A [Point] counts requests by outcome and keeps their durations in a [Sketch]. Points of different routes,
// seconds and nodes are merged by addition. Percentiles of merged points are as accurate as those of single
// points.
//
// # Invariants
//
//  1. A quantile is within 1/16 (6.25 %) of the duration with that rank, for durations from 65.536 µs
//     ([Shortest]) to 68.7 s ([Longest]). Shorter ones count as Shortest, longer ones as Longest.
//  2. Merging is associative and commutative: the order of seconds, routes and nodes does not matter.
//  3. Memory is bounded by the maximum numbers in [Options], the slots of each level, and the maximum length of an
//     encoded point. Routes and tenants beyond a maximum are counted together as "other".
//  4. Decoders accept any input: they return an error, never panic, and allocate memory at most in proportion
//     to the input.
//
// # Levels
//
//	step      1 s     10 s     1 min    10 min
//	reaches   1 min   10 min   1 h      24 h
//
// A point is added to every level. Slots with traffic are kept in a compact varint encoding ([Point.Append]), with 40
// to 150 bytes each (700 at most). A series with traffic all day takes 20 to 60 KB.
//
// # Concurrency
//
// A [Store] is safe for concurrent use. Requests never take its lock: they count in cells (package
// telemetry), from which one goroutine makes a point per second.
//
// # Out of scope
//
// The package has no clock and writes nothing to disk. Prometheus can keep what is older than a day or must
// survive the node.
//
// # Sources
//
// Gil Tene, HdrHistogram, for buckets of equal relative width that are found by the bits of a number; Masson,
// Rim and Lee, DDSketch (2019), for the error bound of a merged quantile.
package series
