package acme

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/tls/acmedns"
)

// joinWait is how long a node of a cluster waits before its first order, until it has the entries of the others.
// A node without data must not order certificates that they have: Let's Encrypt issues five certificates for a name in
// a week.
const joinWait = 5 * time.Second

// Options configure a Manager.
type Options struct {
	Entries   *replicated.Store
	Node      string // the name of this node
	Clustered bool
	Dir       string // for copies of the certificates of tenants
	Log       *slog.Logger
	Changed   func() // called when the certificates of own names may have changed
	// Served returns the names and wildcards that the listeners have certificates for, and when those expire.
	Served func() map[string]time.Time
}

// Manager obtains and renews the certificates that a configuration names, and those for the domains of tenants. It is
// safe for concurrent use.
type Manager struct {
	// Domains has the tenant of each domain.
	Domains auth.Domains

	o           Options
	db          *store.Store // nil: none
	storage     *storage
	locker      *locker
	rateLimits  *rateLimits
	copies      *copies
	connect     func(*setup) caClient
	lookUpDNS   func(context.Context, *name) (acmedns.Finding, error)
	lookUpProof func(context.Context, acmedns.Record) (bool, error)
	dial        func(ctx context.Context, network, address string) (net.Conn, error) // for probes
	issued      atomic.Uint64
	failed      atomic.Uint64

	wakeFollower wait.Signal // signals that settings, entries or the database have changed
	wakeLeader   wait.Signal // signals that there may be work
	wakeProver   wait.Signal // signals that there is a new claim

	writeMu sync.Mutex // held while a row is written, so that jobs leave the other connections to operators

	syncMu sync.Mutex // held while rows are read from the database; taken before mu
	cursor int64      // guarded by syncMu; the revision up to which they are read

	mu             sync.Mutex        // guards the fields below, and the names
	setups         []*setup          // the first one is for the domains of tenants
	own            []*name           // in the order of the configuration
	domains        map[string]*name  // of tenants; also removed ones that still have a row
	claims         map[string]*claim // to domains, by the ids of their objects
	proofResolvers []string          // none: those of acme
	loaded         map[string]loaded // certificates of own names, by path
	syncedAt       time.Time         // all rows from before this time are known
	replaced       bool              // the database may be another one
	hasStaleCopies bool              // there may be copies for removed domains
}

// New returns a Manager without settings.
func New(o Options) *Manager {
	m := &Manager{
		o:            o,
		storage:      &storage{o.Entries},
		rateLimits:   &rateLimits{entries: o.Entries, open: make(map[string]bucketState)},
		locker:       &locker{entries: o.Entries, node: o.Node},
		copies:       &copies{dir: o.Dir, reading: semaphore.NewWeighted(2)},
		wakeFollower: wait.NewSignal(),
		wakeLeader:   wait.NewSignal(),
		wakeProver:   wait.NewSignal(),
		claims:       make(map[string]*claim),
		domains:      make(map[string]*name),
		loaded:       make(map[string]loaded),
	}
	if o.Clustered {
		m.locker.replicationDelay = replicationDelay
	}
	m.lookUpDNS = m.judgeRecords
	m.lookUpProof = m.hasProof
	m.dial = new(net.Dialer).DialContext
	m.connect = func(s *setup) caClient { return &acmeClient{m: m, setup: s} }
	return m
}

