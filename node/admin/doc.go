// Package admin is the private listener, which responds to operators and their tools.
//
//	GET  /healthz  /readyz  /metrics   for monitoring, without a token
//	     /api/v1/…                     the API; openapi.json is the list
//	GET  /api/v1/reference             the same document as a page
//	GET  /debug/pprof/…                profiles of the process
//
// A call passes these steps: login, check of the role, handler, and the audit log if it may have changed something.
// This package has the listener and the login, and package api has what all handlers share. The handlers are in groups
// of resources, such as package keyapi. Package node gives each group its dependencies, and passes the groups to [New].
//
// # To add a resource
//
// Put its handlers into a group, its routes into that group's AddRoutes, and its part of the document into a file in
// api/openapi. The contract tests fail when routes and document differ, or when a response does not match the document.
//
// # Invariants
//
//  1. A call that changes or reveals anything needs an operator with the right role, who sends a
//     bearer token or has a session of the admin UI. The bootstrap token is compared in constant
//     time. Health, metrics and the document of the API need no token and contain no secrets.
//  2. Every error is application/problem+json (RFC 9457). An error about a body has a pointer
//     to the wrong member. Only a rejected reload returns its result, with the problems of the file, as plain JSON.
//  3. An address may send ten wrong tokens, and one more every six seconds. After that, no token
//     from that address is checked.
//  4. Every call by an operator that may have changed something is in the audit log, including
//     rejected ones.
//  5. The listener shares no queue with client traffic, so it responds while the data path is
//     saturated.
//  6. The document has exactly the routes of the API, each with its role.
//  7. Except for probes, the listener accepts only Host names that an outsider cannot make resolve
//     to it. This prevents DNS rebinding.
//  8. Pages of other origins cannot use a session: its cookie is SameSite=Strict, and calls that
//     change something must come from this listener's own page.
//  9. The time and memory for a request are bounded by its size: see api/bounds.go.
package admin
