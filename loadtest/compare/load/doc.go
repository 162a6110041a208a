// Package load sends HTTP requests in the three ways of the comparison.
//
//	Saturator  wrk or h2load, closed loop: as many requests as the proxy can answer;
//	           measures throughput and CPU time per request
//	Rate       constant rate, open loop: each request starts at its time,
//	           whether or not earlier ones are answered; measures latency
//	Player     the open loop on which Rate is built, for any plan of requests to several nodes,
//	           over HTTP/1.1 or over HTTP/2 with TLS
//
// In an open loop, latency is measured from the time at which a request should have started. So a stall of the
// proxy counts for every request that had to wait. A closed loop would not send these requests ("coordinated
// omission").
//
// # Invariants
//
//  1. Saturator and Rate send the same bytes over keep-alive connections: a GET with one of the bearer tokens in turn.
//  2. Every response that is not 2xx, and every failed connection, is counted.
package load

import (
	"slices"
	"time"
)

// Target is the destination of both kinds of load.
type Target struct {
	Address string   // host:port
	Path    string   // as sent
	Tokens  []string // bearer tokens, used in turn; at least one
	Conns   int      // keep-alive connections
	Over    Protocol
}

// Protocol is how clients connect.
type Protocol int

const (
	Plain      Protocol = iota // HTTP/1.1
	TLS                        // HTTP/1.1 over TLS
	Handshakes                 // the same, with a new connection and a full handshake for each request
	HTTP2                      // HTTP/2 over TLS, with streamsPerConn requests at once on each connection
)

// Scheme returns the scheme of URLs.
func (p Protocol) Scheme() string {
	if p == Plain {
		return "http"
	}
	return "https"
}

// Result is the result of one slice of load.
type Result struct {
	Requests int64         // answered
	Errors   int64         // not answered, or not with 2xx
	Elapsed  time.Duration // of the slice
	P50, P99 time.Duration // latency
}

// PerSecond returns the throughput.
func (r Result) PerSecond() float64 { return float64(r.Requests) / r.Elapsed.Seconds() }

// percentile returns the smallest of the sorted values that at least share p of
// them do not exceed; 0 when there are none.
func percentile(sorted []time.Duration, p float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	i := int(p*float64(len(sorted))+0.999999) - 1
	return sorted[min(max(i, 0), len(sorted)-1)]
}

// Percentiles returns the median and the 99th percentile; it sorts latencies.
func Percentiles(latencies []time.Duration) (p50, p99 time.Duration) {
	slices.Sort(latencies)
	return percentile(latencies, 0.50), percentile(latencies, 0.99)
}
