// Package sim runs a whole cluster of limiters in one event loop and in simulated time. Every node has the
// buckets and decisions of production (limiter.Driven) and its state machine (limiter/lease). The network delays,
// loses, repeats and reorders messages. Nodes are partitioned, die and pause, and Redis fails, hangs or loses its
// memory. The same seed always gives the same run.
//
//	events, by time ──▶ Simulation ──┬─ request ──▶ Limiter.Decide ──Ask──▶ lease.Node
//	                                 ├─ tick ─────────────────────────────▶ lease.Node ──▶ messages, calls
//	                                 ├─ message ──────────────────────────▶ lease.Node
//	                                 └─ fault
//
// Decide blocks while it waits for an authority, so each request runs in a coroutine (coroutine.go). The event loop
// resumes it when its bucket has a response or its time is up, and only one of the two runs at any moment.
//
// After every admission, the simulation checks that no trailing window has more admissions of a key than its
// limit; for a quota by the calendar, that no period has. Each message with tables must fit into what the cluster
// carries. The exceptions to the limit are rows in judge.go, and those of single tests in excuses_test.go. Each quotes
// the manual, and go test -v ends with the number of runs that have needed it.
//
// Nodes also check invariants during the run (invariants.go). A failure ends with the last events (history.go), and with
// the command that repeats it.
//
// A life (loadtest/limits/life) is a series of operations with an exact ledger. Each draws its weather from its seed:
// delay, loss, late replies of Redis and drift of clocks (weather_test.go). A third of them have no storms, because
// only those must be exact at every moment.
//
// A schedule may split the cluster into sides, on which nodes restart and join (splits.go). After such a run, all nodes
// must agree on the voters and serve again.
//
// It does not cover races between goroutines, the lease client's loop and the handover of buckets (tests of package
// limiter), the wire format (limiter/lease), and the scripts (limiter/redis, with a real server).
package sim
