// Package outage counts the customers that get no answer, for the alert rule of the same name. The five points of that
// rule are in docs/reference/alerts.md.
//
//	each node:        Observe ──► stripes ──► window (two minutes) ──► Report ──┐
//	                                 └──► addresses  ▲                   ▲      │
//	                  ObserveHandshake ──────────────┘                 Query    ▼
//	evaluating node:                                          votes ◄──────── Count ──► Census
//
// The evaluating node learns who has a vote. Its query takes the histories of the active customers to the other nodes,
// and their reports bring back those that it lacks. So any node can evaluate next, also one without a data folder.
//
// # Invariants
//
//  1. Observe takes only the lock of its processor's stripe, and allocates nothing once that has grown.
//     ObserveHandshake takes the lock of the watch, and keeps nothing of a stranger.
//  2. Queries and reports grow only with the active customers, and fit into one message between nodes.
//  3. Each table has a bound. Beyond it, the census is of a sample of the customers.
//  4. An address leaves the stripes only as a hash with this node's secret, and is never sent to another node.
//  5. Of two histories of a customer, the longer one wins, in whatever order they meet.
//
// # Concurrency
//
// A [Watch] is safe for concurrent use. Only [Watch.Run] reads the clock; the other methods are given the time.
//
// # Out of scope
//
// Package proxy decides what has become of a request, and package alert decides when a census pages.
package outage
