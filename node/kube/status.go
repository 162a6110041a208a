package kube

import (
	"errors"
	"fmt"

	"sluice/node/kube/object"
	"sluice/telemetry"
)

// Status is the state of a controller.
type Status struct {
	Serving   bool  // there are objects, from the API server or from the file
	Connected bool  // changes of all kinds arrive
	Leading   bool  // this node writes status
	Trouble   error // what an operator should know; nil: nothing
	Routes    int
}

// Status returns the current state.
func (c *Controller) Status() Status { return *c.shown.Load() }

// Collect emits the metrics.
func (c *Controller) Collect(emit telemetry.Emit) {
	s := c.Status()
	number := map[bool]float64{true: 1}
	emit("sluice_kubernetes_connected", number[s.Connected])
	emit("sluice_kubernetes_leader", number[s.Leading])
	emit("sluice_kubernetes_routes", float64(s.Routes))
	emit("sluice_kubernetes_translations_total", float64(c.applies.Load()))
}

// show publishes the state, and logs when trouble begins and ends.
func (c *Controller) show(connected bool) {
	s := Status{Serving: c.result != nil, Connected: connected, Leading: c.writer.leading}
	if c.result != nil {
		s.Routes = c.result.RouteCount()
	}
	s.Trouble = c.trouble()
	was := c.shown.Swap(&s)
	switch {
	case s.Trouble != nil && was.Trouble == nil:
		c.log.Warn("trouble with Kubernetes", telemetry.KeyError, s.Trouble)
	case s.Trouble == nil && was.Trouble != nil:
		c.log.Info("trouble with Kubernetes is over")
	}
}

func (c *Controller) trouble() error {
	if c.applyErr != nil {
		return fmt.Errorf("changed objects are not applied: %w", c.applyErr)
	}
	for _, kind := range object.Kinds {
		if err := c.kinds[kind].err; err != nil {
			return fmt.Errorf("changes of the kind %s do not arrive: %w", kind.Name, err)
		}
	}
	if c.stalled != nil && (c.result != nil || c.pending.err != nil) { // a start waits for its lists
		return fmt.Errorf("changed objects wait: %w", c.stalled)
	}
	for key, why := range c.unread {
		return fmt.Errorf("%s is not read (%d objects in all): %s", key, len(c.unread), why)
	}
	if c.result != nil && c.result.Trouble() != nil {
		return c.result.Trouble()
	}
	for _, why := range c.unopened {
		return errors.New("a port of a Gateway is not open: " + why)
	}
	return errors.Join(c.writer.leaseErr, c.writer.err, c.saveErr)
}
