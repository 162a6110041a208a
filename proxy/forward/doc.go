// Package forward sends a request to a service, and returns the response to the client.
//
// An [Exchange] has these steps:
//
//	Enter, Wait   takes a slot at a service that limits concurrent requests, or waits in its queue
//	PrepareBody   decides how the body is framed, and whether it is kept for a retry
//	Send          chooses an endpoint, and tries again where that is safe
//	SendHead,     relay the response, with its trailer; after 101, Tunnel does
//	SendBody
//
// Mirrors get their copies after the exchange.
//
// # Invariants
//
//  1. A request is sent again only if nothing of it was sent, or if its method is idempotent.
//  2. No request waits for a mirror.
//  3. A response that the service does not complete is aborted, or ends with the trailer of a failed gRPC call.
//  4. With capacity.per_tenant, a request whose client leaves ends at once, like any other. Only its upstream call
//     runs on, and keeps the slot: see bulkhead.go. That call is never retried.
//
// Package rewrite builds the request, and package upstream owns connections, balancing and circuit breakers.
package forward
