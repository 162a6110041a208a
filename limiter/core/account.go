package core

// Account is what the authority of one key knows in sum: the uses inside the window (U, the log) and the
// tokens that nodes hold (H). Together with the free tokens in the pool (P) they are the limit:
//
//	U + H + P = L
//
// P is not stored, so the equation always holds. P is negative only after the limit was lowered, or when a
// node reports tokens that the authority had forgotten. Nothing is granted then.
//
// The zero Account is a full pool. Callers call Expire with the present before other methods. Without it the
// methods are correct, but see fewer free tokens.
type Account struct {
	Log  Log
	Held int64 // H, never negative
}

// Pool is P: the tokens that are neither used nor held.
func (a *Account) Pool(l Limit) int64 { return l.Tokens - a.Log.Used() - a.Held }

// Expire moves the uses that have left the window back into the pool (U→P) and
// returns how many.
func (a *Account) Expire(now Stamp, l Limit) int64 { return a.Log.Expire(now, l.Span) }

// Grant moves tokens from the pool to a node (P→H) and returns how many: want, or the node's Share when that
// is more, but never more than the pool. Unless most is 0, it bounds the share.
func (a *Account) Grant(l Limit, want, most int64, incarnations int) int64 {
	g := Share(a.Pool(l), want, incarnations)
	if most > 0 {
		g = min(g, max(want, most))
	}
	a.Held += g
	return g
}

// Share is the size of a grant to one of so many incarnations: want, or 1/(2·incarnations) of the pool if
// that is more. A pool of 2·incarnations or less gives only what is wanted. Otherwise the last tokens would
// be at nodes that do not need them. The result is between 0 and max(0, pool).
func Share(pool, want int64, incarnations int) int64 {
	g := max(0, want)
	if a2 := 2 * int64(max(1, incarnations)); pool > a2 {
		g = max(g, pool/a2)
	}
	return max(0, min(g, pool))
}

// Use moves n held tokens that were spent at or before at into the log (H→U), and returns the stamp under
// which they were recorded. n must not exceed Held.
func (a *Account) Use(at Stamp, n int64, maxRuns int) Stamp {
	a.Held -= n
	if a.Held < 0 {
		panic("BUG: more tokens used than held")
	}
	return a.Log.Add(at, uint32(n), maxRuns)
}

// Return moves n held tokens back into the pool (H→P). n must not exceed Held.
func (a *Account) Return(n int64) {
	a.Held -= n
	if a.Held < 0 {
		panic("BUG: more tokens returned than held")
	}
}

// Spend moves n tokens from the pool into the log (P→U): a grant and its use in one step. It returns the
// stamp under which they were recorded. When the pool has fewer than n, it does nothing and returns false.
func (a *Account) Spend(l Limit, at Stamp, n int64, maxRuns int) (Stamp, bool) {
	if n > a.Pool(l) {
		return at, false
	}
	return a.Log.Add(at, uint32(n), maxRuns), true
}

// Fits returns the stamp of the run that must leave the window before n tokens are free, if no node gives
// tokens back. ok is false when that is never enough. The caller checks first whether n ≤ P, which needs no
// waiting.
func (a *Account) Fits(l Limit, n int64) (at Stamp, ok bool) {
	return a.Log.Leaves(n - a.Pool(l))
}
