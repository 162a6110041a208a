// Package inbound reads the head of a client's request once, for all features: who the client is behind trusted
// proxies, and the normalised host, method and path.
//
// # Invariants
//
//  1. Forwarding headers count only if the peer is a trusted proxy, and only up to the first untrusted hop.
//  2. Routes, rules and logs all get the same host, method and path from a [Head].
//  3. A field is added to the client's header only by [Head.SetField]; otherwise [Head.Field] would not find it.
//
// Sources: RFC 9110, RFC 9112, RFC 7239 (Forwarded).
package inbound
