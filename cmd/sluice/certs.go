package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/cmd/sluice/acme"
	"sluice/conf"
	"sluice/internal/task"
	"sluice/telemetry"
	"sluice/tls/certs"
	"sluice/tls/tlsconfig"
)

// certStore has the certificates of all TLS listeners and those for services, and the authorities of clients and
// services. It loads each set of files once, and keeps it while the configuration names it.
type certStore struct {
	log     *slog.Logger
	tickets *tlsconfig.Tickets
	acme    *acme.Manager

	mu      sync.Mutex // guards the fields below
	running bool
	watched map[string]*watchedFiles // by their names and settings
}

// reloader follows files. It is a *certs.Store, *certs.Clients or *certs.Authorities.
type reloader interface{ Run(context.Context) error }

type watchedFiles struct {
	reloader
	watch *task.Task // nil: not started
}

// newCertStore returns a store without certificates. Those that an authority has issued are in entries.
func newCertStore(doc *conf.Document, entries *replicated.Store, log *slog.Logger) *certStore {
	c := &certStore{log: log, tickets: tlsconfig.NewTickets(time.Now()), watched: make(map[string]*watchedFiles)}
	c.acme = acme.New(acme.Options{
		Entries: entries, Node: doc.Node.Name, Clustered: doc.Cluster != nil, Log: log, Changed: c.refresh,
	})
	return c
}

// refresh is called when an authority has issued certificates.
func (c *certStore) refresh() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, files := range c.watched {
		if store, ok := files.reloader.(*certs.Store); ok {
			if err := store.Refresh(); err != nil {
				c.log.Warn("certificates not replaced", telemetry.KeyError, err)
			}
		}
	}
}

// openLocked returns what follows the files of key. The first call for a key loads them; they are watched from then
// on. The caller holds mu.
func openLocked[T reloader](c *certStore, key string, open func() (T, error)) (T, error) {
	if known, ok := c.watched[key]; ok {
		return known.reloader.(T), nil
	}
	opened, err := open()
	if err != nil {
		return opened, err
	}
	files := &watchedFiles{reloader: opened}
	if c.running {
		files.watch = task.Start(files.Run)
	}
	c.watched[key] = files
	return opened, nil
}

// config returns a listener's TLS configuration.
func (c *certStore) config(t conf.TLS) (*tls.Config, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	o := certs.Options{Logger: c.log}
	if t.ACME != nil {
		if err := acme.Check(*t.ACME); err != nil {
			return nil, fmt.Errorf("acme: %w", err)
		}
		o.Issued = func() []*tls.Certificate { return c.acme.Certificates(*t.ACME) }
	}
	store, err := openLocked(c, certsKey(t), func() (*certs.Store, error) { return certs.Open(t.Certificates, o) })
	if err != nil {
		return nil, err
	}
	fresh := func() *tls.Config { return tlsconfig.Server(t, store.GetCertificate) }
	var config *tls.Config
	if t.Client == nil {
		config = c.tickets.Config(ticketScope(t), fresh)
	} else {
		clients, err := openLocked(c, clientsKey(t), func() (*certs.Clients, error) {
			return certs.OpenClients(*t.Client, fresh(), certs.Options{Logger: c.log})
		})
		if err != nil {
			return nil, err
		}
		config = &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: clients.Config}
	}
	if t.ACME != nil {
		config = tlsconfig.WithProtocol(config, acme.ALPN, c.acme.AnswerTLS)
	}
	return config, nil
}

// upstream returns the TLS configuration for connections to host.
func (c *certStore) upstream(t conf.UpstreamTLS, host string) (*tls.Config, error) {
	file := t.CA
	t.CA = "" // tlsconfig would read the file only once
	config, err := tlsconfig.Client(&t, host)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if file != "" && !t.InsecureSkipVerify {
		authorities, err := openLocked(c, authoritiesKey(file), func() (*certs.Authorities, error) {
			return certs.OpenAuthorities(file, certs.Options{Logger: c.log})
		})
		if err != nil {
			return nil, err
		}
		tlsconfig.Verify(config, authorities.Pool, t.Legacy)
	}
	if t.Cert == "" {
		return config, nil
	}
	own := []conf.Certificate{{Cert: t.Cert, Key: t.Key}}
	store, err := openLocked(c, clientCertKey(t.Cert, t.Key), func() (*certs.Store, error) {
		return certs.Open(own, certs.Options{Logger: c.log, ForClient: true})
	})
	if err != nil {
		return nil, fmt.Errorf("client %w", err)
	}
	store.Present(config)
	return config, nil
}

// store returns the certificates of a listener's configuration that config has loaded.
func (c *certStore) store(of conf.TLS) *certs.Store {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.watched[certsKey(of)].reloader.(*certs.Store)
}

// ticketScope identifies the listeners among which sessions may be resumed: those with the same TLS
// settings, as far as tlsconfig.Server uses them.
func ticketScope(t conf.TLS) string { return t.MinVersion + certsKey(t) }

func certsKey(t conf.TLS) string {
	if t.ACME == nil {
		return fmt.Sprintf("%q", t.Certificates)
	}
	return fmt.Sprintf("%q %q", t.Certificates, *t.ACME)
}

func clientsKey(t conf.TLS) string { return fmt.Sprintf("%s %q", ticketScope(t), *t.Client) }

func clientCertKey(cert, key string) string { return fmt.Sprintf("client %q %q", cert, key) }

func authoritiesKey(file string) string { return "authorities " + file }

// retain removes the certificates that doc does not name.
func (c *certStore) retain(doc *conf.Document) {
	named, scopes := make(map[string]bool), make(map[string]bool)
	for _, l := range doc.Listeners {
		if l.TLS != nil {
			named[certsKey(*l.TLS)], scopes[ticketScope(*l.TLS)] = true, true
			if l.TLS.Client != nil {
				named[clientsKey(*l.TLS)] = true
			}
		}
	}
	for _, s := range doc.Services {
		if s.TLS != nil {
			named[clientCertKey(s.TLS.Cert, s.TLS.Key)], named[authoritiesKey(s.TLS.CA)] = true, true
		}
	}
	if r := doc.Redis; r != nil && r.TLS != nil {
		named[clientCertKey(r.TLS.Cert, r.TLS.Key)], named[authoritiesKey(r.TLS.CA)] = true, true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tickets.Retain(func(scope string) bool { return scopes[scope] })
	for key, files := range c.watched {
		if named[key] {
			continue
		}
		delete(c.watched, key)
		if files.watch != nil {
			files.watch.Cancel() // it ends by itself; no caller waits for it
		}
	}
}

// Run watches the files, and rotates the session ticket keys, until ctx ends.
func (c *certStore) Run(ctx context.Context) error {
	c.mu.Lock()
	c.running = true
	for _, files := range c.watched {
		files.watch = task.Start(files.Run)
	}
	c.mu.Unlock()

	hourly := time.NewTicker(time.Hour)
	defer hourly.Stop()
	for ctx.Err() == nil {
		select {
		case now := <-hourly.C:
			c.tickets.Rotate(now)
		case <-ctx.Done():
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = false
	bounded, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, files := range c.watched {
		if err := files.watch.Stop(bounded); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// collect emits when the certificate of each name expires.
func (c *certStore) collect(emit telemetry.Emit) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, files := range c.watched {
		if store, ok := files.reloader.(*certs.Store); ok {
			store.Collect(emit)
		}
	}
}
