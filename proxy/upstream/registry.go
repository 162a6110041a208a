package upstream

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/wait"
)

// Options configure a Registry. The zero value is usable.
type Options struct {
	// TLS returns the configuration for a host of an https upstream. The registry sets NextProtos. nil: the
	// system's CAs, and TLS 1.2 or later.
	TLS func(c conf.UpstreamTLS, host string) (*tls.Config, error)
	// Dial makes the connections. nil: a net.Dialer, which tries every address of a name (RFC 8305).
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Resolve looks up the addresses of a name; network is ip4 or ip6. nil: the system's resolver, or no
	// lookups if Dial is set, which then gets the name.
	Resolve func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// CanonicalName is [net.Resolver.LookupCNAME]. It is set with the default of Resolve, and may be nil.
	CanonicalName func(ctx context.Context, host string) (string, error)
	// Log receives changes of health and ejections. nil: discarded.
	Log *slog.Logger
	// IdleTimeout closes connections that have been idle for longer, whatever the upstream announces. Default:
	// 60s
	IdleTimeout time.Duration

	// These replace Dial and Resolve for a new short name. They differ only for the system's resolver.
	dialShort    func(ctx context.Context, network, address string) (net.Conn, error)
	resolveShort resolveFunc
}

type resolveFunc = func(ctx context.Context, network, host string) ([]netip.Addr, error)

// Registry owns what outlives a configuration: endpoints with their connections, health and ejections, and the
// goroutines that check them. Its methods are safe for concurrent use.
type Registry struct {
	opts  Options
	clock atomic.Int64 // nanoseconds since Run, at the last tick

	drained atomic.Pointer[[]EndpointName]

	mu      sync.Mutex      // guards the following
	running context.Context // nil unless Run is running
	byName  map[string]*Service
	inUse   map[identity]*Endpoint
	checks  map[*Endpoint]*checker
	names   map[*Endpoint]context.CancelFunc // endpoints whose DNS name is looked up regularly
	active  map[*Endpoint]struct{}           // endpoints that the ticker checks
	workers sync.WaitGroup

	imported map[[2]string][]healthRecord // by service and URL; nil after the first Use
}

// checker is the health check of an endpoint.
type checker struct {
	conf conf.Health
	host string // for the Host field
	stop context.CancelFunc
}

// NewRegistry returns an empty registry. It starts nothing.
func NewRegistry(o Options) *Registry {
	usesSystemResolver := o.Dial == nil && o.Resolve == nil
	if o.Dial == nil {
		o.Dial = new(net.Dialer).DialContext
	}
	o.dialShort, o.resolveShort = o.Dial, o.Resolve
	if usesSystemResolver {
		o.Resolve = net.DefaultResolver.LookupNetIP
		o.CanonicalName = (&net.Resolver{Dial: dialUntilDone}).LookupCNAME
		o.dialShort, o.resolveShort = dialShortName, resolveShortName
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.IdleTimeout = cmp.Or(o.IdleTimeout, time.Minute)
	return &Registry{
		opts: o, inUse: make(map[identity]*Endpoint), active: make(map[*Endpoint]struct{}),
		checks: make(map[*Endpoint]*checker), names: make(map[*Endpoint]context.CancelFunc),
	}
}

// Service compiles c. It reuses the endpoints of the service with the same name that have the same URL,
// protocol and TLS settings, and makes the others. It starts no goroutine and no connection, and has no effect
// if its result is never used.
func (r *Registry) Service(name string, c conf.Service) (*Service, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	g := new(group)
	if before := r.byName[name]; before != nil {
		g = before.group
	}
	return newService(name, c, g, r.endpoint)
}

// endpoint returns the endpoint in use that has this identity, or else a new one. r.mu is held.
func (r *Registry) endpoint(id identity) (*Endpoint, error) {
	if e := r.inUse[id]; e != nil {
		return e, nil
	}
	e, err := newEndpoint(r, id)
	if err != nil {
		return nil, err
	}
	// The endpoints with which a service begins do not wait for their checks: the first to pass would get all requests,
	// those of the others' sticky sessions too.
	known := r.restore(e)
	newSinceUpgrade := r.imported != nil && !known
	if r.byName[id.service] != nil || newSinceUpgrade {
		e.state.join()
	}
	return e, nil
}

// Use activates services and replaces the previous ones. It starts the health checks of new endpoints. It
// retires endpoints that no service has any more: their idle connections are closed now, the others when their
// exchange ends.
func (r *Registry) Use(services []*Service) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.inUse
	r.imported = nil
	r.inUse = make(map[identity]*Endpoint, len(old))
	r.byName = make(map[string]*Service, len(services))
	for _, s := range services {
		r.byName[s.name] = s
		for _, m := range s.listed() {
			r.add(m, s)
		}
		s.rebuild()
	}
	for id, e := range old {
		if r.inUse[id] != e {
			r.remove(e)
		}
	}
}

