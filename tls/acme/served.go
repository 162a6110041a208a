package acme

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/humanize"
	"sluice/internal/must"
)

// servedName ends the path of a certificate that nodes serve: the chain and then its key, in one file, so that the two
// always match.
const servedName = "/served.pem"

var pathSafe = strings.NewReplacer("*", "wildcard_", ":", "-")

func servedPath(caID, domain string) string {
	return "certificates/" + caID + "/" + pathSafe.Replace(canonical(domain)) + servedName
}

// loaded is a certificate that was read from the storage.
type loaded struct {
	from []content
	cert *tls.Certificate
}

// Certificates returns the certificates that there are for the settings, in the order of the domains. Until the first
// one of a CA is there, that of another CA stays in use.
func (m *Manager) Certificates(settings conf.ACME) (list []*tls.Certificate) {
	byDomain := sync.OnceValue(m.storage.served)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, domain := range settings.Domains {
		path := servedPath(caIDOf(&settings), domain)
		cert := m.loadLocked(path)
		if cert == nil {
			cert = m.storage.latest(byDomain()[domainOf(path)])
		}
		if cert != nil {
			list = append(list, cert)
		}
	}
	return list
}

// served returns the files with certificates of all CAs by domain.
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
// CA fails.
const keepExpired = 30 * 24 * time.Hour

// clean removes the files of certificates that have expired long ago. Any number of nodes may do that at the same time.
func (s *storage) clean() error {
	for _, files := range s.served() {
		for _, f := range files {
			cert := parse(s.read(f))
			if cert == nil || time.Since(cert.Leaf.NotAfter) < keepExpired {
				continue
			}
			if err := s.remove(path.Dir(f.Path)); err != nil && !errors.Is(err, replicated.ErrFrozen) {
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
		if cert := parse(s.read(f)); cert != nil && (latest == nil || latest.Leaf.NotAfter.Before(cert.Leaf.NotAfter)) {
			latest = cert
		}
	}
	return latest
}

// loadLocked reads a certificate if it has changed. While the new one is incomplete, it returns the one before, or nil.
func (m *Manager) loadLocked(path string) *tls.Certificate {
	if f, ok := m.storage.file(path); ok && !slices.Equal(f.Contents, m.loaded[path].from) {
		if cert := parse(m.storage.read(f)); cert != nil {
			m.loaded[path] = loaded{f.Contents, cert}
		}
	}
	return m.loaded[path].cert
}

// readOwnLocked reads the certificate and the state of an own name from the entries.
func (m *Manager) readOwnLocked(n *name) {
	if cert := m.loadLocked(n.path); cert != nil {
		n.cert = describe(cert.Leaf, n.setup.caID, cert.Leaf.NotBefore)
	}
	var read state
	if e, ok := m.o.Entries.Get(stateKind, hashOf(n.path)); ok && json.Unmarshal(e.Value, &read) == nil {
		n.state = read
	}
}

// saveOwnState writes the state of an own name to the entries. It shortens reasons that do not fit.
func (m *Manager) saveOwnState(n *name) error {
	const room = replicated.MaxValueLen
	s := n.state
	for most := room; s.Failure != nil && most > 0 && len(must.JSON(s)) > room; most -= 16 {
		f := *s.Failure
		f.First, f.Last = humanize.Shorten(f.First, most), humanize.Shorten(f.Last, most/2)
		s.Failure = &f
	}
	return m.o.Entries.Set(stateKind, hashOf(n.path), must.JSON(s),
		latest(time.Now(), n.cert.NotAfter).Add(keepExpired))
}
