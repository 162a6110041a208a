// Package ban applies bans, address lists and GeoIP rules to requests, and reports finished requests to the detector.
//
// A [Check] runs twice: before authentication by address, path and User-Agent, so that banned clients cost little and
// learn little, and afterwards by tenant, subject, key and route.
//
// # Invariants
//
//  1. An allowlist overrides every ban. It does not override the denylist of a route.
//  2. An automatic ban of an address spares a caller whose credential the gateway has verified, except where the caller
//     could guess: at a login, at an authorizer, and on a route that ignores credentials. Nor does it spare a path
//     that is expensive to read, because that happens before the credential is verified.
//  3. A client at a banned address cannot test credentials that can be guessed: it learns only whether one is on the
//     allowlist.
//  4. [View.Rejects] decides about an open stream as a Check would about a new request, without the exceptions of 2.
//
// Package waf/bans stores and shares the bans, and waf/detector makes them.
package ban
