package kube

import (
	"context"
	"log/slog"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/wait"
	"sluice/node/kube/apiserver"
	"sluice/node/kube/object"
	"sluice/node/kube/translate"
)

// Node is what serves the objects. Only the controller's goroutine calls it; its methods may block.
type Node interface {
	// File returns the configuration in the file.
	File() *conf.Document
	// Apply serves the objects, and takes them over. It returns why it could not open some of their addresses. After an
	// error, the previous objects are served.
	Apply(*conf.Objects) (unopened map[string]string, _ error)
	// Change applies changes of the objects, and reports whether it could. If not, all objects must be applied.
	Change(*conf.ObjectChanges) bool
	// Update replaces the upstreams of one of their services.
	Update(service string, upstreams []conf.Upstream)
}

const (
	// retryPeriod is how often what has failed is tried again, and changed objects are saved.
	retryPeriod = 5 * time.Second
	// startWait is how long a start waits for the API server before it serves the last known objects.
	startWait = 3 * time.Second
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
	stale    bool                // the result is older than the store, and needs a new translation
	changed  map[object.Key]bool // objects that an update of the result may be able to follow
	moved    map[object.Key]bool // Services whose endpoints have changed
	state    stateFile
	applyErr error
	saveErr  error
	writer   writer

	hasManyRoutes bool // or had them: see tuneCollector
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
		changed:    map[object.Key]bool{},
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

// Refresh makes the controller translate and apply the objects again, as after a change of the file.
func (c *Controller) Refresh() { c.refresh.Send() }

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
			c.saveAndTidy()
		case <-startTimer:
			startTimer = nil
		case <-cooldown:
			cooldown = nil
		}
		connected := c.isConnected()
		c.admit()
		if cooldown == nil && c.obstacle() == nil {
			c.pending.begin(ctx, &workers, c.client)
		}
		useLastKnown := c.restored && startTimer == nil
		haveObjects := c.pending.passed || useLastKnown
		if c.isOutdated() && cooldown == nil && haveObjects {
			// Changes that come in quick succession share a translation, so that requests keep most of a processor.
			began := time.Now()
			c.apply()
			cooldown = time.After(min(4*time.Since(began), maxCooldown))
		}
		c.updateEndpoints()
		// A Gateway that is pending may have a Service already, which the writer would delete.
		current := c.pending.passed && c.stalled == nil && !c.pending.has(object.Gateways)
		if connected && current && !c.isOutdated() && c.applyErr == nil {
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
