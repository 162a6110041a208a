// Package quota applies the rate limits, plans and budgets to a request, and counts its usage for the invoice.
//
// A [Receipt] follows one request:
//
//	ChargeAddress  the limit by address, before credentials are checked
//	Enter          the limits of requests in flight; Leave ends that
//	Charge         the quotas of the tier, the route and the API key
//	SetHeaders     X-RateLimit-* and RateLimit, on every response
//	Fail           only for a request that its tenant does not pay for
//	Settle         the cost that the response has reported, and the usage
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
//     client stays charged.
//
// Source: draft-ietf-httpapi-ratelimit-headers.
package quota
