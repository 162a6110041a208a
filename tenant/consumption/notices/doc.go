// Package notices sends a webhook to the operator's application when a customer nears a limit or a key is about to
// expire.
//
//	limits of active tenants ──┐                                   ┌─► take ─► webhook ─► mark as sent
//	                           ├─► raise ─► database ─► all nodes ─┤
//	keys that expire ──────────┘                                   └─► (another node was faster)
//
// # Invariants
//
//  1. The id of a notice is derived from the event that it reports, and is unique in the database. So any node may
//     raise (insert) it, any number of times.
//  2. A node takes (locks) a notice in the database before it sends it, so two nodes do not send it at once. There is
//     no leader.
//  3. A notice is sent again only when its receipt is not known: the response was lost or the node died. It then has
//     the same Webhook-Id.
//  4. Requests never wait for any of this.
package notices
