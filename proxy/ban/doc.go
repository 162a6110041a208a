// Package ban applies bans, address lists and GeoIP rules to requests, and reports finished requests to the detector.
//
// A [Check] runs twice: before authentication by address, path and User-Agent, so that banned clients cost little and
// learn little, and afterwards by tenant, subject, key and route.
//
// # Invariants
//
//  1. An allowlist overrides every ban. It does not override the denylist of a route.
//  2. A client at a banned address cannot test credentials: it learns only whether a credential is on the allowlist.
//  3. [View.Rejects] decides about an open stream as a Check would about a new request.
//
// Package waf/bans stores and shares the bans, and waf/detector makes them.
package ban
