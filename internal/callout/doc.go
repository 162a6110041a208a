// Package callout is how the gateway calls other systems over HTTP: receivers of alerts, notices, logs, traces and
// usage, and the JWKS endpoints of token issuers. Requests of clients to services do not go this way.
//
//	Loop ──► a caller's queue ──► Batch ──► Request.Send ──► client ──► receiver
//	  ▲                                                         │
//	  └───────────── Retry: backoff and Retry-After ◄───────────┘
//
// # Invariants
//
//  1. After a request has failed without a response, the next one gets a new connection.
//  2. No redirect is followed unless the calling package asks for that, and never one from HTTPS to HTTP.
//  3. Errors do not contain the address, which may be secret.
//  4. Each receiver has its own client, loop and queue, so that one which is down delays no other.
//
// The package has no queue. Each calling package has its own, in memory, on disk or in the database, and gives each
// message an id that stays the same when it is sent again.
package callout
