package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"sluice/loadtest/limits/life"
)

// weather is what the network and the clocks do in one life. The zero value is calm, with exact clocks.
type weather struct {
	drift float64 // see Options.Drift; it lasts for the whole life
	storm storm   // during each stormy change
}

// storm is a bad network.
type storm struct {
	delay     time.Duration // of a message, on average
	loss      float64       // share of datagrams
	redisLate float64       // share of replies that miss the timeout
}

// stormOutlasts is how long a storm goes on after the last step of a change.
const stormOutlasts = 2 * time.Second

// weatherOf returns the weather of a seed. A third of the lives have no storms, because only those must be exact at
// every moment.
func weatherOf(seed uint64) weather {
	rnd := rand.New(rand.NewPCG(seed, 99))
	w := weather{drift: oneOf(rnd, 0, 100e-6, 400e-6)}
	if rnd.IntN(3) > 0 {
		w.storm = storm{
			delay:     oneOf[time.Duration](rnd, 0, 3, 10, 25) * time.Millisecond,
			loss:      oneOf(rnd, 0, 0, 0.02, 0.1),
			redisLate: oneOf(rnd, 0, 0.02, 0.1, 0.3),
		}
	}
	return w
}

func oneOf[T any](rnd *rand.Rand, all ...T) T { return all[rnd.IntN(len(all))] }

// over returns a life with the changes marked that meet the storm. In half of the lives that is only one, because the
// rules are sharp after few faults.
func (w weather) over(l life.Life) life.Life {
	if w.storm == (storm{}) {
		return l
	}
	rnd := rand.New(rand.NewPCG(l.Seed, 100))
	all := rnd.IntN(2) == 0
	one := rnd.IntN(len(l.Changes))
	l.Changes = slices.Clone(l.Changes)
	for i := range l.Changes {
		l.Changes[i].Stormy = all || i == one
	}
	return l
}

// setStorm begins a storm. The zero value ends it.
func (s *Simulation) setStorm(to storm) {
	s.Busy, s.Loss, s.redisLate = to.delay, to.loss, to.redisLate
	s.noteChange(noNode, "the storm is", to)
}
