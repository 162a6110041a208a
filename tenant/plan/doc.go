// Package plan decides which rate limits apply to a tenant. It has no clock, lock, database or HTTP.
//
//	Catalog (tiers), Routes, Key ──┐
//	Tenant (overrides, account) ───┼─▶ Resolve ──▶ []Limit ──▶ proxy/quota enforces, the admin API shows
//	the time ──────────────────────┘
//
// A limit begins as its tier, route or API key defines it. The tenant's own sizes replace that, and then its raises.
// Its billing day, corrections, credits and overage come last. [Set] and [Raise] change the overrides of a tenant.
//
// # Invariants
//
//  1. A raise never lowers a limit, whether the limit was higher when the raise was written or has risen since.
//  2. The name of a count does not depend on the size or on the tier, and stays as released versions have it. Another
//     name would refill the quota.
//  3. When nodes know different versions of a limit, the one with the highest revision is enforced. So a limit that
//     replaces another, as when a raise ends, always has the higher revision.
//  4. A credit continues at most one limit.
//  5. Shadow limits and limits for each user (side.go) change no other limit, and share no count with one.
//
// The package does not count requests.
package plan
