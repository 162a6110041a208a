package wan

import (
	"context"
	"os"
	"time"

	"sluice/internal/wait"
	"sluice/loadtest/compare/poll"
)

// shortDelay is the longest delay for which the runtime's timers are too coarse. An idle program waits for them in
// whole milliseconds, which would double a round trip of 1 ms.
const shortDelay = 5 * time.Millisecond

// preciseTimer waits for a timerfd through the runtime's poller, so it blocks no thread. Its zero value is ready, and
// it belongs to one goroutine.
type preciseTimer struct {
	alarm poll.Alarm
	file  *os.File // owns the alarm's descriptor; nil until it is needed
}

// sleepUntil returns at that time, or within shortDelay after ctx is done.
func (t *preciseTimer) sleepUntil(ctx context.Context, at time.Time) {
	delay := time.Until(at)
	if delay <= 0 {
		return
	}
	if delay > shortDelay || t.sleep(delay) != nil {
		_ = wait.Sleep(ctx, time.Until(at))
	}
}

func (t *preciseTimer) sleep(delay time.Duration) (err error) {
	if t.file == nil {
		t.alarm, err = poll.NewAlarm()
		if err != nil {
			return err
		}
		t.file = os.NewFile(uintptr(t.alarm.FD), "timerfd")
	}
	if err := t.alarm.Set(delay); err != nil {
		return err
	}
	var expirations [8]byte
	_, err = t.file.Read(expirations[:])
	return err
}

func (t *preciseTimer) close() {
	if t.file != nil {
		t.file.Close()
	}
}
