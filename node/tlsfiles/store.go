// Package tlsfiles has the certificates and CAs that the configuration names, and makes the TLS configurations
// of listeners and of connections to services from them.
package tlsfiles

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/task"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/tls/acme"
	"sluice/tls/certs"
	"sluice/tls/tlsconfig"
)

// Store has the certificates of all TLS listeners and those for services, and the CAs of clients and
// services. It loads each set of files once, and keeps it while the configuration names it.
type Store struct {
	log     *slog.Logger
	Tickets *tlsconfig.Tickets
	ACME    *acme.Manager

	mu      sync.Mutex // guards the fields below
	running bool
	watched map[string]*watchedFiles // by their names and settings
}

// reloader follows files. It is a *certs.Store, *certs.Clients or *certs.CAs.
type reloader interface {
	Run(context.Context) error
	Trouble() error
}

type watchedFiles struct {
	reloader
	watch *task.Task // nil: not started
}

// New returns a store without certificates. Those that a CA has issued are in entries.
func New(doc *conf.Document, entries *replicated.Store, log *slog.Logger) *Store {
	s := &Store{log: log, Tickets: tlsconfig.NewTickets(time.Now()), watched: make(map[string]*watchedFiles)}
	s.ACME = acme.New(acme.Options{
		Entries: entries, Node: doc.Node.Name, Clustered: doc.Cluster != nil, Log: log, Changed: s.refresh,
		Dir: filepath.Join(doc.Node.DataDir, "certificates"), Served: s.served,
	})
	return s
}

// stores yields the stores of certificates by their keys, and holds mu meanwhile.
func (s *Store) stores(yield func(string, *certs.Store) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, files := range s.watched {
		if store, ok := files.reloader.(*certs.Store); ok && !yield(key, store) {
			return
		}
	}
}

// refresh is called when a CA has issued certificates.
func (s *Store) refresh() {
	for _, store := range s.stores {
		store.Refresh()
	}
}

// served returns the names that listeners have certificates for, and when those expire.
func (s *Store) served() map[string]time.Time {
	names := make(map[string]time.Time)
	for key, store := range s.stores {
		if !strings.HasPrefix(key, "client ") {
			for _, e := range store.NotAfter() {
				names[e.Name] = e.ServedUntil
			}
		}
	}
	return names
}

// openLocked returns what follows the files of key. The first call for a key loads them; they are watched from then
// on. The caller holds mu.
func openLocked[T reloader](s *Store, key string, open func() (T, error)) (T, error) {
	if known, ok := s.watched[key]; ok {
		return known.reloader.(T), nil
	}
	opened, err := open()
	if err != nil {
		return opened, err
	}
	files := &watchedFiles{reloader: opened}
	if s.running {
		files.watch = task.Start(files.Run)
	}
	s.watched[key] = files
	return opened, nil
}

// Listener returns a listener's TLS configuration.
func (s *Store) Listener(t conf.TLS) (*tls.Config, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := certs.Options{Logger: s.log}
	if t.ACME != nil {
		if err := acme.Check(*t.ACME); err != nil {
			return nil, fmt.Errorf("acme: %w", err)
		}
		o.Issued = func() []*tls.Certificate { return s.ACME.Certificates(*t.ACME) }
		o.Others = s.ACME.Certificate
	}
	store, err := openLocked(s, certsKey(t), func() (*certs.Store, error) { return certs.Open(t.Certificates, o) })
	if err != nil {
		return nil, err
	}
	fresh := func() *tls.Config { return tlsconfig.Server(t, store.GetCertificate) }
	var config *tls.Config
	if t.Client == nil {
		config = s.Tickets.Config(ticketScope(t), fresh)
	} else {
		clients, err := openLocked(s, clientsKey(t), func() (*certs.Clients, error) {
			return certs.OpenClients(*t.Client, fresh(), certs.Options{Logger: s.log})
		})
		if err != nil {
			return nil, err
		}
		config = &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: clients.Config}
	}
	if t.ACME != nil {
		config = tlsconfig.WithProtocol(config, acme.ALPN, s.ACME.TLSChallengeCertificate)
	}
	return config, nil
}

// adminKey is that of the admin listener's certificate, whose files are chosen at the start and stay.
const adminKey = "admin"

// Admin returns the TLS configuration of the admin listener. It offers HTTP/2, because browsers open only six
// connections without it, and the admin UI has streams.
func (s *Store) Admin(own conf.Certificate) (*tls.Config, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	store, err := openLocked(s, adminKey, func() (*certs.Store, error) {
		return certs.Open([]conf.Certificate{own}, certs.Options{Logger: s.log})
	})
	if err != nil {
		return nil, err
	}
	config := tlsconfig.Server(conf.TLS{}, store.GetCertificate)
	config.NextProtos = []string{"h2", "http/1.1"}
	return config, nil
}

