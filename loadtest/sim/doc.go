// Package sim runs a whole cluster of limiters in one goroutine and in simulated time. Every node has the
// state machine of production (limiter/lease). The network delays, loses, repeats and reorders messages.
// Nodes are partitioned, die and pause, and Redis fails, hangs or loses its memory. The same seed always
// gives the same run.
//
//	events, by time ──▶ Simulation ──┬─ request ──▶ local bucket ──Ask──▶ lease.Node
//	                                 ├─ tick ───────────────────▶ lease.Node ──▶ messages, calls
//	                                 ├─ message ────────────────▶ lease.Node
//	                                 └─ fault
//
// After every admission, the simulation checks that no trailing window has more admissions of a key than its
// limit; for a quota by the calendar, that no period has. Each message with tables must fit into what the cluster
// carries. The exceptions to the limit are rows in judge.go, and those of single tests in excuses_test.go. Each quotes
// the manual, and go test -v ends with the number of runs that have needed it.
//
// It does not cover a bucket's atomic token counter and the locks (tests of package limiter), the wire format
// (limiter/lease), and the scripts (limiter/redis, with a real server).
package sim
