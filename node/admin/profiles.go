package admin

import (
	"context"
	"fmt"
	"net/http/pprof"
	"runtime"
	"strconv"
	"sync"
	"time"

	"sluice/node/admin/api"
)

// maxSamplingSec bounds the time for which one call slows down every goroutine that waits.
const maxSamplingSec = 300

// sampling is a profile that the runtime records only while calls ask for it.
type sampling struct {
	setRate func(int) // 0 switches it off
	rate    int

	mu    sync.Mutex // guards calls, and is held while the rate changes
	calls int
}

// The rates belong to the process. One in ten waits for a mutex is sampled, and one wait for each millisecond that
// goroutines are blocked. The runtime scales the samples up.
var (
	mutexSampling = &sampling{setRate: func(rate int) { runtime.SetMutexProfileFraction(rate) }, rate: 10}
	blockSampling = &sampling{setRate: runtime.SetBlockProfileRate, rate: int(time.Millisecond)}
)

// serve records for ?seconds=N, and responds with the samples of that time. Without the parameter, it responds at once
// with those of all earlier calls.
func (s *sampling) serve(c *api.Call) error {
	if text := c.Query("seconds"); text != "" {
		seconds, err := strconv.Atoi(text)
		if err != nil || seconds < 1 || seconds > maxSamplingSec {
			return api.BadParameter("seconds", fmt.Sprintf("must be a whole number from 1 to %d", maxSamplingSec))
		}
		s.addCalls(1)
		defer s.addCalls(-1)
	}
	ctx, cancel := context.WithCancel(c.R.Context())
	defer cancel()
	stop := context.AfterFunc(c.StreamsContext(), cancel) // so that a node that stops does not wait for the call
	defer stop()
	pprof.Index(c.W, c.R.WithContext(ctx))
	return nil
}

// addCalls counts calls that begin or end. The profile is recorded until the last one has ended.
func (s *sampling) addCalls(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls += n
	if s.calls > 0 {
		s.setRate(s.rate)
	} else {
		s.setRate(0)
	}
}
