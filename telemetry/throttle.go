package telemetry

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// Throttle limits a warning that may repeat with every request to one per period, and counts the suppressed
// ones. Use one Throttle for each place that warns.
type Throttle struct {
	Every time.Duration // the period. Default: 10s

	next       atomic.Int64 // Unix nanoseconds before which nothing passes
	suppressed atomic.Uint64
}

// Allow reports whether to warn now, and how many warnings it has suppressed since the last one. It takes no
// lock.
func (t *Throttle) Allow() (suppressed uint64, ok bool) {
	every := cmp.Or(t.Every, 10*time.Second)
	now := time.Now().UnixNano()
	next := t.next.Load()
	// When the clock was set back by more than a period, warn at once instead of waiting until it has caught
	// up.
	tooSoon := now < next && next-now <= int64(every)
	if tooSoon || !t.next.CompareAndSwap(next, now+int64(every)) {
		t.suppressed.Add(1)
		return 0, false
	}
	return t.suppressed.Swap(0), true
}

// Warn logs msg at level Warn if Allow permits it, with the number of suppressed warnings under the key
// suppressed.
func (t *Throttle) Warn(log *slog.Logger, msg string, attrs ...slog.Attr) {
	suppressed, ok := t.Allow()
	if !ok {
		return
	}
	if suppressed > 0 {
		attrs = append(attrs, slog.Uint64(KeySuppressed, suppressed))
	}
	log.LogAttrs(context.Background(), slog.LevelWarn, msg, attrs...)
}
