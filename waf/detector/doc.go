// Package detector finds clients that behave like attackers. In the mode enforce it bans them for a time.
//
//	request ends ──► Observe ──┬─ a fault ─► windows by address, subject, key ─► over a limit ─► Finding ─► ban
//	                           └─ every request ─► counts ─► tick: far above the usual count ─► Finding
//
// A fault is a request that counts for one of the rules from brute_force to malformed. The rules are:
//
//	brute_force          failed authentications, here or at the service (see login.go), by one address or subject
//	credential_stuffing  different credentials that failed, by one address or subject
//	scanning             different paths refused or missing (401, 403, 404, 405), by one address or subject
//	attacks              requests in which the firewall found something, by one address, subject or key
//	throttled            requests refused by a limit (429), by one address, subject or key
//	malformed            requests that are not HTTP, get 400, or get 414 for their readings, by one address or subject
//	surge                requests of one address, subject, key or tenant, compared with its usual traffic
//	anomaly              failures of one tenant, compared with its usual ones
//
// # Invariants
//
//  1. Clients on the allowlist are never banned. Tenants are never banned either, because that would stop their
//     other users; findings about tenants are only reported.
//  2. The mode observe bans nobody; it reports the same findings.
//  3. Each ban of the same target lasts twice as long as the one before, up to max_for. It counts as a strike until
//     a day after its end. All nodes know the strikes.
//  4. Memory is bounded for any traffic. The table of windows has a maximum size and evicts old entries, and
//     requests are counted in a sketch of fixed size.
//  5. A request without a fault takes no lock and allocates nothing.
//  6. Nodes add up their counts for brute_force, attacks, throttled and malformed. They share a client's counts
//     from its second fault on, within a tenth of a second, while gossip reaches them and there are fewer than a
//     few thousand such clients a second.
//  7. IPv6 addresses count by /64, which is what one subscriber has.
//  8. Nobody is banned for faults that most callers of a route have: those are the fault of the service or of the
//     configuration. Callers that never got a good response do not count as such callers. Otherwise an attack from
//     many addresses would look like a broken service. Nor is a log-in broken while it lets somebody in. The faults of
//     callers whom a ban of their address has spared are no evidence either.
//  9. A verified credential, and the address from which it is used, are banned only after five times as many faults as
//     an unauthenticated client, and only while others get good responses from the same route, or the address is banned.
//  10. An address is not banned when two other credentials get good responses from it.
//  11. Every rule counts the faults of a verified subject, within its tenant, because a ban of its address spares it.
//     Only brute_force, credential_stuffing and malformed also count the address for such a request.
//  12. A [Guess] that a client repeats counts once for brute_force or attacks on each node, until the client has not
//     sent it for the rule's window. If a service has rejected it, it counts again in each half minute, and at every
//     tenth repeat. The other rules see every request.
//  13. Unless the configuration writes an action for attacks, that rule bans no subject and no key, nor their address. A
//     chat sends its history with each turn, so any user of a customer could cause such a ban. See [Detector.Unbanned].
//
// Clients that rules 8 to 10 and 13 spare are reported, too, with the reason why they are not banned. A caller with good
// responses until a moment ago is judged after five seconds, when it is known whether other callers fail, too.
//
// # Concurrency
//
// A Detector is safe for concurrent use. A request with a fault locks one shard of the windows, the same one for
// all requests of a client. Run makes the ticks.
//
// # What it does not do
//
// Nodes do not add up distinct things: each node counts credential_stuffing and scanning for itself. The detector
// sees that attempts fail at a service's own log-in, but not which user names were tried.
//
// # Sources
//
// Sliding windows of two buckets, as rate limiters use them. Count-min sketch: Cormode and Muthukrishnan (2005). The
// unbiased estimate of distinct counts from a bitmap: Ting, Streamed Approximate Counting of Distinct Elements (2014).
package detector
