// Package ban applies bans, address lists and GeoIP rules to requests, and reports finished requests to the detector.
//
// A [Check] runs twice: before authentication by address, path and agent, so that banned clients cost little and learn
// little, and afterwards by tenant, subject, key and route.
//
// # Invariants
//
//  1. An allowlist overrides every ban. It does not override the denylist of a route.
//  2. All that a banned address learns about a credential is whether it is on the allowlist.
//  3. [View.Rejects] decides about an open stream as a Check would about a new request.
//
// Package waf/bans stores and shares the bans, and waf/detector makes them.
package ban
