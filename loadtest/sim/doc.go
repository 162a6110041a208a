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
// # Judges
//
// The simulation logs each fault that a test causes (fault_log.go). After every admission, judge.go holds the trailing
// window, or the period of a quota by the calendar, to the limiter's four rules. It reads only that log and the times
// of admissions. The judges of changing limits (tenants_judge_test.go) and of holds and bursts (budget_judge_test.go)
// take their bounds during faults from there. Each message with tables must fit into what the cluster carries.
//
// Nodes also check invariants during the run (invariants.go). A failure ends with the last events (history.go), and with
// the command that repeats it.
//
// # Generators
//
//	schedule       many faults and planned changes, in a bad network (sim_test.go)
//	splitSchedule  the same with a split, on whose sides nodes restart and join (splits_test.go)
//	fewFaults      up to two faults in a good network, and then a cluster at rest (rest_test.go)
//	onlyRedis      instances without gossip that start and stop while Redis is down (only_redis_test.go)
//	drawBudget     holds and bursts (budget_test.go)
//	drawTenants    limits that change (windows_test.go), and crashes with journals (interruptions_test.go)
//
// A life (loadtest/limits/life) is a series of operations, with a judge of its own. Each draws its weather from its
// seed: delay, loss, late replies of Redis and drift of clocks (weather_test.go).
//
// The rules are loose where faults are many. So each cure has a written scenario, which demands its own numbers.
//
// # What it does not cover
//
// Other tests cover races between goroutines, the lease client's loop and the handover of buckets (package
// limiter), the wire format (limiter/lease), and the scripts (limiter/redis, with a real server).
package sim
