// Package proxy is the request pipeline. It takes a request from a listener through the features in their order,
// forwards it to a service and returns the response.
//
// pipeline.go lists the stages. Each feature is a package below this one that never sees a request or the Gateway: its
// stage passes it the values that it needs, and keeps its result in the request. Stages do not call one another. After
// the last one, forward.go sends the request and relays the response, and record.go writes the access line and metrics.
//
// # Invariants
//
//  1. A request sees one configuration: it loads the snapshot once. Only a stream leaves it, when its head is sent.
//  2. A rejected request takes nothing from a quota. The exception is the limit by address, which exists to count
//     rejected requests.
//  3. Every request has exactly one access line and is counted once.
//  4. Nothing keeps a request after ServeHTTP has returned.
//  5. However a service reads host, method and path, the rules of their route were applied (route.go). If the route
//     itself changes them, no value from the client reaches beyond its placeholder.
//
// # Configuration
//
// A document is compiled into an immutable snapshot behind an atomic pointer. Compiling starts nothing. Applying
// replaces the pointer and tells the registries which key sets and upstreams are in use. Requests in flight finish with
// the snapshot that they began with.
//
// # Failure
//
// A failure ends one request, with a response of package reject. A panic gives a 500 and a log line.
//
// The package does not access the database or the cluster.
package proxy
