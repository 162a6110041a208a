// Package midnight keeps tests that cannot set the clock within one day. At midnight, daily and monthly quotas are
// reset, log files are rotated, and "today" and "this month" change their meaning.
package midnight

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// waits has a *sync.Once for the name of each running test that has called [Avoid].
var waits sync.Map

// Avoid waits for the next day if the present one, in UTC or in one of the zones, ends before the test does. lasts is
// how long the test takes at most. Only the first call of a test or of its parents counts, so that no test is paused
// half-way.
func Avoid(t testing.TB, lasts time.Duration, zones ...*time.Location) {
	t.Helper()
	if parentHasCalled(t.Name()) {
		return
	}
	once, _ := waits.LoadOrStore(t.Name(), new(sync.Once))
	once.(*sync.Once).Do(func() {
		t.Cleanup(func() { waits.Delete(t.Name()) })
		for _, zone := range append([]*time.Location{time.UTC}, zones...) {
			year, month, day := time.Now().In(zone).Date()
			left := time.Until(time.Date(year, month, day+1, 0, 0, 0, 0, zone))
			if left < lasts {
				t.Logf("waiting %v for midnight in %v", left.Round(time.Second), zone)
				time.Sleep(left + time.Second) // the times of files lag behind the clock
			}
		}
	})
}

func parentHasCalled(name string) bool {
	for {
		slash := strings.LastIndexByte(name, '/')
		if slash < 0 {
			return false
		}
		name = name[:slash]
		if _, called := waits.Load(name); called {
			return true
		}
	}
}
