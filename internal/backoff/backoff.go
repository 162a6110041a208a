// Package backoff says how long to wait before the next attempt: by exponential backoff, or as a server asks in
// Retry-After. It only computes; [sluice/internal/wait.Sleep] waits.
package backoff

import (
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"
)

// Exponential is a delay that starts at Min and doubles with each further failure, up to Max.
type Exponential struct {
	Min, Max time.Duration
}

// After returns the delay after so many failures in a row. The first failure is 1.
func (e Exponential) After(failures int) time.Duration {
	doublings := max(0, failures-1)
	if e.Min > e.Max>>doublings {
		return e.Max
	}
	return e.Min << doublings
}

// Jitter returns a random delay between half of d and d, so that clients that failed together do not retry together.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2+1) }

// RetryAfter returns the delay that the Retry-After field of a response asks for, in seconds or as a date (RFC 9110
// §10.2.3). It is 0 if the field is absent or malformed, or the date has passed. Callers bound the result.
func RetryAfter(header http.Header, now time.Time) time.Duration {
	values := header["Retry-After"]
	if len(values) == 0 {
		return 0
	}
	if seconds, err := strconv.ParseUint(values[0], 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(values[0]); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}
