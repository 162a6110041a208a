// Package account keeps what a tenant has bought: a balance for each unit, and a ledger of how it came about.
//
//	grant ──▶ open ──┬─▶ expiry   with what was left
//	                 ├─▶ refund   likewise
//	                 └─▶ spent    nothing was left
//
// The open grants and the corrections in force are one object of the store, which every node has in memory. The limiter
// counts the use of each grant under its id, whichever limit it continues: see [Home]. So a balance is the sum of what
// is left of the open grants, and a request needs no database. The ledger is a table that only [Keeper] reads.
//
// # Invariants
//
//  1. The ledger is append-only, and an id in it is never granted again.
//  2. A change of the object, its entry in the audit log and its entries in the ledger are one transaction.
//  3. A grant has one count, and continues at most one limit of a plan. Earlier versions have the same object and the
//     same counts, so a credit is spent once in a cluster of two versions.
//  4. What earlier versions change, or have changed, reaches the ledger from the audit log before it is next used.
//
// The package does not count, and knows no prices.
package account
