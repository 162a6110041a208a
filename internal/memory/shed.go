package memory

import (
	"context"
	"errors"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"sluice/internal/wait"
)

// ErrShed is the error of a request that is not admitted.
var ErrShed = errors.New("the node's live memory is near its limit")

// A node that sheds load still admits a few requests. Most end soon and leave nothing behind, so a quiet caller is
// served while one that piles up streams or uploads is not. And if the configuration alone fills the memory, rejecting
// everything would free nothing.
const (
	// maxAdmitted is how many of them may be in flight.
	maxAdmitted = 512
	// admittedShare says that an owner may have one for so many that are left.
	admittedShare = 8
)

// Permit is the admission of one request. The zero value needs no release.
type Permit struct {
	admitted *pool
	owner    uint64
}

// Admit reports whether a new request may begin. The caller releases the permit when that has ended.
func (a Account) Admit() (Permit, bool) {
	admitted := a.budget.admitted.Load()
	if admitted == nil {
		return Permit{}, true
	}
	fits := func(used, own int64) bool { return own*admittedShare <= maxAdmitted-used }
	if !admitted.take(a.owner, 1, fits) {
		a.budget.shed.Add(1)
		return Permit{}, false
	}
	return Permit{admitted, a.owner}, true
}

// Release ends the request. It is called once.
func (p Permit) Release() {
	if p.admitted != nil {
		p.admitted.add(p.owner, -1)
	}
}

// Load is shed from one share of the limit on, until live memory is below the other. The garbage collector needs the
// rest: the nearer live memory is to the limit, the more often it runs.
const (
	shedAbove = 0.85
	shedUntil = 0.80
)

// Observe starts or stops load shedding for so many live bytes of a limit. One goroutine calls it.
func (b *Budget) Observe(live, limit int64) (shedding bool) {
	b.live.Store(live)
	switch share := float64(live) / float64(limit); {
	case share > shedAbove && b.admitted.Load() == nil:
		b.admitted.Store(new(pool))
	case share < shedUntil:
		b.admitted.Store(nil)
	}
	return b.admitted.Load() != nil
}

const (
	watchInterval = 50 * time.Millisecond
	// staleAfter is when the result of a garbage collection is too old to shed load by. An idle process would not
	// collect for two minutes.
	staleAfter = 3 * time.Second
	// goroutineBytes is the heap that is assumed for each goroutine that no garbage collection has seen yet.
	goroutineBytes = 32 << 10
	// crowdGoroutines is from how many on their end is worth returning memory to the system.
	crowdGoroutines = 1000
)

// Watch follows the live memory of the process until ctx ends. It sheds load near the [Limit], and returns memory to
// the system after a crowd has left.
func (b *Budget) Watch(ctx context.Context) error {
	var (
		meter     = newLiveMeter()
		collected sample // the first one after the last garbage collection
		peak      int64  // of goroutines, since memory was last returned
		freed     time.Time
	)
	for range wait.Poll(ctx, watchInterval) {
		now := meter.read()
		if now.collections != collected.collections {
			collected = now
		}
		unseen := max(0, now.goroutines-collected.goroutines)
		shedding := b.Observe(now.liveBytes+unseen*goroutineBytes, Limit())

		peak = max(peak, now.goroutines)
		crowdHasLeft := peak >= crowdGoroutines && now.goroutines < peak/4
		switch {
		case crowdHasLeft && now.at.Sub(freed) > staleAfter:
			runtime.GC() // it takes two collections to empty a sync.Pool
			debug.FreeOSMemory()
			peak, freed = now.goroutines, time.Now()
		case shedding && now.at.Sub(collected.at) > staleAfter:
			runtime.GC()
		}
	}
	return nil
}

// sample is the state of Go's runtime.
type sample struct {
	at          time.Time
	liveBytes   int64 // the heap that the last garbage collection has found in use, stacks, and the runtime's own
	goroutines  int64
	collections int64
}

// liveMeter reads samples without stopping the world.
type liveMeter []metrics.Sample

func newLiveMeter() liveMeter {
	return liveMeter{
		{Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/memory/classes/metadata/other:bytes"},
		{Name: "/memory/classes/metadata/mspan/inuse:bytes"},
	}
}

func (m liveMeter) read() sample {
	metrics.Read(m)
	s := sample{at: time.Now(), goroutines: int64(runtime.NumGoroutine()), collections: int64(m[0].Value.Uint64())}
	for _, part := range m[1:] {
		s.liveBytes += int64(part.Value.Uint64())
	}
	return s
}
