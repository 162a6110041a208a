package upgrade

import (
	"os"
	"strconv"
	"testing"
	"time"
)

// The rules are those of sd_watchdog_enabled(3), but for a successor.
func TestTheWatchdogIsResetOnlyByItsProcessAndSuccessors(t *testing.T) {
	own := strconv.Itoa(os.Getpid())
	for _, c := range []struct {
		usec, pid string
		successor bool
		want      time.Duration
	}{
		{"", "", false, 0}, {"soon", own, false, 0}, {"30000000", "", false, 10 * time.Second},
		{"30000000", own, false, 10 * time.Second}, {"30000000", "0", false, 0}, {"30000000", "0", true, 10 * time.Second},
	} {
		t.Setenv("WATCHDOG_USEC", c.usec)
		t.Setenv("WATCHDOG_PID", c.pid)
		if got := WatchdogInterval(c.successor); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
