// Package billing sends usage to billing systems: OpenMeter, Lago, Stripe, and others that take CloudEvents.
//
//	queue of the export ── seal, each round ──► events in the database ── send ──► receiver
//	                                                   ▲                             │
//	                                                   └───── deleted when taken ────┘
//
// # Invariants
//
//  1. A request is in one event of each export. The event gets its id and its numbers in the transaction that takes
//     the request from the queue, and they never change.
//  2. An event is deleted only after the receiver has taken it, or said that it has it, or has refused it for 35
//     days. Only an event whose response was lost is sent twice, and the receiver knows it by its id.
//  3. Of the nodes that share a database, one at a time sends the events of an export.
//  4. An event that the receiver refuses, or fails at, does not hold up the others.
//
// # Sources
//
// CloudEvents 1.0, JSON batch format. Lago's API reference, "Batch usage events". Stripe's documentation, "Record
// usage for billing with the API" and "Rate limits".
package billing
