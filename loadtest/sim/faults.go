package sim

import (
	"maps"
	"slices"
	"time"
)

// stepAhead is how far a wall clock is set forward by Step.
const stepAhead = 5 * time.Minute

func (s *Simulation) fault(f Fault, on bool) {
	n := s.nodes[f.Node%len(s.nodes)]
	s.troubledNS = s.now
	switch f.Kind {
	case Die:
		if on {
			n.noteCrash()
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
			if n.alive { // a rolling update has started it meanwhile
				n.noteCrash()
			}
			n.boot()
		}
	case Drain:
		if on {
			n.drain()
		} else {
			if n.alive && !n.announced { // it has not handed over its counts
				n.noteCrash()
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
}

// recoversWithin is how long a cluster may need to come to rest after a fault.
const recoversWithin = 30 * time.Second

// faultWithin reports whether there has been a fault or an overload within a time. Planned changes count, too: in
// windows of seconds, requests do not wait for their end. Lives judge those.
func (s *Simulation) faultWithin(d time.Duration) bool {
	overloaded := !s.Calm || s.Loss > 0 || s.Busy > 0 || s.Work > 0
	return overloaded || time.Duration(s.now-s.troubledNS) < d
}

// inTrouble reports whether the node has crashed, hangs, or does not reach all others and its Redis.
func (n *node) inTrouble() bool {
	if !n.alive {
		return !n.leaving
	}
	lacksRedis := n.server != nil && (n.noRedis || !n.server.up)
	lacksLink := len(n.oneWay) > 0 && slices.Contains(slices.Collect(maps.Values(n.oneWay)), true)
	return n.paused || n.cut || n.side != 0 || lacksRedis || lacksLink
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