// add puts a member of s into use. r.mu is held.
func (r *Registry) add(m member, s *Service) {
	r.inUse[m.id] = m.Endpoint
	for _, e := range m.addressEndpoints() {
		r.startUsing(e, s)
	}
	m.state.owner.Store(s)
	r.startFollowing(m.Endpoint)
}

// remove retires an endpoint that is no longer listed, with those of its addresses. r.mu is held.
func (r *Registry) remove(e *Endpoint) {
	for _, x := range e.addressEndpoints() {
		r.stopUsing(x)
	}
	if stop := r.names[e]; stop != nil {
		stop()
	}
	delete(r.names, e)
}

// startUsing activates e for s. r.mu is held.
func (r *Registry) startUsing(e *Endpoint, s *Service) {
	e.onDemand = s.discovered && s.health == nil && s.breaker == nil
	if !e.onDemand || !e.isQuiet() {
		r.activate(e)
	}
	e.pool.limit(s.conns, s.idle, s.keep)
	e.state.owner.Store(s)
	r.setHealthCheck(e, s.health, s.host)
}

// stopUsing retires e, which gets no more requests. r.mu is held.
func (r *Registry) stopUsing(e *Endpoint) {
	e.state.owner.Store(nil)
	r.setHealthCheck(e, nil, "")
	e.retire()
}

// startFollowing starts the lookups of e's name, if Run is running, e has a name, and they have not started
// yet. r.mu is held.
func (r *Registry) startFollowing(e *Endpoint) {
	if e.name == "" || r.running == nil || r.names[e] != nil {
		return
	}
	var ctx context.Context
	ctx, r.names[e] = context.WithCancel(r.running)
	r.workers.Go(func() { e.followDNS(ctx) })
}

// setHealthCheck replaces the health check of e by the one that c describes; nil: none. r.mu is held.
func (r *Registry) setHealthCheck(e *Endpoint, c *conf.Health, host string) {
	old := r.checks[e]
	if old != nil && (c == nil || old.conf != *c || old.host != host) {
		if old.stop != nil {
			old.stop()
		}
		delete(r.checks, e)
		old = nil
	}
	if c == nil {
		e.state.resetChecks()
		return
	}
	if old == nil {
		old = &checker{conf: *c, host: host}
		r.checks[e] = old
	}
	r.startCheck(e, old)
}

// startCheck starts a checker, if Run is running and the checker is not. r.mu is held.
func (r *Registry) startCheck(e *Endpoint, c *checker) {
	if c.stop != nil || r.running == nil {
		return
	}
	var ctx context.Context
	ctx, c.stop = context.WithCancel(r.running)
	r.workers.Go(func() { e.checkHealth(ctx, c.conf, c.host) })
}

// activate makes the ticker check e. r.mu is held.
func (r *Registry) activate(e *Endpoint) {
	r.active[e] = struct{}{}
	e.isActive.Store(true)
}

// Run enforces timeouts, contexts and idle times, and checks health, until ctx ends. Then it closes every
// connection, so exchanges in flight fail. Without Run, exchanges work, but timeouts are not enforced, the end
// of a context is not noticed, and ejections do not end. It must be called only once.
func (r *Registry) Run(ctx context.Context) error {
	r.mu.Lock()
	r.running = ctx
	for e, c := range r.checks {
		r.startCheck(e, c)
	}
	for _, e := range r.inUse {
		r.startFollowing(e)
	}
	r.mu.Unlock()

	begun := time.Now()
	evict := begun
	var endpoints []*Endpoint
	for range wait.Ticks(ctx, tick) {
		now := time.Now()
		r.clock.Store(int64(now.Sub(begun)))
		endpoints = r.activeEndpoints(endpoints[:0])
		for _, e := range endpoints {
			e.check(now)
			if e.connectDue(now) {
				r.workers.Go(func() { e.reconnect(ctx) })
			}
		}
		if now.Sub(evict) >= time.Second {
			evict = now
			for _, e := range endpoints {
				e.pool.evict()
			}
		}
	}
	r.shutdown()
	return nil
}

// activeEndpoints appends the endpoints to check, and removes those that have nothing to check.
func (r *Registry) activeEndpoints(list []*Endpoint) []*Endpoint {
	r.mu.Lock()
	defer r.mu.Unlock()
	for e := range r.active {
		if e.isDone() || (e.onDemand && e.isQuiet()) {
			// An exchange counts itself first, and then looks at isActive. So one of the two sees the other.
			e.isActive.Store(false)
			if e.isDone() || e.isQuiet() {
				delete(r.active, e)
				continue
			}
			e.isActive.Store(true)
		}
		list = append(list, e)
	}
	return list
}

// shutdown closes everything and waits for the workers, whose contexts have ended with that of Run.
func (r *Registry) shutdown() {
	r.mu.Lock()
	r.running = nil
	for e := range r.active {
		e.pool.abort()
		e.watchdogs.each(func(w *watchdog) { w.fail(Canceled) })
		e.h2.retire()
	}
	for _, e := range r.inUse {
		if !e.isActive.Load() {
			e.h2.retire()
		}
	}
	r.mu.Unlock()
	r.workers.Wait()
}
