package acme

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/task"
	"sluice/telemetry"
)

const (
	checkEvery = time.Minute // how often certificates are checked, at least
	atOnce     = 4           // how many are ordered at the same time

	// joinWait is how long a node of a cluster waits before its first order, until it has the entries of the others.
	// A node without data must not order what they have: Let's Encrypt issues five certificates for a name in a week.
	joinWait = 5 * time.Second
)

// Options configure a Manager.
type Options struct {
	Entries   *replicated.Store
	Node      string // the name of this node
	Clustered bool
	Log       *slog.Logger
	Changed   func() // called when certificates may have changed
}

// Manager obtains and renews the certificates that a configuration names. It is safe for concurrent use.
type Manager struct {
	o       Options
	storage *storage
	issuer  func(order) certmagic.Issuer
	issued  atomic.Uint64
	failed  atomic.Uint64

	orders   atomic.Pointer[[]order]
	hasPlain atomic.Bool   // a listener without TLS can answer HTTP challenges
	wake     chan struct{} // signals Run that the settings have changed, or that an order has ended
	active   sync.Map      // the paths of orders that are running

	mu     sync.Mutex
	loaded map[string]loaded // guarded by mu; by path
}

// New returns a Manager without settings.
func New(o Options) *Manager {
	l := &locker{entries: o.Entries, node: o.Node, held: make(map[string]*task.Task)}
	if o.Clustered {
		l.settle = settle
	}
	m := &Manager{o: o, storage: &storage{l, o.Entries}, wake: make(chan struct{}, 1), loaded: make(map[string]loaded)}
	m.issuer = func(o order) certmagic.Issuer { return authority{m, o} }
	m.orders.Store(new([]order))
	return m
}

// Use replaces the certificates that are managed by those of the listeners.
func (m *Manager) Use(listeners []conf.Listener) {
	var all []order
	plain := false
	for _, l := range listeners {
		if l.TLS == nil {
			plain = true
		} else if l.TLS.ACME != nil {
			all = append(all, ordersOf(*l.TLS.ACME)...)
		}
	}
	m.hasPlain.Store(plain)
	m.orders.Store(&all)
	m.mu.Lock()
	maps.DeleteFunc(m.loaded, func(path string, _ loaded) bool {
		return !slices.ContainsFunc(all, func(o order) bool { return o.path == path })
	})
	m.mu.Unlock()
	signal(m.wake)
}

// signal wakes the receiver, unless a signal is waiting already.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// order is a certificate to be obtained or renewed.
type order struct {
	settings conf.ACME
	domain   string // in lower case
	path     string // of the certificate that nodes serve
	failure  string // key of the Failure; it depends on all settings, so that a change of them brings the next try at once
}

// servedName ends the path of a certificate that nodes serve: the chain and then its key, in one file, so that the two
// always match.
const servedName = "/served.pem"

func ordersOf(settings conf.ACME) []order {
	all, hash := make([]order, len(settings.Domains)), hashOf(fmt.Sprintf("%q %s", settings, settings.EAB.MACKey.Reveal()))
	for i, domain := range settings.Domains {
		domain = strings.ToLower(domain)
		all[i] = order{settings, domain, certmagic.StorageKeys.CertsSitePrefix(issuerKey(settings), domain) + servedName, hashOf(hash + domain)}
	}
	return all
}

// Run obtains certificates that are missing and renews them in time, until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	for len(*m.orders.Load()) == 0 {
		select {
		case <-m.wake:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if m.o.Clustered && sleep(ctx, joinWait) != nil {
		return ctx.Err()
	}
	// certmagic needs a cache, which stays empty: package certs has the certificates.
	cache := certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return nil, errors.New("not cached") },
		Logger:           zap.NewNop(),
	})
	defer cache.Stop()
	arrived := make(chan struct{}, 1)
	for _, kind := range []string{fileKind, partKind} {
		defer m.o.Entries.Watch(kind, func([]replicated.Change) { signal(arrived) })()
	}
	var running errgroup.Group
	running.SetLimit(atOnce)
	defer running.Wait() //nolint:errcheck // none returns an error
	clean := time.NewTicker(24 * time.Hour)
	defer clean.Stop()
	for {
		next := time.NewTimer(m.startDue(ctx, cache, &running))
		select {
		case <-arrived:
			for _, o := range *m.orders.Load() {
				m.load(o)
			}
			m.o.Changed()
		case <-m.wake:
		case <-next.C:
		case <-clean.C:
			if err := m.storage.clean(); err != nil {
				m.o.Log.Warn("expired certificates not removed", telemetry.KeyError, err)
			}
		case <-ctx.Done():
			return ctx.Err()
		}
		next.Stop()
	}
}

