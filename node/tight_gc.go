package node

import (
	"runtime/debug"
	"sync"
)

// tightGCPercent lets the heap grow by a tenth between two garbage collections, where the default lets it double.
const tightGCPercent = 10

// tightGC is global, like the garbage collector. Its holders overlap when one upgrade follows another at once.
var tightGC struct {
	mu           sync.Mutex // guards the fields below
	holders      int
	usualPercent int
}

// gcHold keeps the garbage of the process small while it is on. One goroutine uses it.
type gcHold struct{ on bool }

func (h *gcHold) set(on bool) {
	if on == h.on {
		return
	}
	h.on = on
	tightGC.mu.Lock()
	defer tightGC.mu.Unlock()
	if on {
		tightGC.holders++
		if tightGC.holders == 1 {
			tightGC.usualPercent = debug.SetGCPercent(tightGCPercent)
		}
		return
	}
	tightGC.holders--
	if tightGC.holders > 0 {
		return
	}
	last := debug.SetGCPercent(tightGC.usualPercent)
	if last != tightGCPercent { // the Kubernetes controller has set its own pace meanwhile
		debug.SetGCPercent(last)
	}
}
