// Package account keeps what a tenant has bought: a balance for each unit, and a ledger of how it came about.
//
//	grant ──▶ open ──┬─▶ expiry   with what was left
//	                 ├─▶ refund   likewise
//	                 └─▶ spent    nothing was left
//
// A grant is a credit: a prepaid amount that the tenant spends when a limit is used up. A correction is an operator's
// change to the used amount of a limit. The open grants and the corrections in force are one object of the store, which
// every node has in memory. The limiter counts the use of each grant under its id, whichever limit it extends: see
// [Home]. So a balance is the sum of what is left of the open grants, and a request needs no database. The ledger is a
// table that only [Keeper] reads.
//
// # Invariants
//
//  1. The ledger is append-only, and an id in it is never granted again.
//  2. A change of the object, its entry in the audit log and its entries in the ledger are one transaction.
//  3. A grant has one count, and extends at most one limit of a plan. Earlier versions of sluice have the same object
//     and the same counts, so a credit is spent once in a cluster of two versions.
//  4. Earlier versions of sluice do not write the ledger. Their changes are copied into it from the audit log before
//     the ledger is next used.
//
// The package does not count, and knows no prices.
package account
