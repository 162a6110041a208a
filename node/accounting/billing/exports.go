package billing

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"sluice/conf"
	"sluice/store"
	"sluice/telemetry"
)

// Options connect the exports with the other components.
type Options struct {
	Store  *store.Store
	Owner  string                // unique for the process
	Zone   func() *time.Location // of invoices
	Health *telemetry.Health
	Log    *slog.Logger
}

// Exports runs the exports of the configuration, each in a goroutine. One goroutine calls Use and Wait.
type Exports struct {
	o       Options
	config  map[string]conf.UsageExport
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex
	list []*export // guarded by mu
}

// New returns a set without exports.
func New(o Options) *Exports { return &Exports{o: o, cancel: func() {}} }

// Use runs these exports until ctx ends, in place of the earlier ones. It does nothing when they are the same.
func (x *Exports) Use(ctx context.Context, config map[string]conf.UsageExport) {
	if reflect.DeepEqual(config, x.config) {
		return
	}
	x.Wait()
	ctx, x.cancel = context.WithCancel(ctx)
	x.config = config
	x.mu.Lock()
	defer x.mu.Unlock()
	x.list = nil
	for name, c := range config {
		e := newExport(&x.o, name, c)
		x.list = append(x.list, e)
		x.running.Go(func() { e.run(ctx) })
	}
}

// Wait ends the exports, and waits for them. That takes a second at most.
func (x *Exports) Wait() {
	x.cancel()
	x.running.Wait()
}

// Collect emits the metrics of the exports.
func (x *Exports) Collect(emit telemetry.Emit) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range x.list {
		for i, result := range resultNames {
			emit("sluice_usage_events_total", float64(e.results[i].Load()), e.name, result)
		}
		if n := e.waiting.Load(); n >= 0 {
			emit("sluice_usage_events_waiting", float64(n), e.name)
		}
	}
}
