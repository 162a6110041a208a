// Package body owns the body of a request, and of its response, while they pass the gateway.
//
// Several stages may need the body of a request before it is forwarded, each up to a limit of its own. They ask a
// [Request] to read ahead, and get a result that depends only on their limit and on the body, never on what an earlier
// stage concluded. Nothing is read twice, and the service gets the body from the same memory:
//
//	client ─▶ source filter ─▶ read ahead ─▶ filters ─▶ count ─▶ service
//	          FilterSource     ReadAll …     Filter     Forward
//
// # Invariants
//
//  1. The service gets the bytes that the client sent, however much was read ahead, unless [Request.Replace] is called.
//  2. Filters see the client's original bytes, even if the body is replaced. Those that are added after
//     [Request.SetMax] see none beyond that size.
//  3. A pooled buffer belongs to one body until that body has been forwarded, or until Free is called.
//  4. All that is read ahead, decoded or kept counts against the node's memory budget, until its last reader is done.
package body
