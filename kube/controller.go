// Package kube is sluice's controller of the Gateway API. It follows the objects of a cluster, has them translated,
// gives the result to the node, and writes their status.
//
//	API server ─ a watch for each kind ─▶ pending ─▶ store ─ translate ─▶ Node.Apply
//	     ▲                                             │ └─ an EndpointSlice ─▶ Node.Update
//	     └─ status, Services (the leader) ─────────────┤
//	                                                   └─▶ the file with the last known objects
//
// # Invariants
//
//  1. One goroutine owns the store and all decisions.
//  2. Nothing is served before every kind is known, from the API server or from the file: routes without their
//     policies would be open.
//  3. No failure of the API server changes what is served.
//  4. Only the holder of the Lease writes, and only while it follows every kind.
//  5. A changed EndpointSlice costs work for its own Service alone.
//  6. A change that may open a route is served only together with the changes that were made before it, whatever their
//     kinds: see pending.go.
package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/wait"
	"sluice/kube/apiserver"
	"sluice/kube/object"
	"sluice/kube/translate"
	"sluice/telemetry"
)

// Node is what serves the objects. Only the controller's goroutine calls it; its methods may block.
type Node interface {
	// File returns the configuration in the file.
	File() *conf.Document
	// Apply serves the objects, and takes them over. It returns why it could not open some of their addresses. After an
	// error, the previous objects are served.
	Apply(*conf.Objects) (unopened map[string]string, _ error)
	// Update replaces the upstreams of one of their services.
	Update(service string, upstreams []conf.Upstream)
}

const (
	// retryPeriod is how often what has failed is tried again, and changed objects are saved.
	retryPeriod = 5 * time.Second
	// startWait is how long a start waits for the API server before it serves the last known objects.
	startWait = 3 * time.Second
	// forgetAfter is how long a kind must be unknown until its objects are dropped. An API server that starts may
	// deny a kind for a moment.
	forgetAfter = 30 * time.Second
	// maxCooldown bounds the pause between two translations.
	maxCooldown = 300 * time.Millisecond
)

// Controller serves the objects of one cluster.
type Controller struct {
	node       Node
	name       string // of this node
	lease      string
	client     *apiserver.Client
	budget     *apiserver.Budget
	translator *translate.Translator
	log        *slog.Logger

	refresh wait.Signal
	started chan struct{} // closed when there are objects to serve, or startWait is over
	shown   atomic.Pointer[Status]
	applies atomic.Int64

	// The rest belongs to Run.
	store    *object.Store
	pending  pending
	overdue  map[object.Key]bool   // pending objects that were stalled: what they have closed stays closed
	stalled  error                 // why changes stay pending; nil: they do not
	unread   map[object.Key]string // objects that cannot be read, and why
	kinds    map[*object.Kind]*kindState
	restored bool              // the store began with the objects of the file
	result   *translate.Result // nil: there has been no translation
	unopened map[string]string
	stale    bool                // the result is older than the store
	moved    map[object.Key]bool // Services whose endpoints have changed
	state    stateFile
	applyErr error
	saveErr  error
	writer   writer
}

// kindState says how well one kind is known.
type kindState struct {
	listed  bool
	unknown time.Time // since when the API server denies it; zero: it does not
	err     error     // why changes do not arrive
}

// Status is the state of a controller.
type Status struct {
	Serving   bool  // there are objects, from the API server or from the file
	Connected bool  // changes of all kinds arrive
	Leading   bool  // this node writes status
	Trouble   error // what an operator should know; nil: nothing
	Routes    int
}

// New returns a controller for a document with a section kubernetes. It starts nothing.
func New(doc *conf.Document, node Node, log *slog.Logger) (*Controller, error) {
	client, err := apiserver.New(doc.Kubernetes)
	if err != nil {
		return nil, err
	}
	perNamespace := int64(doc.Kubernetes.NamespaceMemory)
	total := max(2*perNamespace, debug.SetMemoryLimit(-1)/3) // -1 only reads the limit
	c := &Controller{
		node:       node,
		name:       doc.Node.Name,
		lease:      strings.NewReplacer("/", "-", ".", "-").Replace(doc.Kubernetes.Controller),
		client:     client,
		budget:     &apiserver.Budget{NamespaceBytes: perNamespace / 2, TotalBytes: total},
		translator: translate.New(doc.Kubernetes, client.Namespace, total),
		log:        log,
		refresh:    wait.NewSignal(),
		started:    make(chan struct{}),
		store:      object.NewStore(),
		kinds:      map[*object.Kind]*kindState{},
		pending:    newPending(),
		overdue:    map[object.Key]bool{},
		unread:     map[object.Key]string{},
		stale:      true,
		moved:      map[object.Key]bool{},
		state:      newStateFile(doc),
		writer:     writer{client: client, log: log, done: make(chan error, 1), sent: map[object.Key]string{}},
	}
	for _, k := range object.Kinds {
		c.kinds[k] = new(kindState)
	}
	c.shown.Store(new(Status))
	return c, nil
}

