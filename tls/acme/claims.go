package acme

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/tenant/store"
	"sluice/tls/acmedns"
)

// claim is a tenant's claim to a domain, with what this node has found out about it.
type claim struct {
	store.DomainClaim
	checkedAt time.Time
	failure   error // of the last check; ErrTaken if the proof is there
}

// ErrTaken says that a tenant has proven a domain that it cannot have.
var ErrTaken = errors.New("the domain is not available")

// UseProofResolvers names the DNS servers that are asked for proofs. Without any, they are those of acme.
func (m *Manager) UseProofResolvers(servers []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.proofResolvers = servers
}

// useClaimsLocked is [Manager.UseObjects] for claims.
func (m *Manager) useClaimsLocked(objects []store.Object, all bool) {
	if all {
		clear(m.claims)
	}
	for _, o := range objects {
		if o.Kind != store.KindDomainClaim {
			continue
		}
		delete(m.claims, o.ID)
		if c, err := store.Parse[store.DomainClaim](o); err == nil { // else it was deleted
			m.claims[o.ID] = &claim{DomainClaim: c, checkedAt: time.Now()}
			m.wakeProver.Send()
		}
	}
}

// maxConcurrentProofs is how many claims a node checks at once.
const maxConcurrentProofs = 8

// proveClaims looks for the proofs of claims until ctx ends. Every node does that, because there is no leader without
// acme. The database lets one of them make the domain.
func (m *Manager) proveClaims(ctx context.Context) {
	for wait.Sleep(ctx, time.Second) == nil {
		due, remaining := m.dueClaims(time.Now())
		var checks errgroup.Group
		checks.SetLimit(maxConcurrentProofs)
		for _, c := range due {
			checks.Go(func() error {
				if err := m.Prove(ctx, c); err != nil {
					m.o.Log.Debug("a claim to a domain is not proven", "domain", c.Name, telemetry.KeyError, err)
				}
				return nil
			})
		}
		_ = checks.Wait() // none fails
		if !remaining {
			_ = wait.For(ctx, m.wakeProver) // the loop checks ctx
		}
	}
}

// dueClaims returns the claims that are to be checked now, and whether there are any at all.
func (m *Manager) dueClaims(now time.Time) (due []store.DomainClaim, remaining bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.claims {
		if now.Sub(c.checkedAt) >= eagerInterval(now.Sub(c.UpdatedAt)) {
			c.checkedAt = now
			due = append(due, c.DomainClaim)
		}
	}
	return due, len(m.claims) > 0
}

