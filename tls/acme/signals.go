package acme

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/telemetry"
	"sluice/tenant/store"
)

// Failure describes a name whose last tries have failed.
type Failure struct {
	Domain string
	Tries  int
}

const (
	// maxSignals is how many domains of tenants have an alert of one kind. When a CA fails, thousands would.
	maxSignals = 20
	// givenUpAlert is how long a domain that was given up has an alert.
	givenUpAlert = 24 * time.Hour
)

// Signals returns the names whose orders fail, and the domains that were given up lately.
func (m *Manager) Signals() (failures []Failure, givenUp []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	var ofTenants []Failure
	for n := range m.namesLocked {
		v := n.view()
		switch _, wanted := v.due(now); {
		case wanted && v.failing() && v.own():
			failures = append(failures, Failure{v.domain, v.state.Failure.Tries})
		case wanted && v.failing():
			ofTenants = append(ofTenants, Failure{v.domain, v.state.Failure.Tries})
		case v.managed() && now.Before(v.state.DNS.GivenUp.Add(givenUpAlert)):
			givenUp = append(givenUp, v.domain)
		}
	}
	slices.SortFunc(ofTenants, func(a, b Failure) int { return strings.Compare(a.Domain, b.Domain) })
	slices.Sort(givenUp)
	return append(failures, ofTenants[:min(len(ofTenants), maxSignals)]...), givenUp[:min(len(givenUp), maxSignals)]
}

// Trouble returns an error while orders for own names fail.
func (m *Manager) Trouble() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var failing []name
	for _, n := range m.own {
		if v := n.view(); v.failing() {
			failing = append(failing, v)
		}
	}
	if len(failing) == 0 {
		return nil
	}
	f, more := failing[0].state.Failure, ""
	if len(failing) > 1 {
		more = fmt.Sprintf(" (and for %d more domains)", len(failing)-1)
	}
	return fmt.Errorf("no certificate for %s%s: %s; next try at %s", failing[0].domain, more, f.reason(),
		latest(f.Next, m.rateLimits.notBefore(&failing[0], time.Now())).UTC().Format(time.RFC3339))
}

// Renews reports whether the certificate for an own name comes from a CA and its renewal is not overdue.
func (m *Manager) Renews(domain string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.own, func(n *name) bool {
		v := n.view()
		return v.domain == domain && time.Now().Before(v.renewal())
	})
}

// count returns the number of tenants' domains by status.
func (m *Manager) count(now time.Time) map[string]int {
	counts := map[string]int{
		store.DomainWaiting: 0, store.DomainQueued: 0, store.DomainFailed: 0, store.DomainActive: 0, store.DomainGivenUp: 0,
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for n := range m.namesLocked {
		if v := n.view(); !v.own() {
			counts[v.status(now)]++
		}
	}
	return counts
}

// Collect emits how many orders have succeeded and failed on this node, and how many domains tenants have.
func (m *Manager) Collect(emit telemetry.Emit) {
	emit("sluice_acme_orders_total", float64(m.issued.Load()), "issued")
	emit("sluice_acme_orders_total", float64(m.failed.Load()), "failed")
	if !m.Domains.Empty() {
		for status, n := range m.count(time.Now()) {
			emit("sluice_domains", float64(n), status)
		}
	}
}
