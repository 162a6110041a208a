// Package life generates a random scenario, called a life, for a cluster that enforces paid quotas. It runs the
// scenario and checks every response.
//
//	Generate ──▶ Life ──▶ Play ──▶ Cluster: simulated (loadtest/sim), or processes (the tests of this package)
//	                       │
//	                       └──▶ ledger
//
// Nodes and Redis come and go, tenants change tiers, and limits are edited, with requests before, during and after each
// change. The ledger counts what was served, and shares no code with the limiter. Through planned changes it demands
// exact counts, and that nobody below a quota is rejected. After a fault it allows what the manual allows in that
// mode. Headers must agree with the decision, and no more overage may be billed than was served above the allowance.
// Less may be billed only by the amounts in the table unbilled.
// In the simulation, Remaining must be near the truth outside faults. At the end, each tenant uses what it has left.
//
// Each exception to exact counts is a row with its sentence of the manual: in losses.go if it lasts, and in leeways.go
// if it applies to one response. go test -v ends with the number of lives that have needed each row.
//
// Generate and Rough make random lives, Triples every sequence of three operations, and Month very long ones.
//
// A life is shorter than its shortest window, so no use leaves a window.
package life
