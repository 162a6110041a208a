package callout

import (
	"context"
	"errors"
	"time"

	"sluice/internal/backoff"
	"sluice/internal/wait"
)

// Retry says how long a receiver is left alone after a failure.
type Retry struct {
	// Min and Max bound the exponential backoff. Jitter takes up to a half away.
	Min, Max time.Duration
	// MaxRetryAfter bounds the delay that the receiver may ask for.
	MaxRetryAfter time.Duration
}

// After returns the delay after so many failures in a row, the last of which is err.
func (r Retry) After(failures int, err error) time.Duration {
	own := backoff.Jitter(backoff.Exponential{Min: r.Min, Max: r.Max}.After(failures))
	return max(own, r.Asked(err))
}

// Asked returns the delay that the receiver has asked for with err, within the bound; 0 if it has not.
func (r Retry) Asked(err error) time.Duration {
	later, ok := errors.AsType[*laterError](err)
	if !ok {
		return 0
	}
	return min(later.delay, r.MaxRetryAfter)
}

// Later adds to an error the delay that the receiver has asked for.
func Later(err error, delay time.Duration) error {
	if delay <= 0 {
		return err
	}
	return &laterError{err, delay}
}

type laterError struct {
	error
	delay time.Duration
}

func (e *laterError) Unwrap() error { return e.error }

// Loop delivers to one receiver.
type Loop struct {
	Retry Retry
	// Next waits until there is something to deliver. It returns false when there will be nothing more. failed says that
	// the last delivery has failed, and that the delay after it has passed.
	Next func(ctx context.Context, failed bool) bool
	// Deliver sends something. What fails must stay in the queue.
	Deliver func(context.Context) error
	// Wake ends the delay after a failure. It may be nil.
	Wake wait.Signal
}

// Run delivers until ctx ends, or Next returns false.
func (l Loop) Run(ctx context.Context) {
	for failures := 0; ctx.Err() == nil && l.Next(ctx, failures > 0); {
		err := l.Deliver(ctx)
		if err == nil {
			failures = 0
			continue
		}
		failures++
		select {
		case <-ctx.Done():
		case <-l.Wake:
		case <-time.After(l.Retry.After(failures, err)):
		}
	}
}
