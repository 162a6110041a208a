// Package wait has the ways in which a goroutine waits: for some time, for each tick, and for a signal, which all end
// with a context, and between slices of background work.
package wait

import (
	"context"
	"time"
)

// Sleep waits for d. It returns the error of ctx if that ends before.
func Sleep(ctx context.Context, d time.Duration) error { return For(ctx, time.After(d)) }

// For waits until c has a value or is closed. It returns the error of ctx if that ends before.
func For[T any](ctx context.Context, c <-chan T) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Ticks yields after each period, until ctx ends. Like [time.Ticker], it drops ticks for a slow loop.
func Ticks(ctx context.Context, period time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		tick := time.NewTicker(period)
		defer tick.Stop()
		for For(ctx, tick.C) == nil && yield() {
		}
	}
}

// Poll is [Ticks] that also yields at once, even if ctx has ended.
func Poll(ctx context.Context, period time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		tick := time.NewTicker(period)
		defer tick.Stop()
		for yield() && For(ctx, tick.C) == nil {
		}
	}
}

// Signal wakes the goroutine that receives from it. One value stands for all that were sent since its last receive.
type Signal chan struct{}

// NewSignal returns a signal that has not been sent.
func NewSignal() Signal { return make(Signal, 1) }

// Send never blocks.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default:
	}
}
