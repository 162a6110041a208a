package kube

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"time"

	"sluice/node/kube/apiserver"
	"sluice/node/kube/object"
)

// This file has the way of an object from its watch into the store.

// forgetAfter is how long a kind must be unknown until its objects are dropped. An API server that starts may deny a
// kind for a moment.
const forgetAfter = 30 * time.Second

// kindState says how well one kind is known.
type kindState struct {
	listed  bool
	unknown time.Time // since when the API server denies it; zero: it does not
	err     error     // why changes do not arrive
}

// isConnected reports whether the API server has said what it has of every kind, and all changes arrive.
func (c *Controller) isConnected() bool {
	for _, k := range c.kinds {
		if !k.listed || k.err != nil {
			return false
		}
	}
	return true
}

// obstacle returns why pending changes cannot be checked, or nil.
func (c *Controller) obstacle() error {
	servesNothing := !c.pending.passed && !c.restored
	for _, kind := range object.Kinds {
		k := c.kinds[kind]
		opensNothing := kind == object.EndpointSlices || kind == object.Secrets || kind == object.ConfigMaps
		switch {
		case !k.listed:
			return fmt.Errorf("the kind %s is not listed yet", kind.Name)
		case k.err != nil && !opensNothing && !servesNothing:
			return fmt.Errorf("changes of the kind %s do not arrive", kind.Name)
		}
	}
	return nil
}

// admit moves the changes that are confirmed into the store, and notes whether the others are stalled.
func (c *Controller) admit() {
	for key, o := range c.pending.confirmed(c.store) {
		c.commit(key, o)
		if c.pending.holder(key) == nil {
			delete(c.overdue, key)
		}
	}
	wasStalled := c.stalled != nil
	c.stalled = nil
	if !c.pending.isEmpty() {
		c.stalled = cmp.Or(c.obstacle(), c.pending.err)
	}
	if c.stalled != nil && !wasStalled {
		c.stale = true
	}
}

// waiting returns the pending changes of which a translation applies what they close. A route that was deleted closes
// only from a stall on: otherwise its successor is about to take over.
func (c *Controller) waiting() changes {
	waiting := c.pending.all()
	for key := range waiting {
		isPolicy := key.Kind == object.RoutePolicies || key.Kind == object.BackendTLSPolicies
		if c.stalled != nil {
			c.overdue[key] = true
		} else if !isPolicy && !c.overdue[key] {
			delete(waiting, key)
		}
	}
	return waiting
}

func (c *Controller) handle(e apiserver.Event) {
	k := c.kinds[e.Kind]
	switch e.Type {
	case apiserver.Listed:
		k.listed = true
		k.unknown = time.Time{}
		c.replace(e.Kind, e.Objects)
	case apiserver.Changed:
		c.put(e.Objects[0].Metadata().Key(e.Kind), e.Objects[0])
	case apiserver.Deleted:
		c.put(e.Objects[0].Metadata().Key(e.Kind), nil)
	case apiserver.Connected, apiserver.Failed:
		k.err = e.Err
	case apiserver.Unknown:
		k.listed = true
		k.err = nil
		if k.unknown.IsZero() {
			k.unknown = time.Now()
			c.log.Warn("the cluster lacks a CustomResourceDefinition", "kind", e.Kind.Name)
		} else if time.Since(k.unknown) > forgetAfter {
			c.replace(e.Kind, nil)
		}
	}
}

// replace makes a list all objects of a kind.
func (c *Controller) replace(kind *object.Kind, list []object.Object) {
	present := make(map[object.Key]bool, len(list))
	for _, o := range list {
		key := o.Metadata().Key(kind)
		present[key] = true
		c.put(key, o)
	}
	for key := range c.store.All(kind) {
		if !present[key] {
			c.put(key, nil)
		}
	}
	for key := range c.pending.all() {
		if key.Kind == kind && !present[key] {
			c.put(key, nil)
		}
	}
}

// put takes a new state of an object, which is nil if it was deleted. A change that may open a route becomes pending.
func (c *Controller) put(key object.Key, o object.Object) {
	latest := c.pending.latest(c.store, key)
	if sameVersion(latest, o) {
		return
	}
	c.noteUnread(key, o)
	holder := c.pending.holder(key)
	switch {
	case c.mayOpen(key, latest, o):
		c.pending.later[key] = o
		c.stale = c.stale || c.stalled != nil
	case holder != nil:
		holder[key] = o
	default:
		c.commit(key, o)
	}
}

// mayOpen reports whether a change can attach a route, or alter one or its protection.
func (c *Controller) mayOpen(key object.Key, old, o object.Object) bool {
	if key.Kind != object.Namespaces {
		return key.Kind.IsCustom() && !sameGeneration(old, o)
	}
	if c.result != nil && !c.result.Uses(key) {
		return false
	}
	return old == nil || o == nil || !maps.Equal(old.Metadata().Labels, o.Metadata().Labels)
}

func (c *Controller) noteUnread(key object.Key, o object.Object) {
	if o == nil || o.Metadata().Unread == "" {
		delete(c.unread, key)
		return
	}
	c.unread[key] = o.Metadata().Unread
}

// commit stores an object, or deletes it if o is nil, and notes what has to be done about it.
func (c *Controller) commit(key object.Key, o object.Object) {
	old := c.store.Get(key)
	c.store.Put(key, o)
	if c.result == nil {
		return
	}
	for _, version := range []object.Object{old, o} {
		switch v := version.(type) {
		case *object.EndpointSlice:
			if c.result.Uses(v.Service()) {
				c.moved[v.Service()] = true
				c.state.changed[key] = true
			}
		case *object.Service:
			c.stale = c.stale || c.translator.Owns(v)
		}
	}
	if !c.result.Uses(key) {
		return
	}
	c.result.Recheck(key)
	c.writer.objectChanged(key)
	onlyStatus := key.Kind.IsCustom() && sameGeneration(old, o)
	switch {
	case c.overdue[key]:
		c.stale = true
	case onlyStatus:
	case !c.result.IsLocal(key):
		c.stale = true
	case !sameService(old, o):
		c.changed[key] = true
	}
}

// sameService reports whether two states are those of a Service that is the same backend in both.
func sameService(a, b object.Object) bool {
	x, isService := a.(*object.Service)
	y, stillExists := b.(*object.Service)
	return isService && stillExists && x.Unread == y.Unread && reflect.DeepEqual(x.Spec, y.Spec)
}

// sameVersion reports whether nothing has changed between two states of an object. nil is an absent one.
func sameVersion(a, b object.Object) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return reflect.DeepEqual(a.Metadata(), b.Metadata())
}

// sameGeneration reports whether an object exists in both states, and its spec has not changed between them.
func sameGeneration(a, b object.Object) bool {
	if a == nil || b == nil {
		return false
	}
	x, y := a.Metadata(), b.Metadata()
	return x.UID == y.UID && x.Generation == y.Generation && x.Unread == y.Unread
}
