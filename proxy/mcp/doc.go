// Package mcp guards a server of the Model Context Protocol over Streamable HTTP.
//
// A [Guard] is the compiled setting mcp of one route. An [Exchange] follows one request:
//
//	Admit       reads the message, unseals its session id, checks the caller's rights, and selects limits and cost
//	SetFields   gives the service its own id of the session
//	Watch       reads in the passing response whether a call has failed
//	Response    seals the id of a new session (binds it to the caller), and filters lists such as tools/list
//	End         tells the payment how the call has ended, and under which name it is billed
//	LastEvent   gives the client an error if the stream of its request has broken
//
// [Exchange.Translate] turns any rejection of the pipeline into one that an MCP client understands.
// [Guard.Metadata] tells clients where to log in. Package quota does the counting.
//
// # Invariants
//
//  1. A body reaches the service only if it is exactly one message, in which every JSON parser finds the same method
//     and the same name. It is never changed. Headers decide nothing; they must only agree with the body.
//  2. Each call is authorized, whether or not an earlier response to tools/list or a similar method showed its name.
//  3. No node stores a session. The client holds a sealed session id, which is valid only for the tenant and the
//     subject that got it.
//  4. A client cannot get a refund by cancelling a call, by repeating its id, by sending the call an error, or by
//     leaving once the response has begun.
//  5. Arguments and URIs reach no log, metric or report from here. Names, such as those of tools, appear in metrics and
//     usage, but the number of different names is bounded.
//
// Sources: MCP 2025-03-26 to 2026-07-28; JSON-RPC 2.0; RFC 9728; RFC 6750; HTML, "Server-sent events".
package mcp
