package sim

import (
	"time"
)

// stepAhead is how far a wall clock is set forward by Step.
const stepAhead = 5 * time.Minute

func (w *Simulation) fault(f Fault, on bool) {
	n := w.nodes[f.Node%len(w.nodes)]
	switch f.Kind {
	case Die:
		if on {
			n.end()
		} else {
			n.boot()
		}
	case Pause:
		n.paused = on && n.alive
		if !on && n.alive && w.Steady == nil {
			// It gets requests before its timers have run.
			for _, k := range w.keysOf(n) {
				for range 20 {
					n.buckets[k].request()
				}
			}
			n.flush()
		}
	case Cut:
		n.cut = on
	case CutAll:
		n.cut, n.noRedis = on, on
	case CutRedis:
		n.noRedis = on
	case OneWay:
		n.oneWay[f.Other%len(w.nodes)] = on
	case RedisOff:
		w.redis.up = !on && w.Redis
	case Forget:
		if on && w.Redis {
			w.redis.forget()
			w.redis.up = true
		}
	case Upgrade:
		if on {
			n.upgrade()
		}
	case Leave:
		if on {
			n.leave()
		} else {
			n.boot()
		}
	case Join:
		if on {
			w.join()
		}
	case Roll:
		if on {
			w.roll(0, f.Other)
		}
	case Step:
		n.stepNS = 0
		if on {
			n.stepNS = int64(stepAhead)
		}
	}
}

func (w *Simulation) keysOf(n *node) (keys []int) {
	for k := range w.admits {
		if n.buckets[k] != nil && (!w.Calendar || k >= n.periodKey(0)) {
			keys = append(keys, k)
		}
	}
	return keys
}
