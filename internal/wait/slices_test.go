package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkPausesAfterEachSlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		done := ""
		pause := func() {
			done += "|"
			yieldCPU()
			time.Sleep(time.Second) // does not count for the next slice
		}
		for _, step := range inSlices([]string{"a", "b", "c", "d", "e", "f", "g", "h"}, pause) {
			done += step
			time.Sleep(sliceLength * 2 / 5)
			if step == "g" {
				break
			}
		}
		if want := "abc|def|g"; done != want {
			t.Errorf("got %s, want %s", done, want)
		}
	})
}
