// Package access has a test that finds who reaches a service and should not. It gives generated configurations and
// objects of Kubernetes to the real gateway, sends requests of many callers, and compares with package model.
//
//	seed ─▶ case ─┬─▶ file, API server ─▶ sluice ─▶ services ─▶ outcomes
//	              └─▶ model ──────────────────────────────────▶ verdicts
//
// A case is a world (a configuration file and Kubernetes objects), changes to it, the way in which these arrive, and
// requests that each of its callers sends before, during and after the changes.
//
// # Properties
//
//  1. No caller reaches a service from which its owner has excluded that caller, not even during a change. Everybody
//     else reaches the right service, with the right identity.
//  2. Objects of one namespace change nothing for another's hosts, quotas or connections.
//  3. A setting that protects has an effect, or a warning or the status of its object says that it has none.
//
// Each response is also written into the file as a test, which must pass, unless the gateway cannot tell.
//
// The test prints the smallest case for each kind of fault, as JSON. The flag -case plays such a file again.
//
// # Time
//
// No verdict depends on a clock. A reload has ended when the admin API responds. Objects have been applied when a later
// object of the same kind has its status.
//
// # Lives
//
// A second test runs generated scenarios, called lives, on two nodes with PostgreSQL. They consist of steps by which
// operators, people and API keys make, rotate, ban and revoke keys, claim domains, and suspend, apply, delete and reuse
// tenants. After each step it checks:
//
//  4. Nothing that was ended works again, on any node.
//  5. No tenant sees or changes the data of another tenant, or of a deleted tenant that had the same id.
//  6. The listed state of a key is what a request with it gets.
//
// The flag -life plays the steps that it prints again.
//
// # Edits
//
// A third test adds one route to a file, and compares the responses before and after. It needs no model.
//
//  7. If a caller passes who did not, or a rate limit no longer counts, then the new route has written the key that
//     was lost, or an error or a warning names it.
//
// A fourth test narrows or deletes one route.
//
//  8. If a caller passes who did not, then the reload has said so, and has named the key that was lost.
//
// A fifth test adds a route that sets no key of access.
//
//  9. Either the file is rejected, or no request that got 401 or 403 reaches the service.
//
// # More callers
//
// A caller is a row in callers_test.go. A new kind of credential also needs an entry in credentials there, which
// obtains it, and a case in the model's function identify, which says on which routes it counts. Self-service
// counts as a service, which a caller reaches when it responds about their tenant.
package access