// Use replaces the settings by those of the listeners.
func (m *Manager) Use(listeners []conf.Listener) {
	defer m.wakeFollower.Send()
	defer m.wakeLeader.Send()
	m.mu.Lock()
	defer m.mu.Unlock()
	plain := slices.ContainsFunc(listeners, func(l conf.Listener) bool { return l.TLS == nil })
	setups, before := m.setups, make(map[string]*name)
	for _, n := range m.own {
		before[n.path] = n
	}
	m.setups, m.own = nil, nil
	named := make(map[string]bool)
	for _, l := range listeners {
		if l.TLS == nil || l.TLS.ACME == nil {
			continue
		}
		s := newSetup(l.TLS.ACME, plain)
		if i := slices.IndexFunc(setups, func(was *setup) bool { return was.hash == s.hash }); i >= 0 {
			s = setups[i]
		} else {
			s.ca = m.connect(s)
		}
		m.setups = append(m.setups, s)
		for _, domain := range s.Domains {
			path := servedPath(s.caID, domain)
			if named[path] {
				continue
			}
			n := before[path]
			if n == nil {
				n = &name{domain: canonical(domain), path: path}
			}
			n.use(s)
			m.readOwnLocked(n)
			m.own = append(m.own, n)
			named[path] = true
		}
	}
	maps.DeleteFunc(m.loaded, func(path string, _ loaded) bool { return !named[path] })
	for _, n := range m.domains {
		if n.setup != m.tenantsLocked() {
			n.use(m.tenantsLocked())
			n.dnsCheckedAt = time.Time{}
		}
	}
}

// tenantsLocked returns the setup for the domains of tenants, or nil.
func (m *Manager) tenantsLocked() *setup {
	if len(m.setups) == 0 {
		return nil
	}
	return m.setups[0]
}

func (m *Manager) tenants() *setup {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.tenantsLocked()
}

// namesLocked yields the own names, and then the domains of tenants.
func (m *Manager) namesLocked(yield func(*name) bool) {
	for _, n := range m.own {
		if !yield(n) {
			return
		}
	}
	for _, n := range m.domains {
		if n.tenant != "" && !yield(n) {
			return
		}
	}
}

const (
	// followEvery is how often the database is read when no other node has announced a change.
	followEvery = 10 * time.Second
	// minScanInterval is the shortest time between two scans of all names.
	minScanInterval = 100 * time.Millisecond
)

// Run keeps the certificates of this node up to date, and orders them while it is the leader, until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { m.proveClaims(ctx) })
	if !m.awaitSettings(ctx) {
		return ctx.Err()
	}
	all.Go(func() { m.followEntries(ctx) })
	all.Go(func() { m.followDatabase(ctx) })
	if m.o.Clustered && wait.Sleep(ctx, joinWait) != nil {
		return ctx.Err()
	}
	defer m.o.Entries.Watch(checkKind, func([]replicated.Change) { m.wakeLeader.Send() })()
	for m.awaitSettings(ctx) {
		if !m.o.Entries.Frozen() { // frozen: another process of this node takes over
			if held, unlock, err := m.locker.lock(ctx, "orders"); err == nil {
				m.lead(held)
				unlock()
			}
		}
		_ = wait.Sleep(ctx, 4*lockPoll) // so that another node can become the leader; the loop checks ctx
	}
	return ctx.Err()
}

// awaitSettings waits until a listener has acme. It returns false when ctx has ended.
func (m *Manager) awaitSettings(ctx context.Context) bool {
	for m.tenants() == nil {
		if wait.For(ctx, m.wakeLeader) != nil {
			break
		}
	}
	return ctx.Err() == nil
}

// followEntries reads the certificates and states of own names when they change, until ctx ends.
func (m *Manager) followEntries(ctx context.Context) {
	arrived := wait.NewSignal()
	for _, kind := range []string{fileKind, partKind, stateKind} {
		defer m.o.Entries.Watch(kind, func([]replicated.Change) { arrived.Send() })()
	}
	arrived.Send()
	clean := time.Tick(24 * time.Hour)
	for {
		select {
		case <-arrived:
			m.mu.Lock()
			for _, n := range m.own {
				m.readOwnLocked(n)
			}
			m.mu.Unlock()
			m.o.Changed()
			m.wakeFollower.Send() // a new wildcard may cover domains of tenants
			m.wakeLeader.Send()
		case <-clean:
			if err := m.storage.clean(); err != nil {
				m.o.Log.Warn("expired certificates not removed", telemetry.KeyError, err)
			}
		case <-ctx.Done():
			return
		}
	}
}
