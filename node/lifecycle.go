package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"sluice/internal/step"
	"sluice/proxy"
	"sluice/telemetry"
)

// component is one step of the start. The list of components is in the order of dependencies: a component
// may use those that started before it. They stop in reverse order, so that everything that a request uses
// is available until the request ends.
type component struct {
	name  string
	start func(context.Context) error
	stop  func(context.Context) error // may be nil
	grace time.Duration               // how long stop may take
}

// startAll starts the components in order. If one fails, those already started are stopped, and the error
// names the component.
func startAll(ctx context.Context, components []component) error {
	for i, p := range components {
		if err := step.Run(p.name, func() error { return p.start(ctx) }); err != nil {
			return errors.Join(fmt.Errorf("%s: %w", p.name, err), stopAll(components[:i], nil))
		}
	}
	return nil
}

// stopAll stops the components in reverse order, each within its grace. It stops all of them even when one
// fails.
func stopAll(components []component, log *slog.Logger) error {
	var errs []error
	for _, p := range slices.Backward(components) {
		if p.stop == nil {
			continue
		}
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), p.grace)
		switch err := p.stop(ctx); {
		case errors.Is(err, proxy.ErrCut) && log != nil: // the operator has set the limit, so this is not a failure
			log.Warn("stopped after node.drain_timeout", telemetry.KeyReason, err.Error())
		case err != nil:
			errs = append(errs, fmt.Errorf("stop %s: %w", p.name, err))
		}
		cancel()
		if log != nil {
			log.Debug("component stopped", "component", p.name, "took", time.Since(began).Round(time.Millisecond))
		}
	}
	return errors.Join(errs...)
}
