package reject

import (
	"net/http"
	"strconv"
	"time"

	"sluice/proxy/wire/header"
)

// callStatus returns the status of a call that fails with an HTTP status. A service cancels a call whose time is up.
// The client must not take that for a service that is down, and call again.
func callStatus(status int, h http.Header, start time.Time) rpcStatus {
	if status >= http.StatusBadGateway && CallExpired(h, start) {
		return rpcStatus{"4", "deadline_exceeded"}
	}
	return rpcStatusOf(status)
}

// CallExpired reports whether the deadline has passed that a client of gRPC or Connect has set in the header h.
func CallExpired(h http.Header, start time.Time) bool {
	timeout := callTimeout(h)
	return timeout > 0 && time.Since(start) >= timeout
}

// callTimeout returns the timeout that the client of an RPC has set, or 0.
func callTimeout(h http.Header) time.Duration {
	if v := header.Single(h["Connect-Timeout-Ms"]); v != "" {
		return parseCallTimeout(v + "m")
	}
	return parseCallTimeout(header.Single(h["Grpc-Timeout"]))
}

// parseCallTimeout parses digits and a unit (gRPC over HTTP/2, "Requests"). It returns 0 for other texts.
func parseCallTimeout(s string) time.Duration {
	if s == "" {
		return 0
	}
	units := map[byte]time.Duration{
		'H': time.Hour, 'M': time.Minute, 'S': time.Second,
		'm': time.Millisecond, 'u': time.Microsecond, 'n': time.Nanosecond,
	}
	const mostDigits = 10 // of Connect; gRPC has 8
	n, err := strconv.ParseUint(s[:len(s)-1], 10, 64)
	if unit := units[s[len(s)-1]]; err == nil && len(s) <= mostDigits+1 && float64(n)*float64(unit) < 1<<62 {
		return time.Duration(n) * unit
	}
	return 0
}
