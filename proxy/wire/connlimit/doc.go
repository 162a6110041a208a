// Package connlimit limits the connections between a listening socket and its server, and learns from load
// balancers which client a connection belongs to.
//
//	Accept ─▶ too many on the listener? ─▶ a load balancer's? ─no──▶ too many from this IP? ─▶ server
//	                                            │ yes
//	                                            └─▶ server ─ RemoteAddr ─▶ PROXY header ─▶ too many from this IP?
//
// Invariants:
//
//  1. Accept never waits for a client. The first call that needs the remote address reads the PROXY header, in the
//     connection's own goroutine.
//  2. A PROXY header is read to its last byte and no further, because servers read the socket itself and TLS may
//     follow. A load balancer that must send a header and sends something else is cut off.
//  3. Headers are only read from trusted networks. From others, a header is a malformed request.
//  4. A connection counts once, from Accept or its header to the first Close.
//
// Connections are counted when they begin and end, not with each request. IPv6 addresses count by /64, because one
// subscriber has that many.
//
// Source: The PROXY protocol, versions 1 & 2, haproxy.org (2020-03-05). The additional fields of version 2 (TLVs)
// are ignored.
package connlimit
