package acme

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/tenant/store"
)

// UseDatabase names the database with the certificates of tenants. It is called once, before anything runs. db may be
// nil.
func (m *Manager) UseDatabase(db *store.Store) { m.db, m.copies.db = db, db }

// UseObjects applies the domains among objects of the database. If all is true, there are no others; else an object
// without a body was deleted. Calls must not overlap.
func (m *Manager) UseObjects(objects []store.Object, all bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.useClaimsLocked(objects, all)
	tenants, gone := make(map[string]string), make(map[string]bool)
	if all {
		for domain := range m.domains {
			gone[domain] = true
		}
		m.replaced, m.syncedAt = true, time.Time{}
	}
	for _, o := range objects {
		if o.Kind != store.KindDomain {
			continue
		}
		if o.Body == nil {
			delete(tenants, o.ID)
			gone[o.ID] = true
			continue
		}
		delete(gone, o.ID)
		d, err := store.Parse[store.Domain](o)
		if err != nil {
			m.o.Log.Error("a policy cannot be used; the previous one stays", "domain", o.ID, telemetry.KeyError, err)
			continue
		}
		n := m.domainLocked(d.Name)
		n.assign(d)
		n.dnsCheckedAt = time.Time{}
		tenants[d.Name] = d.Tenant
	}
	if len(tenants)+len(gone) == 0 && !all {
		return
	}
	var removed []string
	for domain := range gone {
		if n := m.domains[domain]; n != nil {
			n.tenant = ""
			n.copied = ""
			removed = append(removed, domain)
		}
	}
	if all || len(removed) > 0 {
		m.hasStaleCopies = true
	}
	m.Domains.Change(tenants, removed)
	m.wakeFollower.Send()
}

// domainLocked returns the name for a domain, and makes it if there is none.
func (m *Manager) domainLocked(domain string) *name {
	n := m.domains[domain]
	if n == nil {
		n = &name{domain: domain}
		n.use(m.tenantsLocked())
		m.domains[domain] = n
	}
	return n
}

// findLocked returns the domain of a tenant or the own name, or nil.
func (m *Manager) findLocked(domain string) *name {
	if n := m.domains[domain]; n != nil && n.tenant != "" {
		return n
	}
	if i := slices.IndexFunc(m.own, func(n *name) bool { return n.domain == domain }); i >= 0 {
		return m.own[i]
	}
	return nil
}

// announce tells all nodes that a row has changed.
func (m *Manager) announce() {
	_ = m.o.Entries.Set(changeKind, "rows", nil, time.Now().Add(time.Minute)) // otherwise they see it a little later
	m.wakeFollower.Send()
}

// followDatabase keeps the rows in memory and the copies on disk up to date, until ctx ends.
func (m *Manager) followDatabase(ctx context.Context) {
	if m.db == nil {
		return
	}
	defer m.o.Entries.Watch(changeKind, func([]replicated.Change) { m.wakeFollower.Send() })()
	for warned := false; wait.Sleep(ctx, minScanInterval) == nil; {
		var again <-chan time.Time
		m.removeStaleCopies()
		if !m.Domains.Empty() {
			again = time.After(followEvery)
			m.cover()
			err := m.sync(ctx)
			m.wakeLeader.Send()
			if err == nil {
				err = m.copyAll(ctx)
			}
			// The store reports a database that is down.
			failed := err != nil && ctx.Err() == nil && !errors.Is(err, store.ErrDown)
			if failed && !warned {
				m.o.Log.Warn("certificates of tenants are not copied to this node", telemetry.KeyError, err)
			}
			warned = failed
		}
		select {
		case <-m.wakeFollower:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// sync reads the rows that have changed.
func (m *Manager) sync(ctx context.Context) error {
	m.syncMu.Lock()
	defer m.syncMu.Unlock()
	began := time.Now()
	m.mu.Lock()
	if m.replaced {
		m.replaced, m.cursor = false, 0
		for _, n := range m.domains {
			n.resetRow(0)
		}
	}
	m.mu.Unlock()
	for {
		rows, err := m.db.CertificatesAfter(ctx, m.cursor)
		if err != nil {
			return err
		}
		m.mu.Lock()
		for _, row := range rows {
			m.domainLocked(row.Name).read(row)
			m.cursor = row.Revision
		}
		if len(rows) == 0 && !m.replaced {
			m.syncedAt = began
		}
		m.mu.Unlock()
		if len(rows) == 0 {
			return nil
		}
	}
}

// read takes a row, unless a later one is known. A row that cannot be read counts as missing, and is found out anew.
func (n *name) read(row store.Certificate) {
	if row.Revision < n.row {
		return
	}
	n.resetRow(row.Revision)
	_ = json.Unmarshal(row.Issued, &n.cert)
	_ = json.Unmarshal(row.State, &n.state)
}

// resetRow makes the name that of an empty row with this revision.
func (n *name) resetRow(revision int64) {
	n.row = revision
	n.cert = certInfo{}
	n.state = state{}
}

// coverMargin is how long before a certificate file expires the domains that it serves get certificates of their own.
const coverMargin = 7 * 24 * time.Hour

// coveredBy returns whether the listeners serve a domain without a certificate of its own.
func (m *Manager) coveredBy() func(domain string) bool {
	lasting, soon := make(map[string]bool), time.Now().Add(coverMargin)
	for name, expires := range m.o.Served() {
		lasting[name] = expires.After(soon)
	}
	m.mu.Lock()
	for _, n := range m.own {
		lasting[n.domain] = true
	}
	m.mu.Unlock()
	return func(domain string) bool {
		_, parent, _ := strings.Cut(domain, ".")
		return lasting[domain] || lasting["*."+parent]
	}
}

// cover marks the domains that need no certificate of their own.
func (m *Manager) cover() {
	covered := m.coveredBy()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, n := range m.domains {
		n.covered = covered(n.domain)
	}
}

// copyAll copies the certificates that this node does not have from the database.
func (m *Manager) copyAll(ctx context.Context) error {
	missing := make(map[*name]certInfo)
	m.mu.Lock()
	for _, n := range m.domains {
		if n.tenant != "" && n.copied != n.cert.ID && n.cert.ID != "" {
			missing[n] = n.cert
		}
	}
	m.mu.Unlock()
	for n, cert := range missing {
		m.copies.expect(n.domain, cert.At)
	}
	for n, cert := range missing {
		if err := m.copies.fetch(ctx, n.domain, cert.At); err != nil {
			return err
		}
		m.mu.Lock()
		if n.tenant != "" {
			n.copied = cert.ID
		}
		m.mu.Unlock()
	}
	return nil
}

// removeStaleCopies deletes the copies for domains that were removed.
func (m *Manager) removeStaleCopies() {
	m.mu.Lock()
	if !m.hasStaleCopies {
		m.mu.Unlock()
		return
	}
	var domains []string
	for n := range m.namesLocked {
		domains = append(domains, n.domain)
	}
	m.hasStaleCopies = false
	m.mu.Unlock()
	m.copies.retain(domains)
}

// Certificate returns the certificate for the domain of a tenant, or nil. It is called during handshakes.
func (m *Manager) Certificate(serverName string) *tls.Certificate {
	d, ok := m.Domains.Find(serverName)
	if !ok {
		return nil
	}
	return m.copies.get(d.Name)
}
