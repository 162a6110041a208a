// Package selfservice lets the customers of one tenant see their usage and requests, and manage their API keys and
// domains. It calls some handlers of the admin API. The pipeline of the public listeners verifies its callers.
//
// # Invariants
//
//  1. The tenant is that of the verified credential. No operation has a parameter for it, and the query is checked
//     against the OpenAPI document before each handler runs.
//  2. An object of another tenant gets the same response as one that does not exist.
//  3. Every value in a response passes [shownToCustomers], and every error passes [errorForCustomers].
//  4. No call gives a key more rights than its maker has, or more than it had.
//  5. Nothing from before the last deletion of the tenant is shown, because its id may have been another customer's.
package selfservice
