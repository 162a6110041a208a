// Package crs inspects requests and responses with OWASP Coraza and the Core Rule Set, at a cost that suits a
// gateway.
//
//	request ─ structure: arguments, names, depth, bytes ────── refuse above a limit
//	        └ values, as the engine itself would read them
//	          └ prefilter: no rule can match any of them ───── pass
//	            └ the engine, with the rules that may match
//	              and the arguments that may be matched ────── findings
//
// Responses take the same steps without the structure: status, header and body are values. Their rules have an
// engine of their own, which is built only when a route has its responses inspected.
//
// # Invariants
//
//  1. Only the engine (Coraza) reports rule matches (findings), so only the engine or a structural limit refuses. The
//     prefilter only excludes rules.
//  2. With the prefilter, the engine reports the same rules for each request as without it. This is tested with the
//     rule set's own regression tests and a corpus that was not used in development, and fuzzed.
//  3. No content is cut off during inspection. What exceeds a limit is refused. Only the caller may pass the first part
//     of a larger body (Copy), and then says so.
//  4. A rule set is built once for all routes with the same rules, and only when one of them needs it. What does
//     not depend on the configuration is prepared before the build, or compiled when it first runs: see lazy.go.
//
// # Failure
//
// A request whose inspection would exceed its budget of computation is refused. A body that the engine cannot parse is
// a finding.
//
// # What it does not do
//
// It does not decompress or store bodies. It knows no HTTP server: package proxy passes the request and answers
// according to the verdict.
package crs
