package upstream

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnAbandonedCallEndsWithItsTimeoutOrAfterFiveMinutes(t *testing.T) {
	for _, c := range []struct{ request, header, want time.Duration }{
		{time.Minute, 0, 50 * time.Second},
		{time.Hour, 30 * time.Second, 20 * time.Second},
		{time.Hour, 0, 5 * time.Minute},
		{time.Hour, time.Hour, 5 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, leave := context.WithCancel(t.Context())
			out := Request{OutlastsClient: true, Deadline: time.Now().Add(c.request)}
			out.Timeouts.Header = c.header
			w := watchdog{interrupt: func() {}}
			w.begin(client, &out, awaiting)
			w.check(time.Now())
			time.Sleep(10 * time.Second)
			leave()
			left := time.Now()
			w.check(left)

			service, abort := context.WithCancel(t.Context())
			e := &Endpoint{reg: NewRegistry(Options{})}
			call := Abandoned{e: e, timeout: w.endInterruptions(), await: func() { <-service.Done() }, abort: abort}
			call.Await()
			if got := time.Since(left); got != c.want {
				t.Errorf("timeouts %v and %v: it ends %v after its client, want %v", c.request, c.header, got, c.want)
			}
		})
	}
}
