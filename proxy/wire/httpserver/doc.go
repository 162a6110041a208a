// Package httpserver is the server side of HTTP/1.1. It accepts connections and passes their requests to a
// [net/http.Handler], at about a third of the cost of net/http's server. Handlers see no difference between the
// two, except for what is listed below. [sluice/proxy/wire/h2] serves connections that choose HTTP/2.
//
//	Serve ──accept──▶ conn: one goroutine ──────────────────────────────────┐
//	                    │ TLS handshake ── h2? ──▶ package h2                │
//	                    ▼                                                   │
//	        ┌──▶ await: no buffer, no exchange, a small stack               │
//	        │           │ first byte                                        │
//	        │           ▼                                                   │
//	        │    exchange from a pool: h1 head → http.Request ──▶ Handler   │
//	        │           │            response ◀── Write, Flush, Hijack ─────┤
//	        │           ▼                                                   ▼
//	        └── one write: head and body                      hijacked: the handler's
//
//	sweeper: checks every connection, of HTTP/2 too, every 200 ms: timeouts, disconnected clients, moves, the Date line
//
// # Invariants
//
//  1. A request that h1 refuses never reaches the handler. BadRequest responds to it, and nothing after it on its
//     connection is read as a request.
//  2. Responses leave a connection in the order of its requests. The connection ends after a response whose end
//     the client cannot detect, and after a request that was not read to its end.
//  3. An exchange is reused only when its handler has returned normally and has not hijacked the connection. A
//     handler that keeps a request breaks the contract of [Server.Handler]. The request is overwritten at once,
//     so the race detector finds such a handler. Three things may be kept: strings, the body (a new handle for each
//     request), and contexts derived from the request's, which end with it.
//  4. An idle connection holds a goroutine, its structs and no buffer: less than 6 KB. After 10 s it moves to a new
//     goroutine, and so gives back the stack that its handlers have grown. A move changes no timeout.
//  5. A small response takes one system call, and so does each part of a large one.
//  6. Everything that a client can make the server store or wait for has a limit: head, fields, trailer, header
//     time, idle time, body rate, write time, drained bytes, lingering.
//  7. When Shutdown has returned nil, every goroutine of the server has ended.
//
// # Concurrency
//
// The connection's goroutine owns conn and exchange. The sweeper and Shutdown race with that goroutine at two points.
// They close an idle connection by changing its state word from idle to closed; the goroutine takes a request by
// changing it from idle to head. Only one of the two succeeds. And the sweeper interrupts the wait of an idle
// connection, under a lock of that connection, so that its goroutine hands it to a new one (move.go).
//
// The sweeper cancels a request's context under the context's lock, which the end of the request also takes, so it
// never cancels the wrong request. The registry's lock is taken when a connection begins or ends, never by a request. A
// body may be read by another goroutine than the handler's.
//
// # Clients that disconnect
//
// There is no background reader. Instead, one poll(2) checks all connections whose handler has been running for
// one sweep and neither reads nor writes. If the client has disconnected, the request's context ends, at most
// 400 ms late. Handlers that write get the error of the write, as with any server.
//
// # Failure
//
// A panic ends its connection and is logged, except for http.ErrAbortHandler. After a temporary error, Accept
// is tried again. A timeout returns 408 when a head has begun, closes an idle connection silently, and gives
// os.ErrDeadlineExceeded to a handler that reads or writes.
//
// # Differences from net/http
//
//   - Heads are refused that net/http accepts: [sluice/proxy/wire/h1] lists them. A request line that is too long
//     gets 414, CONNECT 501, a late head 408.
//   - An unknown expectation is ignored, and does not get 417.
//   - OPTIONS * goes to the handler (as with DisableGeneralOptionsHandler).
//   - After the handler has returned, Request and ResponseWriter belong to another request. net/http tolerates
//     handlers that keep them.
//   - There is no CloseNotifier, ReaderFrom or StringWriter.
//   - http.MaxBytesReader limits the body but cannot tell the server to close.
//     Unread input beyond 256 KiB closes the connection anyway.
//   - Up to 4 KiB of a body, not 2, are buffered to find its Content-Length. The fields of a response have no
//     fixed order, unless the handler relays another server's (relay.go).
//   - A request's header is as it came: Pragma adds no Cache-Control, and Trailer stays in it.
//   - Informational responses are not sent to HTTP/1.0 clients (RFC 9110 §15.2).
//   - An invalid Content-Length that a handler sets is ignored, and so is one beside a Transfer-Encoding. Only
//     chunked and identity are supported as Transfer-Encoding.
//   - When another goroutine still reads the body as the response begins, it continues, and is interrupted when
//     the handler returns. net/http waits for it, for as long as the client likes.
//   - A half-closed connection is also noticed when pipelined requests are still unread.
//   - Deadlines that a handler sets are reset after its request.
//
// # What it does not do
//
// It does not serve HTTP/3, HTTP/0.9 or CONNECT. [sluice/proxy/wire/connlimit] reads the PROXY protocol. It
// does not route or log requests, and counts only connections.
//
// # Sources
//
// RFC 9112 (connections: §9, lingering close: §9.6), RFC 9110, RFC 8446. Measuring a body's rate only over the
// time spent waiting for it comes from Kestrel. Waiting without a buffer is common in event loops.
package httpserver
