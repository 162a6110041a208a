package forward

import (
	"testing"
	"time"
)

func TestPausesGrow(t *testing.T) {
	rules := retryRules{backoff: 25 * time.Millisecond}
	for attempt, most := range []time.Duration{25, 50, 100, 200, 400, 800, 1000, 1000, 1000} {
		most *= time.Millisecond
		for range 100 {
			if got := rules.pause(attempt + 1); got < most/2 || got > most {
				t.Fatalf("try %d: %v, want from %v to %v", attempt+1, got, most/2, most)
			}
		}
	}
}
