package memory

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"sluice/internal/wait"
)

const (
	watchInterval = 50 * time.Millisecond
	// staleAfter is when the result of a garbage collection is too old to keep shedding load by. An idle process would
	// not collect for two minutes.
	staleAfter = 3 * time.Second
	// crowdBytes is from how much traffic on its end is worth returning memory to the system.
	crowdBytes = 16 << 20
)

// Watch follows the live memory of the process until ctx ends. It sizes the budget, makes room for requests that wait,
// sheds load near the [Limit], and returns memory to the system after a crowd has left.
func (b *Budget) Watch(ctx context.Context) error {
	var (
		meter = newLiveMeter()
		gc    collector
		peak  int64     // of traffic, since memory was last returned
		again time.Time // when it is returned once more; zero: not at all
	)
	defer gc.wait()
	for range wait.Poll(ctx, watchInterval) {
		now := time.Now()
		confirmed := gc.hasJustEnded(now)
		load := meter.read(now, b.bytes.used.Load())
		load.Confirmed = confirmed
		inDanger := b.Observe(load)
		isShort := b.Relieve(now)

		traffic := b.Traffic()
		peak = max(peak, traffic)
		// A garbage collection also counts what has died while it ran, and new goroutines are only estimated.
		restMatters := isShort && b.size() < b.most.Load()
		needsProof := restMatters || (inDanger && !b.Sheds())
		isStale := b.Sheds() && now.Sub(meter.collectedAt) > staleAfter
		crowdHasLeft := peak-traffic >= crowdBytes && traffic < peak/4
		switch {
		case !gc.isReady(now):
		case crowdHasLeft:
			gc.start(returnMemory)
			peak, again = traffic, now.Add(staleAfter)
		case !again.IsZero() && now.After(again): // the last of the crowd were still leaving
			gc.start(returnMemory)
			again = time.Time{}
		case needsProof || isStale:
			gc.start(runtime.GC)
		}
	}
	return nil
}

func returnMemory() {
	runtime.GC() // it takes two collections to empty a sync.Pool
	debug.FreeOSMemory()
}

// collector runs one garbage collection at a time beside Watch, which must keep measuring while a crowd arrives.
type collector struct {
	done    chan struct{} // nil: none runs
	endedAt time.Time
}

// isReady reports whether the next collection may start. The pause bounds their share of the processors.
func (c *collector) isReady(now time.Time) bool { return c.done == nil && now.Sub(c.endedAt) > maxWait }

func (c *collector) start(collect func()) {
	done := make(chan struct{})
	c.done = done
	go func() {
		defer close(done)
		collect()
	}()
}

// hasJustEnded reports once that a collection has ended.
func (c *collector) hasJustEnded(now time.Time) bool {
	select {
	case <-c.done:
		c.done, c.endedAt = nil, now
		return true
	default:
		return false
	}
}

func (c *collector) wait() {
	if c.done != nil {
		<-c.done
	}
}

// liveMeter estimates live memory from the last garbage collection, without stopping the world.
type liveMeter struct {
	samples []metrics.Sample
	used    int64 // of the budget, at the last read

	// The state at the first read after the last garbage collection.
	collections         uint64
	collectedAt         time.Time
	collectedUsed       int64
	collectedGoroutines int64
}

func newLiveMeter() *liveMeter {
	return &liveMeter{samples: []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/memory/classes/metadata/other:bytes"},
		{Name: "/memory/classes/metadata/mspan/inuse:bytes"},
	}}
}

// read returns the load of a process whose budget has so many bytes in use.
func (m *liveMeter) read(now time.Time, used int64) Load {
	metrics.Read(m.samples)
	goroutines := int64(runtime.NumGoroutine())
	if collections := m.samples[0].Value.Uint64(); collections != m.collections {
		m.collections, m.collectedAt = collections, now
		m.collectedUsed, m.collectedGoroutines = max(used, m.used), goroutines
	}
	m.used = used

	var live int64
	for _, part := range m.samples[1:] {
		live += int64(part.Value.Uint64())
	}
	unseen := max(0, goroutines-m.collectedGoroutines) * goroutineBytes
	return Load{LimitBytes: Limit(), RestBytes: max(0, live-m.collectedUsed) + unseen, Goroutines: goroutines}
}
