// Package h1 reads and writes the wire format of HTTP/1.1, strictly and in place. It serves both the server side
// (proxy/wire/httpserver) and the client side (proxy/upstream). It has no handlers, no connection pool and no clock.
//
//	connection ──▶ Reader ──head──▶ ParseRequest / ParseResponse ──▶ Request, Response
//	                 │                                                   │ Framing
//	                 └────────────▶ Body (sized, chunked, until close) ◀─┘
//	Append… ──▶ connection
//
// # Invariants
//
//  1. A request has one interpretation or is refused. Where RFC 9112 lets a recipient repair or choose (bare
//     LF, obs-fold, a repeated Content-Length, Content-Length beside Transfer-Encoding, whitespace before a
//     colon), the result is an [Error], and the connection must end. This prevents request smuggling between
//     two parsers. In responses the same faults are repaired as RFC 9112 says, because services that send them
//     work with every other client.
//  2. What this package and net/http both accept, they interpret alike. The fuzz tests check this.
//  3. Nothing that was parsed points into the buffer. One string is copied from a head, and names and values
//     are parts of it (or constants).
//  4. Every size that a peer chooses has a limit: the head ([Limits]), the number of fields, the trailer section, the
//     length of a chunk-size line, and the ratio of framing to data in chunks.
//  5. While a head is incomplete, no byte is scanned twice.
//  6. What is written cannot be split: no name and no value can contain a line end.
//
// # Memory
//
// A head allocates one string, and one for each long field value that is not in a cache of recently seen values. Maps,
// slices and buffers are reused. A released [Reader] holds no buffer, so an idle connection costs only its struct.
// Header maps of up to 64 fields are kept, larger ones dropped.
//
// # Concurrency
//
// A Reader, a Body, a Request and a Response each belong to one goroutine at a time. Functions are safe for
// concurrent use. Shared tables are constant, but for that of recent long values, which needs no lock.
//
// # Failure
//
// *[Error] is a fault of the peer and says which status to return. io.EOF is a regular end between messages, and
// io.ErrUnexpectedEOF an end within one. Any other error is the connection's. A timeout of the connection does
// not change the state of Reader and Body, so reading can continue.
//
// # What it does not do
//
// It supports no content codings, no transfer coding except chunked, no CONNECT and no HTTP/0.9, and does not
// decode chunk extensions. It sets no deadlines. It does not check paths: the router handles encoded slashes
// and dot segments.
//
// # Sources
//
// RFC 9112 (HTTP/1.1), RFC 9110 (HTTP semantics), RFC 3986 (URI). What is refused follows RFC 9112 §11 and the
// published work on request smuggling: Linhart et al. 2005, Kettle 2019 (HTTP Desync Attacks) and 2025
// (HTTP/1.1 must die).
package h1