// startDue starts the orders that are due, and returns how long it takes until the next one is.
func (m *Manager) startDue(ctx context.Context, cache *certmagic.Cache, running *errgroup.Group) time.Duration {
	wait := checkEvery
	if m.o.Entries.Frozen() {
		return wait // another process of this node has taken over
	}
	for _, o := range *m.orders.Load() {
		if until := time.Until(m.due(o)); until > 0 {
			wait = min(wait, until)
			continue
		}
		if _, busy := m.active.LoadOrStore(o.path, true); busy {
			continue
		}
		if !running.TryGo(func() error {
			defer signal(m.wake)
			defer m.active.Delete(o.path)
			m.run(ctx, cache, o)
			return nil
		}) {
			m.active.Delete(o.path)
			break // the end of an order wakes Run
		}
	}
	return wait
}

// due returns when a certificate must be ordered.
func (m *Manager) due(o order) (at time.Time) {
	if cert := m.certificate(o); cert != nil {
		at = renewal(cert.Leaf)
	}
	if f, failed := m.failure(o); failed && at.Before(f.Next) {
		at = f.Next
	}
	return at
}

// renewal returns when a third of a certificate's life is left. certmagic renews it after the same moment, and counts
// the last second, too.
func renewal(leaf *x509.Certificate) time.Time {
	end := leaf.NotAfter.Add(time.Second)
	life := float64(end.Sub(leaf.NotBefore))
	return end.Add(-time.Duration(life * certmagic.DefaultRenewalWindowRatio)).Add(time.Millisecond)
}

// run orders a certificate, unless another node has done that, and records the result.
func (m *Manager) run(ctx context.Context, cache *certmagic.Cache, o order) {
	began := time.Now()
	err := m.obtain(ctx, cache, o)
	if cert := m.certificate(o); err == nil && cert != nil && renewal(cert.Leaf).Before(began) {
		err = errors.New("the new certificate should have been renewed already: compare the clocks of this node and the authority")
	}
	switch {
	case err == nil:
		if _, failed := m.failure(o); failed {
			err = m.o.Entries.Delete(failureKind, o.failure)
		}
		if err != nil {
			m.o.Log.Warn("the end of a failure is not known to other nodes", telemetry.KeyError, err)
		}
	case ctx.Err() == nil && !errors.Is(err, errNotDue) && !errors.Is(err, replicated.ErrFrozen):
		m.fail(ctx, o, err)
	}
}

// errNotDue ends an order that had to wait for another node. That one has renewed the certificate, or has just failed.
var errNotDue = errors.New("the certificate is not due any more")

func (m *Manager) obtain(ctx context.Context, cache *certmagic.Cache, o order) error {
	issuer := m.issuer(o)
	recheck := func(_ context.Context, event string, _ map[string]any) error {
		if event != "cert_obtaining" {
			return nil
		}
		if _, err := m.load(o); err == nil && time.Now().Before(m.due(o)) {
			return errNotDue
		}
		return nil
	}
	config := certmagic.New(cache, certmagic.Config{
		OnEvent: recheck,
		Storage: m.storage, Issuers: []certmagic.Issuer{issuer}, DisableStorageCheck: true, DisableARI: true, Logger: zap.NewNop(),
	})
	if err := config.RenewCertSync(ctx, o.domain, false); err != nil { // also obtains the first one
		return err
	}
	keys, id := certmagic.StorageKeys, issuer.IssuerKey()
	if err := m.storage.join(o.path, keys.SiteCert(id, o.domain), keys.SitePrivateKey(id, o.domain)); err != nil {
		return err
	}
	_, err := m.load(o)
	return err
}
