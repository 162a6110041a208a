package acme

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/telemetry"
)

// loaded is a certificate that was read from the storage.
type loaded struct {
	from []content
	cert *tls.Certificate
}

// Certificates returns the certificates that there are for the settings, in the order of the domains. Until the first
// one of an authority is there, that of another authority stays in use.
func (m *Manager) Certificates(settings conf.ACME) (list []*tls.Certificate) {
	byDomain := sync.OnceValue(m.storage.served)
	for _, o := range ordersOf(settings) {
		cert, _ := m.load(o)
		if cert == nil {
			cert = m.storage.latest(byDomain()[domainOf(o.path)])
		}
		if cert != nil {
			list = append(list, cert)
		}
	}
	return list
}

// served returns the files with certificates of all authorities by domain.
func (s *storage) served() map[string][]file {
	all := make(map[string][]file)
	for _, f := range s.files() {
		if strings.HasSuffix(f.Path, servedName) {
			all[domainOf(f.Path)] = append(all[domainOf(f.Path)], f)
		}
	}
	return all
}

// keepExpired is how long an expired certificate is kept. It is that of a domain that is configured no more, or the
// authority fails.
const keepExpired = 30 * 24 * time.Hour

// clean removes the files of certificates that have expired long ago. Any number of nodes may do that at the same time.
func (s *storage) clean() error {
	for _, files := range s.served() {
		for _, f := range files {
			cert := s.latest([]file{f})
			if cert == nil || time.Since(cert.Leaf.NotAfter) < keepExpired {
				continue
			}
			if err := s.Delete(context.Background(), path.Dir(f.Path)); err != nil && !errors.Is(err, replicated.ErrFrozen) {
				return err
			}
		}
	}
	return nil
}

// domainOf returns the part of a served certificate's path that stands for the domain.
func domainOf(served string) string { return path.Base(path.Dir(served)) }

// latest returns the certificate that expires last, or nil.
func (s *storage) latest(files []file) (latest *tls.Certificate) {
	for _, f := range files {
		text, err := s.read(f)
		if err != nil {
			continue
		}
		cert, err := tls.X509KeyPair(text, text)
		if err == nil && (latest == nil || latest.Leaf.NotAfter.Before(cert.Leaf.NotAfter)) {
			latest = &cert
		}
	}
	return latest
}

// load reads a certificate if it has changed. While the new one is incomplete, it returns the one before and an error.
func (m *Manager) load(o order) (*tls.Certificate, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	known := m.loaded[o.path]
	f, ok := m.storage.file(o.path)
	if !ok || slices.Equal(f.Contents, known.from) {
		return known.cert, nil
	}
	text, err := m.storage.read(f)
	if err != nil {
		return known.cert, err
	}
	cert, err := tls.X509KeyPair(text, text)
	if err != nil {
		return known.cert, fmt.Errorf("the certificate of %s: %w", o.domain, err)
	}
	m.loaded[o.path] = loaded{f.Contents, &cert}
	return &cert, nil
}

// certificate returns the certificate that was loaded last, or nil.
func (m *Manager) certificate(o order) *tls.Certificate {
	m.mu.Lock()
	known := m.loaded[o.path]
	m.mu.Unlock()
	if known.cert == nil {
		known.cert, _ = m.load(o)
	}
	return known.cert
}

// Renews reports whether the certificate for a name comes from an authority and its renewal is not overdue.
func (m *Manager) Renews(name string) bool {
	return slices.ContainsFunc(*m.orders.Load(), func(o order) bool {
		if o.domain != name {
			return false
		}
		cert := m.certificate(o)
		return cert != nil && time.Now().Before(renewal(cert.Leaf))
	})
}

// Collect emits how many orders have succeeded and failed on this node.
func (m *Manager) Collect(emit telemetry.Emit) {
	emit("sluice_acme_orders_total", float64(m.issued.Load()), "issued")
	emit("sluice_acme_orders_total", float64(m.failed.Load()), "failed")
}
