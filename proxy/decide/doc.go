// Package decide asks a route's authorizer about a request, and then evaluates the route's rule.
//
// # Invariants
//
//  1. Services may interpret the method and path of a request in several ways ([inbound.Reading]). Both the authorizer
//     and the rule must allow each of these interpretations.
//  2. A field that an authorizer sets for a service never reaches that service from a client, on any of its routes.
//  3. An authorizer gets the whole body or none, and a cached result is reused only for the same credential on the same
//     route.
//
// Package authz speaks the protocols of authorizers, and package rule evaluates CEL.
package decide
