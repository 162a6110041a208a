// Package bans knows on every node who is banned, until when and why. It tells in nanoseconds whether a ban
// applies to a request.
//
//	operator, detector ──► Registry.Add ──► replicated state ─┐
//	other nodes ───────────────────────────► replicated state ─┴─► Registry.Apply ──► Set ─┬─► View ──► entry or nil
//	configuration ──────────────────────────────────────────────────────────────────► Set ─┘
//
// A ban names a [Target]: an address or network, a country, an autonomous system, a tenant, a subject, an API
// key, a route, a path pattern, a user agent, or several of these that must all match. An entry of the allowlist
// names an address or network, a tenant, a subject, a [Member] or a key. Each entry has a reason, an author and an end.
//
// # Invariants
//
//  1. The allowlist takes precedence over every ban, whatever the two entries name. An allowed identity
//     (tenant, subject, key) counts once the credential is verified, also against a ban of the address that
//     it uses.
//  2. An entry does not apply at or after its end, on any node, even when it has not been removed yet.
//  3. When [Registry.Add] returns, the entry applies on this node.
//  4. Bans of the detector cannot displace those of an operator: the two kinds are in separate lists, each with its own
//     capacity.
//  5. A [View] is immutable, and a lookup allocates nothing.
//  6. A tarpit, which only delays requests, never hides a ban that refuses them. There are two exceptions, by
//     which an operator can soften a ban: a tarpit for a part of a banned network, and a tarpit instead of a ban
//     of the detector.
//  7. A ban by an operator or in the configuration also covers the API keys that the banned subject or key has created.
//     Bans of the detector do not, and neither does the allowlist.
//
// # Concurrency
//
// A Registry is safe for concurrent use. Changes are applied under its mutex and published as a new Set
// behind an atomic pointer. The old and the new Set share their networks, so a change costs no more with ten
// thousand bans than with ten.
//
// # Failure
//
// The store is in this process, so it is always available. A full store refuses new bans with an error. A
// stored entry that this version cannot read, such as one of a newer version, does not apply here; it is
// counted and logged.
//
// # What it does not do
//
// It knows no HTTP. It does not replicate entries; the store does.
package bans
