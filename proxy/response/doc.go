// Package response writes the response to a client, whether it comes from a service or from the gateway: its status,
// the fields that every response has, and the body, compressed and captured.
//
// # Invariants
//
//  1. The access record has the status and the origin of the head that was sent.
//  2. A response that cannot be completed is aborted, so that the client does not take it for complete.
package response
