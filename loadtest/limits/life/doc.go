// Package life generates a random scenario, called a life, for a cluster that enforces paid quotas. It runs the
// scenario and checks every response.
//
//	Generate ──▶ Life ──▶ Play ──▶ Cluster: simulated (loadtest/sim), or processes (the tests of this package)
//	                       │
//	                       └──▶ ledger ──▶ rules
//
// Nodes and Redis come and go, tenants change tiers, and limits are edited, with requests before, during and after each
// change. At the end, each tenant uses what it has left. Generate, Single, Short and Rough make random lives,
// Triples every sequence of three operations, and Month very long ones. A life is shorter than its shortest window, so
// no use leaves a window.
//
// # The rules
//
// The ledger counts what was served (ledger.go) and the faults (history.go). It shares no code with the limiter. Each
// quota, credit and overage is a count of its own, to which these rules apply (rules.go):
//
//  1. Before the first fault, counts are exact. While a limit changes, either size may apply.
//  2. Until the cluster is at rest again, each fault adds at most one quota. A change in a storm is a fault, and so is
//     one that begins during a fault.
//  3. The error of a count at rest is at most faults × nodes × one lease. Only destroyed data can exceed that.
//  4. Nobody is billed for more than was served.
//
// Each mode errs to one side only. The strict mode serves no more than a quota, unless data was destroyed. In the
// default mode, a tenant with quota left is served at rest, and spends no credit. The lease of a process that has
// vanished may take 25 s to come to rest. Even during a fault, no count is called used up while it has more left than
// the error of rule 3.
//
// Headers must agree with the decision. In the simulation, Remaining must be near the truth outside faults
// (headers.go).
//
// A life that breaks a rule shows a fault of the limiter or of the test. The rules get no exception for it.
package life
