// Package response writes the response to a client, whether it comes from a service or from the gateway: its status,
// the fields that every response has, and the body. It also compresses the body, and captures it for payload logging.
//
// # Invariants
//
//  1. The access log has the status that was actually sent, and says whether the service or the gateway produced it.
//  2. A response that cannot be completed is aborted, so that the client does not take it for complete.
package response
