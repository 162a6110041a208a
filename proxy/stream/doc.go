// Package stream keeps the open streams and tunnels of a node, and ends each as its protocol requires.
//
// A stream outlasts the checks of its request. So it keeps a record of why it was admitted ([Admission]), and the
// [Registry] checks that again whenever access is withdrawn: a revoked key, an expired token, a log-out, a suspension
// or a ban ends the stream.
//
// # Invariants
//
//  1. A reload ends no stream.
//  2. A stream never ends in the middle of a WebSocket frame, unless a side stops reading.
//  3. A response whose client could take an early end for the complete one is aborted instead.
//
// Sources: RFC 6455, RFC 7692, gRPC over HTTP/2.
package stream
