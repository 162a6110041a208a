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
// Package limiter does the counting, and package meter reads costs in responses.
//
// # Invariants
//
//  1. A request is charged to all of its limits, or to none. The exception is the limit by address, which exists to
//     count rejected requests.
//  2. Nodes count by the newest limit that any of them knows. So the limit that applies next, as after a raise, always
//     has the higher revision.
//  3. Nobody pays for credits or overage unless the limit is known to be used up.
//  4. A failure or a rejection takes nothing from an allowance, a credit or overage, up to the bound in refunds.go.
//     Only a measured cost that has reached the client stays charged.
//
// Source: draft-ietf-httpapi-ratelimit-headers.
package quota
