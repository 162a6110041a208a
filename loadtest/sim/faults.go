package sim

import "time"

// stepAhead is how far a wall clock is set forward by Step.
const stepAhead = 5 * time.Minute

func (s *Simulation) fault(f Fault, on bool) {
	n := s.nodes[f.Node%len(s.nodes)]
	switch f.Kind {
	case Die:
		if on {
			n.logCrash(f.lasts())
			n.end()
		} else {
			n.boot()
		}
	case Pause:
		n.paused = on && n.alive
		if !on && n.alive && s.Steady == nil {
			// It gets requests before its timers have run.
			for _, k := range s.keysOf(n) {
				for range 20 {
					n.buckets[k].request(&request{cost: 1})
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
		n.oneWay[f.Other%len(s.nodes)] = on
	case RedisOff:
		s.redis.up = !on && s.Redis
	case Forget:
		if on && s.Redis {
			s.redis.forget()
			s.redis.up = true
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
	case Drain:
		if on {
			n.drain()
		} else {
			if n.alive && !n.announced { // it has not handed over its counts
				n.logCrash(0)
			}
			n.end()
			n.boot()
		}
	case Join:
		if on {
			s.joinSide(f.Other)
		}
	case Roll:
		if on {
			s.roll(0, f.Other)
		}
	case Split:
		s.endSplit()
		if on {
			s.beginSplit(f)
		}
	case Step:
		n.stepNS = 0
		if on {
			n.stepNS = int64(stepAhead)
		}
	}
	if on {
		s.logOutage(f)
	}
}

// logOutage logs a fault that has just begun. Crashes, splits and starts are logged where they happen.
func (s *Simulation) logOutage(f Fault) {
	switch {
	case f.Kind == Pause, f.Kind == Cut, f.Kind == CutAll, f.Kind == OneWay:
		s.logFault(loggedFault{nodes: 1, evenSplit: s.isSplitEvenly()}, f.lasts())
	case f.Kind == Leave && f.Until > f.At: // during a fault, it may take the only copy of a count along
		s.putOffRest(f.lasts())
	case f.Kind == Drain: // it gets requests until it is killed
		s.logFault(loggedFault{}, f.lasts())
	case s.Redis && (f.Kind == CutRedis || f.Kind == RedisOff):
		s.logFault(loggedFault{redis: true}, f.lasts())
	case s.Redis && f.Kind == Forget:
		s.logFault(loggedFault{redis: true, hidesCounts: s.Alone}, 0)
		if s.Alone {
			s.destroyedNS = s.now
		}
	}
}

// lasts is the time from the beginning of a fault to its end.
func (f Fault) lasts() time.Duration {
	if f.Until <= f.At {
		return untilRepaired
	}
	return f.Until - f.At
}

// keysOf returns the keys for which a node has a bucket, and may get requests now.
func (s *Simulation) keysOf(n *node) (keys []int) {
	for k := range s.admits {
		if n.buckets[k] != nil && (!s.Calendar || k == n.periodKey(k%s.Keys)) {
			keys = append(keys, k)
		}
	}
	return keys
}
