package backoff

import (
	"math"
	"net/http"
	"testing"
	"time"
)

func TestTheDelayDoublesUpToItsMaximum(t *testing.T) {
	e := Exponential{Min: time.Second, Max: 10 * time.Second}
	for failures, seconds := range map[int]time.Duration{0: 1, 1: 1, 2: 2, 3: 4, 4: 8, 5: 10, 64: 10, math.MaxInt: 10} {
		if got, want := e.After(failures), seconds*time.Second; got != want {
			t.Errorf("after %d failures: got %v, want %v", failures, got, want)
		}
	}
}

func TestJitterStaysBetweenHalfAndAllOfTheDelay(t *testing.T) {
	seen := map[time.Duration]bool{}
	for range 1000 {
		d := Jitter(time.Second)
		if d < time.Second/2 || d > time.Second {
			t.Fatalf("got %v for a delay of 1s", d)
		}
		seen[d] = true
	}
	if len(seen) < 2 {
		t.Error("all delays are the same")
	}
}

// The first two values are the examples of RFC 9110 §10.2.3, and the next two the obsolete dates of §5.6.7.
func TestRetryAfterIsSecondsOrADate(t *testing.T) {
	now := time.Date(1999, 12, 31, 23, 59, 0, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"120":                            2 * time.Minute,
		"Fri, 31 Dec 1999 23:59:59 GMT":  59 * time.Second,
		"Friday, 31-Dec-99 23:59:30 GMT": 30 * time.Second,
		"Fri Dec 31 23:59:10 1999":       10 * time.Second,
		"Fri, 31 Dec 1999 23:00:00 GMT":  0,
		"-5":                             0,
		"1.5":                            0,
		"99999999999999999999":           0,
		"":                               0,
	} {
		if got := RetryAfter(http.Header{"Retry-After": {value}}, now); got != want {
			t.Errorf("%q: got %v, want %v", value, got, want)
		}
	}
	if got := RetryAfter(http.Header{}, now); got != 0 {
		t.Errorf("without the field: got %v, want 0", got)
	}
}
