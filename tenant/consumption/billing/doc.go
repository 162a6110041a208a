// Package billing sends usage to billing systems: OpenMeter, Lago, Stripe, and others that take CloudEvents. An export
// is one configured destination. In each round, the usage in its queue is sealed, that is, turned into immutable
// events. Each node also records sent events in a journal on its own disk, because a database that is restored from a
// backup forgets them.
//
//	queue of the export ── seal, each round ──► events in the database ── send ──► receiver
//	                                                   ▲                             │
//	                              journals of all nodes ◄── before and after each try ┘
//
// # Invariants
//
//  1. A request is in one event of each export. The event gets its id and its numbers in the transaction that takes
//     the request from the queue, and they never change.
//  2. An event waits until the receiver has taken it, or reported it as a duplicate, or for 35 days. An event that the
//     receiver may have is sent again only with the same id, to the same customer, and while the receiver knows the id.
//  3. Of the nodes that share a database, one at a time sends the events of an export.
//  4. An event that the receiver refuses, or fails at, does not hold up the others.
//  5. No event is sent before the journal has it, and none is made or sent before the database has all that the
//     journal has. So a restore of the database bills nothing twice.
//
// # Sources
//
// CloudEvents 1.0, JSON batch format. Lago's API reference, "Batch usage events", and the source of its controller of
// subscriptions. Stripe's documentation, "Record usage for billing with the API" and "Rate limits".
package billing
