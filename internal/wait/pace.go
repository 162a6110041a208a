package wait

import (
	"runtime"
	"time"
)

// Work in the background may keep the only processor for a turn, and then leaves it to requests for a pause. It gets
// a quarter of the time: with more, a gateway at half load cannot keep up with its requests while the work lasts.
const (
	turn        = 80 * time.Microsecond
	pause       = 3 * turn
	urgentPause = turn / 2
)

// Pacer divides long work in the background into turns. The zero value is ready for one goroutine.
type Pacer struct {
	// Until ends the pauses, for work whose result somebody awaits. The zero value never does.
	Until time.Time
	// Urgent gives the work the larger share, because more of it piles up while it lasts.
	Urgent bool

	began    time.Time // the turn
	parallel bool      // requests have another processor, so steps need not read the clock
}

// Step is called before each small step of the work, without a lock that requests need. At the end of a turn it lets
// requests run, unless they have another processor. It sleeps for that: after [runtime.Gosched], the scheduler would
// go on with this goroutine before it asks the network. In an idle process, such a sleep takes a millisecond.
func (p *Pacer) Step() {
	if p.parallel || time.Since(p.began) < turn {
		return
	}
	if p.began.IsZero() {
		p.parallel = runtime.GOMAXPROCS(0) > 1
	} else if p.Until.IsZero() || time.Now().Before(p.Until) {
		if p.Urgent {
			time.Sleep(urgentPause)
		} else {
			time.Sleep(pause)
		}
	}
	p.began = time.Now()
}
