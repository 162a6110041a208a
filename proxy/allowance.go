package proxy

import "sync/atomic"

// allowance counts how much is in use of something that all requests share. What was taken is given back with Add.
type allowance struct{ atomic.Int64 }

// take takes n, unless more than most would then be in use.
func (a *allowance) take(n, most int64) bool {
	if a.Add(n) > most {
		a.Add(-n)
		return false
	}
	return true
}
