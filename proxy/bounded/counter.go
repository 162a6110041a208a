// Package bounded keeps something that all requests share within a bound, such as memory for copies of bodies. It
// never waits: a request that finds nothing left does without.
package bounded

import "sync/atomic"

// Counter counts how much is in use. The zero value has nothing in use.
type Counter struct{ used atomic.Int64 }

// Take takes n, unless more than limit would then be in use. The limit may change from call to call.
func (c *Counter) Take(n, limit int64) bool {
	if c.used.Add(n) > limit {
		c.used.Add(-n)
		return false
	}
	return true
}

// Release gives back n that Take has taken.
func (c *Counter) Release(n int64) { c.used.Add(-n) }

// Used returns how much is in use.
func (c *Counter) Used() int64 { return c.used.Load() }
