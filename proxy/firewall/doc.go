// Package firewall applies the web application firewall to the requests and responses of routes. Package crs has the
// engine and its rules. This package decides what they get to see, when, and what follows from a verdict.
//
//	mode    body                      inspected
//	detect  none, or a small one      after the response, if the pipeline allows that (postponed.go)
//	any     none                      at once (request.go)
//	block   gRPC or Connect           message by message, while it is forwarded (rpc.go)
//	block   form with large files     its beginning at once, and the rest before its end is forwarded (async.go)
//	block   any other                 after it is read into memory (request.go)
//	detect  any other                 concurrently; the request never waits for the verdict (async.go)
//
// A [Firewall] lives as long as the process. [Rules] are compiled from a configuration, and have a [Policy] for each
// route and tenant. The firewall knows the pipeline only as an [Exchange], and answers with a [Rejection].
//
// # Invariants
//
//  1. In block mode, a service gets no complete request or message that was not inspected, unless the policy says that
//     large bodies or requests under overload pass. Those are always recorded.
//  2. Detect mode records what block mode would do, and changes nothing.
//  3. A rejection names no rule.
//  4. Inspections that wait for a slot take turns by tenant, and those of detect mode share one turn (gate.go).
package firewall
