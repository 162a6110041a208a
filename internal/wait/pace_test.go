package wait

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacerPausesAfterEachTurnOnOneProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for processors, want := range map[int]time.Duration{1: 3 * pause, 2: 0} {
		runtime.GOMAXPROCS(processors)
		synctest.Test(t, func(t *testing.T) {
			var p Pacer
			began := time.Now()
			for range 8 {
				p.Step()
				time.Sleep(turn / 2) // the work
			}
			if paused := time.Since(began) - 4*turn; paused != want {
				t.Errorf("%d processors: four turns paused for %s, want %s", processors, paused, want)
			}
		})
	}
}

func TestPacerMakesNoPauseAfterItsTime(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		p := Pacer{Until: began.Add(2 * (turn + pause))}
		for range 8 {
			p.Step()
			time.Sleep(turn) // the work
		}
		if paused := time.Since(began) - 8*turn; paused != 2*pause {
			t.Errorf("paused for %s, want %s", paused, 2*pause)
		}
	})
}
