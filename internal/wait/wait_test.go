package wait

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestLoopsRunAtTheirTimesUntilTheContextEnds(t *testing.T) {
	for want, loop := range map[string]func(context.Context, time.Duration) func(func() bool){
		"[2s 4s]": Ticks, "[0s 2s 4s]": Poll,
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			began, at := time.Now(), []time.Duration(nil)
			for range loop(ctx, 2*time.Second) {
				at = append(at, time.Since(began))
			}
			if got := fmt.Sprint(at); got != want || time.Since(began) != 5*time.Second {
				t.Errorf("ran at %s and ended after %v, want %s and 5s", got, time.Since(began), want)
			}
		})
	}
}

func TestSeveralSignalsWakeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s := NewSignal()
		s.Send()
		s.Send()
		if first, second := For(ctx, s), For(ctx, s); first != nil || second != context.DeadlineExceeded {
			t.Errorf("got %v and %v, want nil and the deadline", first, second)
		}
	})
}