// Prove asks DNS for the proof of a claim. If it is there, the tenant gets the domain. A claim that has expired is
// removed. It is no error that the proof is missing, or that the claim is gone.
func (m *Manager) Prove(ctx context.Context, c store.DomainClaim) error {
	err := m.prove(ctx, c)
	if errors.Is(err, store.ErrChanged) || errors.Is(err, store.ErrAbsent) {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if known := m.claims[c.ID()]; known != nil {
		known.failure = err
	}
	return err
}

func (m *Manager) prove(ctx context.Context, c store.DomainClaim) error {
	now := time.Now()
	if !now.Before(c.Expires) {
		_, err := m.db.Put(ctx, ownEntry("the claim has expired"), c.Revision, store.KindDomainClaim, c.ID(), nil)
		return err
	}
	proven, err := m.lookUpProof(ctx, acmedns.Proof(c.Name, c.Token))
	if !proven {
		return err
	}
	if err := m.Admit(store.Domain{Name: c.Name, Tenant: c.Tenant}); err != nil {
		return fmt.Errorf("%w: it %w", ErrTaken, err)
	}
	return m.db.Change(ctx, ownEntry("the tenant has proven its claim"), func(tx *store.Tx) error {
		if _, err := tx.Put(c.Revision, store.KindDomainClaim, c.ID(), nil); err != nil {
			return err
		}
		was, err := store.Parse[store.Domain](tx.Get(store.KindDomain, c.Name))
		exists := err == nil
		switch {
		case exists && was.Tenant == c.Tenant: // an operator has added it meanwhile
			return nil
		case exists && m.Status(was) != store.DomainGivenUp:
			return fmt.Errorf("%w: it belongs to the tenant %s", ErrTaken, was.Tenant)
		}
		d := store.Domain{Tenant: c.Tenant, Proven: now.UTC().Truncate(time.Second)}
		_, err = tx.Put(store.AnyRevision, store.KindDomain, c.Name, must.JSON(d))
		return err
	})
}

// ownEntry returns the entry in the audit log for a change that no operator has made.
func ownEntry(reason string) store.Entry {
	return store.Entry{Time: time.Now(), Operator: "sluice", Action: "check DNS", Status: http.StatusOK, Reason: reason}
}

// hasProof asks DNS for a record.
func (m *Manager) hasProof(ctx context.Context, record acmedns.Record) (bool, error) {
	m.mu.Lock()
	resolver := acmedns.Resolver{Servers: m.proofResolvers}
	if s := m.tenantsLocked(); s != nil && len(resolver.Servers) == 0 {
		resolver = s.resolver()
	}
	m.mu.Unlock()
	return resolver.Has(ctx, record)
}

// ReportClaim says what the tenant must do for its claim.
func (m *Manager) ReportClaim(ctx context.Context, c store.DomainClaim) store.DomainReport {
	r := store.DomainReport{
		Domain: store.Domain{Name: c.Name, Tenant: c.Tenant, Revision: c.Revision, Update: c.Update},
		Status: store.DomainWaiting, ClaimExpires: c.Expires,
		Records: []store.DNSRecord{store.DNSRecord(acmedns.Proof(c.Name, c.Token))},
	}
	n := name{domain: c.Name, tenant: c.Tenant, setup: m.tenants()}
	n.describeDNS(ctx, &r)
	shown := cmp.Or(r.Unicode, c.Name)
	r.Message = fmt.Sprintf("Please prove that %s is yours, until %s.%s We notice the change by ourselves.", shown,
		c.Expires.Format(dayLayout), recordInstructions(r.Records))
	m.mu.Lock()
	defer m.mu.Unlock()
	if known := m.claims[c.ID()]; known != nil && known.failure != nil {
		r.Detail = "The last check has failed: " + known.failure.Error()
		if errors.Is(known.failure, ErrTaken) {
			r.Message = "We have found the proof for " + shown + ", but cannot add it. Please ask the platform's support."
		}
	}
	return r
}

// isUnproven reports whether a customer has added the domain with a version that asked for no proof.
func isUnproven(d store.Domain) bool { return strings.HasSuffix(d.UpdatedBy, " of "+d.Tenant) }

// needsProof reports whether the domain must become a claim before it gets a certificate: a customer has added it
// without a proof, and it has never worked.
func (n *name) needsProof() bool {
	return n.unproven && n.managed() && n.cert.ID == "" && !n.state.DNS.BehindProxy
}

// demandProof turns a domain into a claim of its tenant. v is its view.
func (l *leader) demandProof(ctx context.Context, v *name, reason string) {
	c := store.NewDomainClaim(v.domain, v.tenant, time.Now())
	err := l.db.Change(ctx, ownEntry(reason), func(tx *store.Tx) error {
		if _, err := tx.Put(v.revision, store.KindDomain, v.domain, nil); err != nil {
			return err
		}
		_, err := tx.Put(store.AnyRevision, store.KindDomainClaim, c.ID(), must.JSON(c))
		return err
	})
	if err != nil {
		l.o.Log.Debug("a domain is not turned into a claim yet", v.attrs(telemetry.KeyError, err)...)
		return
	}
	l.o.Log.Warn("a tenant must prove its domain", v.attrs(telemetry.KeyReason, reason)...)
}
