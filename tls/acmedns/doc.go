// Package acmedns has what certificates by ACME need of DNS. It finds out whether a customer's domain leads to the
// gateway and allows the CA ([Resolver.Check]), and it sets the TXT records of challenges ([Publisher]).
//
// # Invariants
//
//  1. A DNS server that fails or does not respond gives the verdict [Unknown], never [Elsewhere]. So does a CNAME
//     target (the gateway's own DNS name) without addresses, because that is the operator's fault. But where one
//     address family has addresses, a failure of the other does not count, as for the CA.
//  2. A problem is told in words for the owner of the domain, and says what to change.
//  3. No connection is made to the addresses that a domain has.
//
// Sources: RFC 8555 §8.4 (DNS challenge), RFC 8659 and 8657 (CAA), RFC 2136 (updates), RFC 8945 (TSIG).
package acmedns
