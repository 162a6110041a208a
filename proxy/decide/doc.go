// Package decide asks a route's authorizer about a request, and then evaluates the route's rule.
//
// # Invariants
//
//  1. Both must allow every reading of the request.
//  2. A field that an authorizer sets for a service never reaches that service from a client, on any of its routes.
//  3. An authorizer gets the whole body or none, and a cached result serves only the same credential on the same route.
//
// Package authz speaks the protocols of authorizers, and package rule evaluates CEL.
package decide
