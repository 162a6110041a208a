// Package clock compares this node's wall clock with those of the other nodes and of the database, so that one wrong
// clock does no lasting damage.
//
// # Invariants
//
//  1. If there is another clock, no single clock can make [Time.Earliest] too late or [Time.Latest] too early.
//  2. [Time.Now] is the node's own time unless the other clocks outvote it.
//
// # Out of scope
//
// It sets no clock, and no request waits for it. A node without a cluster and without PostgreSQL has nothing to compare
// with; there, the only protection is that package store postpones an unusually large deletion of expired rows, and
// checks a day later whether it is still due.
package clock
