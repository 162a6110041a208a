// Package usage counts what tenants use, for invoices, and makes reports of it.
//
//	end of a request ──► Counter ── Collect ──► cells ── Encode ──► spool, database
//	                                            cells ──► Tally ──► Report ──► JSON, CSV
//
// A [Cell] has the counts of all requests with the same tenant, API key, route, endpoint and unit of cost. Cells are
// merged by addition, in any order. Nodes count by the quarter of an hour, because every time zone's offset is a
// multiple of 15 minutes. So counts that wait on a disk do not depend on the time zone of invoices.
//
// A request is counted in one cell. Its cost in a second unit, its use of credits and overage ([Reserves]) and its
// [Detail]s go into further cells, whose request count is zero.
//
// # Invariants
//
//  1. Counter.Add takes only the lock of its processor's stripe, and allocates only when the traffic grows.
//  2. Every request is in the result of exactly one Collect.
//  3. Sums stop at the largest int64; they never wrap.
//  4. Decode accepts any input: it returns an error, and never panics.
//
// # Out of scope
//
// The package has no clock, file or database. Package store has the tables, and package consumption fills them.
package usage
