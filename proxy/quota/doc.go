// Package quota applies the rate limits, plans and budgets to a request, and counts its usage for the invoice.
//
// An [Admission] takes a request through these values, each of which comes from an earlier one:
//
//	transaction  has a line for each limit that applies, and charges them together
//	decision     is the limiter's result for these lines
//	[Receipt]    presents the decision: the headers, the text of a 429, and the trace
//	[Payment]    holds a cost until the outcome is known, and settles it once; split.go says who pays how much
//	[Bill]       is what the request has cost in the end, for its record and for usage
//
// [Limits] are compiled from the configuration and from the operators' policies. A [Plan] has those of one tenant.
// Package plan says which limits apply, package limiter does the counting, and package meter reads costs in responses.
//
// # Invariants
//
//  1. A request is charged to all of its limits, or to none. The exception is the limit by address, which exists to
//     count rejected requests.
//  2. A request is charged to credits (prepaid units) or overage (billed use above a limit) only if the limit is known
//     to be used up.
//  3. A failed or rejected request takes nothing from an allowance (a quota that the tenant has bought), a credit or
//     overage, up to the daily cap on refunds in refunds.go. Only the measured cost of a response that has reached the
//     client, or whose client has left, stays charged.
//  4. A shadow limit changes no decision, receipt, payment or bill, and no request waits for it: see shadow.go.
//
// Source: draft-ietf-httpapi-ratelimit-headers.
package quota