// Started is closed when the node has got objects, or when a start should not wait for them any longer.
func (c *Controller) Started() <-chan struct{} { return c.started }

// Status returns the current state.
func (c *Controller) Status() Status { return *c.shown.Load() }

// Refresh makes the controller translate and apply the objects again, as after a change of the file.
func (c *Controller) Refresh() { c.refresh.Send() }

// Collect emits the metrics.
func (c *Controller) Collect(emit telemetry.Emit) {
	s := c.Status()
	number := map[bool]float64{true: 1}
	emit("sluice_kubernetes_connected", number[s.Connected])
	emit("sluice_kubernetes_leader", number[s.Leading])
	emit("sluice_kubernetes_routes", float64(s.Routes))
	emit("sluice_kubernetes_translations_total", float64(c.applies.Load()))
}

// Run follows the cluster until ctx ends. It must be called once.
func (c *Controller) Run(ctx context.Context) error {
	defer c.client.Close()
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // or a panic would wait for the workers, and never show
	c.restore()
	events := make(chan apiserver.Event, 1024)
	leases := make(chan leadership)
	for _, k := range object.Kinds {
		workers.Go(func() { c.client.Follow(ctx, k, c.budget, func(e apiserver.Event) { send(ctx, events, e) }) })
	}
	workers.Go(func() {
		c.client.Lead(ctx, c.lease, c.name, func(leading bool, err error) {
			send(ctx, leases, leadership{leading, err})
		})
	})
	retry := time.NewTicker(retryPeriod)
	defer retry.Stop()
	start := sync.OnceFunc(func() { close(c.started) })
	startTimer := time.After(startWait) // nil when it is over
	var cooldown <-chan time.Time       // nil: a translation may begin
	for {
		select {
		case <-ctx.Done():
			c.save()
			return nil
		case e := <-events:
			c.handle(e)
			for range len(events) {
				c.handle(<-events)
			}
		case l := <-c.pending.listed:
			c.pending.receive(l)
		case <-c.pending.timer:
			c.pending.timeOut(c.store)
		case l := <-leases:
			c.writer.lead(l)
		case err := <-c.writer.done:
			c.writer.finish(err)
		case <-c.refresh:
			c.stale = true
		case <-retry.C:
			c.stale = c.stale || c.applyErr != nil || len(c.unopened) > 0
			c.writer.retry()
			c.save()
		case <-startTimer:
			startTimer = nil
		case <-cooldown:
			cooldown = nil
		}
		_, connected := c.known()
		c.admit()
		if cooldown == nil && c.obstacle() == nil {
			c.pending.begin(ctx, &workers, c.client)
		}
		useLastKnown := c.restored && startTimer == nil
		haveObjects := c.pending.passed || useLastKnown
		if c.stale && cooldown == nil && haveObjects {
			// Changes that come in quick succession share a translation, so that requests keep most of a processor.
			began := time.Now()
			c.apply()
			cooldown = time.After(min(4*time.Since(began), maxCooldown))
		}
		c.updateEndpoints()
		// A Gateway that is pending may have a Service already, which the writer would delete.
		current := c.pending.passed && c.stalled == nil && !c.pending.has(object.Gateways)
		if connected && current && !c.stale && c.applyErr == nil {
			c.writer.start(ctx, &workers, c.result)
		}
		c.show(connected)
		if c.result != nil || startTimer == nil {
			start()
		}
	}
}

func send[T any](ctx context.Context, to chan<- T, v T) {
	select {
	case to <- v:
	case <-ctx.Done():
	}
}

// known reports whether the API server has said what it has of every kind, and whether all changes arrive.
func (c *Controller) known() (listed, connected bool) {
	connected = true
	for _, k := range c.kinds {
		if !k.listed {
			return false, false
		}
		if k.err != nil {
			connected = false
		}
	}
	return true, connected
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
				c.state.slices[key] = true
			}
		case *object.Service:
			c.stale = c.stale || c.translator.Owns(v)
		}
	}
	if !c.result.Uses(key) {
		return
	}
	c.writer.objectChanged(key)
	onlyStatus := key.Kind.IsCustom() && sameGeneration(old, o)
	if !onlyStatus || c.overdue[key] {
		c.stale = true
	}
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

// apply translates the store, and gives the result to the node.
func (c *Controller) apply() {
	if !c.pending.passed && c.result == nil {
		c.log.Warn("the API server has not responded; serving the last known objects", telemetry.KeyFile, c.state.path)
	}
	result := c.translator.Translate(c.store, c.waiting(), c.node.File(), c.unopened)
	c.applies.Add(1)
	unopened, err := c.node.Apply(result.Objects)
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
	clear(c.moved)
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

// show publishes the state, and logs when trouble begins and ends.
func (c *Controller) show(connected bool) {
	s := Status{Serving: c.result != nil, Connected: connected, Leading: c.writer.leading}
	if c.result != nil {
		s.Routes = len(c.result.Objects.Routes)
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
