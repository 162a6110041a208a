package core

// firstNode is the lowest name that has no special meaning.
const firstNode = Unsent + 1

// spend uses n tokens during the tick now, as a local bucket does. When there are fewer, it returns false.
func (h *Holder) spend(now Stamp, n int64, maxRuns int) bool {
	if n > h.Tokens() {
		return false
	}
	h.Use(now+1, n, maxRuns)
	return true
}

// recall gives back all tokens when the holder is idle, otherwise half, rounded up.
func (h *Holder) recall(idle bool) {
	n := h.Tokens()
	if !idle {
		n = (n + 1) / 2
	}
	h.Return(n)
}
