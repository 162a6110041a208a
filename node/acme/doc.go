// Package acme obtains certificates from an ACME authority and renews them.
//
//	Manager ── due ──► certmagic ──► authority (Issuer) ──► ACME server
//	   ▲                   │             │                       │
//	   │               files, locks   challenges                 │
//	   │                   ▼             ▼                       ▼
//	   └── Changed ── replicated entries of all nodes ── AnswerHTTP, AnswerTLS
//
// certmagic makes keys, locks domains and stores the results. The rest is here, because certmagic's own ACME client
// opens listeners, and its cache notices only after minutes that another node has renewed a certificate.
//
// # Invariants
//
//  1. A certificate stays in use until its successor is complete.
//  2. One node of a cluster orders a certificate at a time, as far as the nodes can reach each other. After a failure,
//     all of them wait.
//  3. Any node answers any challenge, and nothing but the gateway's own listeners does.
//  4. Nothing is ordered before [Manager.Run], so a process that takes over from another one leaves that to it.
//
// # Failure
//
// Without the authority, certificates stay in force, and the next try comes after two minutes to an hour. Nodes that
// cannot reach each other may order a certificate twice, which is harmless. A node that is killed while it orders a
// certificate holds up the others for [lockLife].
//
// # What it does not do
//
// It does not choose certificates for handshakes (see tls/certs), and solves no DNS challenges.
//
// Sources: RFC 8555 (ACME), RFC 8737 (TLS-ALPN).
package acme
