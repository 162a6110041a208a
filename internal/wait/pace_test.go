package wait

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacerPausesAfterEachTurnOnOneProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, c := range []struct {
		processors int
		urgent     bool
		want       time.Duration
	}{{1, false, 3 * pause}, {1, true, 3 * urgentPause}, {2, false, 0}, {2, true, 0}} {
		runtime.GOMAXPROCS(c.processors)
		synctest.Test(t, func(t *testing.T) {
			p := Pacer{Urgent: c.urgent}
			began := time.Now()
			for range 8 {
				p.Step()
				time.Sleep(turn / 2) // the work
			}
			if paused := time.Since(began) - 4*turn; paused != c.want {
				t.Errorf("%+v: four turns paused for %s", c, paused)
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
