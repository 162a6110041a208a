// Package export sends the lines of logs to receivers over the network: syslog
// receivers, Loki, Elasticsearch, VictoriaLogs, OTLP collectors, or standard output.
//
//	Stream ── Offer ──> memory ──────────────────────> sender ── protocol ──> receiver
//	                      │  half full, receiver slow    ^
//	                      └──> spiller ──> disk ─────────┘  oldest first
//
// # Invariants
//
//  1. Offer never waits for a receiver or the disk, and for a lock only as long as a copy takes. What fits
//     neither in memory nor on disk is dropped and counted.
//  2. Every offered line is delivered at least once, or counted as dropped, or kept on disk for the next
//     start.
//  3. Lines of one output arrive in the order in which they were offered, except those that another process
//     left on disk.
//  4. A receiver that is down is retried with exponential backoff, and gets the waiting lines when it is back.
//     Outputs are independent of each other.
//
// # Failure
//
// A receiver that refuses lines because of their content (HTTP 400 and similar) would refuse them every time.
// The output finds the invalid lines by halving, drops and counts them, and logs a warning. For OTLP, only
// the four statuses that its specification names are tried again; elsewhere all other failures are. A
// delivery that was interrupted may be repeated, so a receiver may get lines twice, but misses none. Elasticsearch
// and webhooks get ids by which they recognize that.
//
// Several processes may use the same directory, as during an upgrade. Each writes into its own locked
// subdirectory and takes over those that no process has locked (package diskqueue).
//
// # Sources
//
// RFC 5424 and RFC 3164 (syslog), RFC 6587 (over TCP), RFC 5425 (over TLS), RFC 5426 (over UDP); Loki's POST
// /loki/api/v1/push; Elasticsearch's POST /_bulk; OpenTelemetry protocol 1.x over HTTP and gRPC, its log data model
// and its environment variables; RFC 9110 §10.2.3 (Retry-After).
package export