// Service returns the TLS configuration for connections to host.
func (s *Store) Service(t conf.UpstreamTLS, host string) (*tls.Config, error) {
	file := t.CA
	t.CA = "" // tlsconfig would read the file only once
	config, err := tlsconfig.Client(t, host)
	if err == nil {
		err = useBackendTLS(config, t.Backend)
	}
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if file != "" && !t.InsecureSkipVerify {
		cas, err := openLocked(s, caKey(file), func() (*certs.CAs, error) {
			return certs.OpenCAs(file, certs.Options{Logger: s.log})
		})
		if err != nil {
			return nil, err
		}
		tlsconfig.Verify(config, cas.Pool, t.Legacy)
	}
	if t.Cert == "" {
		return config, nil
	}
	own := []conf.Certificate{{Cert: t.Cert, Key: t.Key}}
	store, err := openLocked(s, clientCertKey(t.Cert, t.Key), func() (*certs.Store, error) {
		return certs.Open(own, certs.Options{Logger: s.log, ForClient: true})
	})
	if err != nil {
		return nil, fmt.Errorf("client %w", err)
	}
	store.Present(config)
	return config, nil
}

// Certificates returns the certificates of a listener's configuration that Listener has loaded.
func (s *Store) Certificates(of conf.TLS) *certs.Store {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.watched[certsKey(of)].reloader.(*certs.Store)
}

// ticketScope identifies the listeners among which sessions may be resumed: those with the same TLS
// settings, as far as tlsconfig.Server uses them.
func ticketScope(t conf.TLS) string { return t.MinVersion + certsKey(t) }

func certsKey(t conf.TLS) string {
	if t.ACME == nil {
		return fmt.Sprintf("%q", t.Certificates)
	}
	a := t.ACME // its other settings do not change what is served
	return fmt.Sprintf("%q {%q %q %q %q %q}", t.Certificates, a.Email, a.Domains, a.URL, a.CA, a.EAB)
}

func clientsKey(t conf.TLS) string { return fmt.Sprintf("%s %q", ticketScope(t), *t.Client) }

func clientCertKey(cert, key string) string { return fmt.Sprintf("client %q %q", cert, key) }

func caKey(file string) string { return "CAs " + file }

// Retain removes the certificates that doc does not name.
func (s *Store) Retain(doc *conf.Document) {
	named, scopes := map[string]bool{adminKey: true}, make(map[string]bool)
	for _, l := range doc.Listeners {
		if l.TLS != nil {
			named[certsKey(*l.TLS)], scopes[ticketScope(*l.TLS)] = true, true
			if l.TLS.Client != nil {
				named[clientsKey(*l.TLS)] = true
			}
		}
	}
	for _, service := range doc.Services {
		if t := service.TLS; t != nil {
			named[clientCertKey(t.Cert, t.Key)], named[caKey(t.CA)] = true, true
		}
	}
	if r := doc.Redis; r != nil && r.TLS != nil {
		named[clientCertKey(r.TLS.Cert, r.TLS.Key)], named[caKey(r.TLS.CA)] = true, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Tickets.Retain(func(scope string) bool { return scopes[scope] })
	for key, files := range s.watched {
		if named[key] {
			continue
		}
		delete(s.watched, key)
		if files.watch != nil {
			files.watch.Cancel() // it ends by itself; no caller waits for it
		}
	}
}

// Run watches the files, and rotates the session ticket keys, until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	s.mu.Lock()
	s.running = true
	for _, files := range s.watched {
		files.watch = task.Start(files.Run)
	}
	s.mu.Unlock()

	for range wait.Ticks(ctx, time.Hour) {
		s.Tickets.Rotate(time.Now())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = false
	bounded, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, files := range s.watched {
		if err := files.watch.Stop(bounded); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// Reread loads the files that have changed without waiting for the next poll. It returns which are not in use.
func (s *Store) Reread() (faults []error) {
	s.mu.Lock()
	watched := maps.Clone(s.watched)
	s.mu.Unlock()
	for _, files := range watched {
		switch files := files.reloader.(type) {
		case *certs.Store:
			files.Check()
		case *certs.Clients:
			files.Check()
		case *certs.CAs:
			files.Check()
		}
		if err := files.Trouble(); err != nil {
			faults = append(faults, err)
		}
	}
	return faults
}

// Trouble returns which files are not in use or out of date, or nil.
func (s *Store) Trouble() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []error
	for _, files := range s.watched {
		list = append(list, files.Trouble())
	}
	return telemetry.Troubles(list...)
}

// Expired returns which certificates have expired, or nil. Those of tenants' domains do not count.
func (s *Store) Expired(now time.Time) error {
	var list []error
	for _, store := range s.stores {
		list = append(list, store.Expired(now))
	}
	return telemetry.Troubles(list...)
}

// GivenExpired returns the names of the expired certificates that clients have got lately. The admin listener does not
// count, because customers do not use it.
func (s *Store) GivenExpired(now time.Time) (names []string) {
	for key, store := range s.stores {
		if key != adminKey {
			names = append(names, store.GivenExpired(now)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Expiries returns when the certificates of each name expire.
func (s *Store) Expiries() (all []certs.Expiry) {
	for _, store := range s.stores {
		all = append(all, store.NotAfter()...)
	}
	return all
}

// Collect emits when the certificate of each name expires.
func (s *Store) Collect(emit telemetry.Emit) {
	for _, store := range s.stores {
		store.Collect(emit)
	}
}

// Redis returns the TLS configuration for a connection to Redis at host.
func (s *Store) Redis(t conf.RedisTLS, host string) (*tls.Config, error) {
	return s.Service(conf.UpstreamTLS{
		CA: t.CA, Cert: t.Cert, Key: t.Key, ServerName: t.ServerName, InsecureSkipVerify: t.InsecureSkipVerify,
	}, host)
}
