// Package acme obtains certificates from a CA by ACME and renews them: for the names in the configuration, and
// for the domains of tenants.
//
//	configuration ─┐          ┌─ poll:  DNS records, renewal information
//	               ├─ names ──┤                                             on the leader
//	database ──────┘    ▲     └─ queue ── limits ── order ── CA
//	                    │                             │
//	                    ├── replicated entries ◄──────┤  own names, challenges, limits
//	                    └── database ◄────────────────┘  domains of tenants
//	                           └── copies on disk ── cache ── handshake     on every node
//
// Both kinds of names pass the same queue. They differ in where their certificates are. A cluster may have no database,
// so the certificates for the names in the configuration ("own names") are in the replicated entries. These have room
// for only a few hundred certificates, so those for the domains of tenants are in the database.
//
// # Invariants
//
//  1. A certificate stays in use until its successor is complete, or until its domain is removed.
//  2. One node of a cluster, the leader, checks and orders, as far as the nodes can reach each other. Before it orders,
//     it tells the other nodes how much of the CA's rate limits it has used.
//  3. Any node responds to any challenge, and nothing but the gateway's own listeners does.
//  4. Nothing is ordered before [Manager.Run], so a process that takes over from another one leaves the ordering to its
//     predecessor until then.
//  5. No handshake causes an order, and a handshake never waits for another machine if the node has a local copy of the
//     certificate.
//  6. A customer's claim to a domain becomes a domain only when DNS has the token of that claim (claims.go).
//
// # Failure
//
// Without the CA, DNS or the database, certificates stay in force. A domain is given up only when DNS has responded
// that it points elsewhere, and a probe request to its addresses has not arrived at the gateway. Nodes that cannot
// reach each other may order a certificate twice; if that exceeds a limit, they pause as long as the CA asks. A leader
// that is killed holds up the others for [lockTTL].
//
// # Out of scope
//
// It does not choose between these certificates and those from files (see tls/certs).
//
// Sources: RFC 8555 (ACME), RFC 8737 (TLS-ALPN), RFC 8738 (IP addresses), RFC 9773 (renewal information),
// draft-ietf-acme-profiles.
package acme
