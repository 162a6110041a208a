// Package soak asks whether a node wears out. It runs examples/production under the load of an ordinary
// day, over TLS and HTTP/2. Clients renew their tokens and connections, and an operator reloads the file and changes
// policies every 10 to 30 seconds. The judge demands that:
//
//  1. Every request gets the service's response, or 429 when its tenant has used its quota.
//  2. Memory, goroutines, descriptors and files level off, apart from what a documented window or retention keeps.
//
// The package production lists how the example differs from a real installation. Beyond that, api.yaml has a route
// for the day's paths, and a responder with fixed bodies stands in for FastAPI, which would need cores of its own.
//
// make long SUITE=soak runs it. MINUTES=60 finds smaller leaks of memory than the nightly run does.
package soak
