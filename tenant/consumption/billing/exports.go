package billing

import (
	"context"
	"log/slog"
	"math"
	"net/http"
	"reflect"
	"sync"
	"time"

	"sluice/conf"
	"sluice/telemetry"
	"sluice/tenant/store"
)

// Options connect the exports with the other components.
type Options struct {
	Store     *store.Store
	Journal   Journal
	Owner     string                // unique for the process
	Zone      func() *time.Location // of invoices
	Now       func() time.Time
	Transport http.RoundTripper // nil: each export has connections of its own
	Health    *telemetry.Health
	Log       *slog.Logger
}

// Exports runs the exports of the configuration, each in a goroutine. One goroutine calls Use and Wait; any may call
// the other methods.
type Exports struct {
	o       *Options
	config  map[string]conf.UsageExport
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex
	list []*Export // guarded by mu
}

// New returns a set without exports.
func New(o *Options) *Exports { return &Exports{o: o, cancel: func() {}} }

// Use runs these exports until ctx ends, in place of the earlier ones. It does nothing when they are the same.
func (e *Exports) Use(ctx context.Context, config map[string]conf.UsageExport) {
	if reflect.DeepEqual(config, e.config) {
		return
	}
	e.Wait()
	ctx, e.cancel = context.WithCancel(ctx)
	e.config = config
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = nil
	for name := range config {
		one := NewExport(e.o, name, config)
		e.list = append(e.list, one)
		e.running.Go(func() { one.run(ctx) })
	}
}

// Wait ends the exports, and waits for them. That takes a second at most.
func (e *Exports) Wait() {
	e.cancel()
	e.running.Wait()
}

// Wake ends the pauses of the exports, also those after a failure.
func (e *Exports) Wake() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, one := range e.list {
		one.wakeup.Send()
	}
}

// SealAll makes events of all usage that the database has for the export, without waiting for the end of a round, and
// returns the export's key. Any node may call it; the owner of the export sends the events.
func (e *Export) SealAll(ctx context.Context) (key string, err error) {
	state, err := e.o.Store.OpenExport(ctx, e.id, "", e.o.Now(), 0)
	if err != nil {
		return "", err
	}
	return state.Key, e.seal(ctx, &state, state.Sealed, math.MaxInt64)
}

// Collect emits the metrics of the exports.
func (e *Exports) Collect(emit telemetry.Emit) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, one := range e.list {
		for i, result := range resultNames {
			emit("sluice_usage_events_total", float64(one.results[i].Load()), one.id.Name, result)
		}
		if n := one.waiting.Load(); n >= 0 {
			emit("sluice_usage_events_waiting", float64(n), one.id.Name)
		}
	}
}
