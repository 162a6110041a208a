package kube

import (
	"maps"
	"slices"

	"sluice/node/kube/object"
	"sluice/telemetry"
)

func (c *Controller) isOutdated() bool { return c.stale || len(c.changed) > 0 }

// apply brings the result and the node up to date with the store.
func (c *Controller) apply() {
	waiting := c.waiting()
	needsAll := c.stale || c.applyErr != nil || len(waiting) > 0
	if needsAll || !c.applyChanged() {
		c.applyAll(waiting)
	}
	c.changed = map[object.Key]bool{}
}

// applyChanged translates and applies only what depends on the changed objects, and reports whether that was possible.
func (c *Controller) applyChanged() bool {
	update := c.result.Update(slices.Collect(maps.Keys(c.changed)))
	if update == nil || !c.node.Change(&update.ObjectChanges) {
		return false
	}
	c.tuneCollector(c.result.RouteCount())
	c.state.note(c.store, update.Keys)
	c.writer.due = true
	return true
}

// applyAll translates the store, and gives the result to the node.
func (c *Controller) applyAll(waiting changes) {
	if !c.pending.passed && c.result == nil {
		c.log.Warn("the API server has not responded; serving the last known objects", telemetry.KeyFile, c.state.path)
	}
	result := c.translator.Translate(c.store, waiting, c.node.File(), c.unopened)
	c.applies.Add(1)
	c.tuneCollector(result.RouteCount())
	unopened, err := c.node.Apply(result.Objects)
	result.Objects = nil
	c.stale = false
	c.applyErr = err
	if err != nil {
		return // the endpoints of the previous result are still followed
	}
	c.result = result
	c.state.outdated = true
	c.writer.due = true
	clear(c.moved)
	if !maps.Equal(unopened, c.unopened) {
		c.unopened = unopened
		c.stale = true // for the status
	}
}

func (c *Controller) updateEndpoints() {
	for service := range c.moved {
		for name, upstreams := range c.result.Upstreams(service) {
			c.node.Update(name, upstreams)
		}
	}
	if len(c.moved) > 0 {
		c.moved = map[object.Key]bool{} // a map keeps its largest size, and a loop goes through all of it
	}
}

// restore fills the store from the state file.
func (c *Controller) restore() {
	store, err := c.state.read()
	if err != nil {
		c.log.Warn("the last known objects of Kubernetes cannot be read",
			telemetry.KeyFile, c.state.path, telemetry.KeyError, err)
	} else if store != nil {
		c.store = store
		c.restored = true
	}
}

// save updates the state file, unless the store still has objects from it.
func (c *Controller) save() {
	if c.pending.passed && c.result != nil {
		c.saveErr = c.state.save(c.store, c.result.Uses)
	}
}
