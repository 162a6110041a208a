package acme

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"sluice/cluster/replicated"
	"sluice/internal/humanize"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/tls/acmedns"
)

// outagePause is how long all orders wait after one that the CA has not responded to.
const outagePause = 20 * time.Second

// order orders the certificate of n with one challenge, and records the result. v is the view of n, and c is held.
func (l *leader) order(ctx context.Context, n, v *name, c cost) {
	r := request{domain: v.domain, challenge: v.challenges()[0], delegate: v.delegate()}
	if c.orders.of == "" {
		r.replaces = v.cert.ID
	}
	var out outcome
	defer func() {
		l.rateLimits.release(c.orders, out.ordered)
		l.rateLimits.release(c.certificates, out.finalized)
	}()
	ctx, end, err := l.begin(ctx, n, v)
	if err == nil {
		defer end()
		began := time.Now()
		out, err = l.issue(ctx, v, r)
		if err == nil {
			v.setup.preferTLS.Store(r.challenge == acme.ChallengeTypeTLSALPN01)
			err = l.accept(ctx, n, v, out.pem, began)
		}
	}
	if out.challengeFailed {
		_ = l.rateLimits.take(v.failures()) // the backoff after the failure is the second guard
	}
	switch {
	case err == nil:
		l.caUnreachable.Store(false)
	case ctx.Err() != nil, errors.Is(err, errNotDue), errors.Is(err, replicated.ErrFrozen):
	case errors.Is(err, errNoReplacement):
		denied := *v.state.RenewalInfo
		denied.Denied = true
		v.state.RenewalInfo = &denied
		l.saveState(ctx, n, v)
	default:
		l.fail(ctx, n, v, r, out, err)
	}
}

// issue places an order, unless the CA would find no address to connect to, and count that as a failure.
func (l *leader) issue(ctx context.Context, v *name, r request) (outcome, error) {
	inDoubt := v.state.DNS.Verdict != acmedns.Right
	if v.own() {
		// The system's resolvers may not know an own name that the CA finds.
		inDoubt = len(v.setup.Resolvers) > 0 && !v.isAddress()
	}
	if inDoubt && r.challenge != acme.ChallengeTypeDNS01 {
		if found, err := l.lookUpDNS(ctx, v); err == nil && found.NoAddress {
			return outcome{noAddress: true}, fmt.Errorf("%s has no address in DNS, so it was not ordered", v.domain)
		}
	}
	return v.setup.ca.issue(ctx, r)
}

// errNotDue ends an order that had to wait for another node, which has renewed the certificate.
var errNotDue = errors.New("the certificate is not due any more")

// begin waits until the other nodes know of the held tokens. It locks an own name, because nodes of earlier versions
// order those without a leader.
func (l *leader) begin(ctx context.Context, n, v *name) (_ context.Context, end func(), err error) {
	if !v.own() {
		return ctx, func() {}, wait.Sleep(ctx, l.locker.replicationDelay)
	}
	held, unlock, err := l.locker.lock(ctx, "issue_cert_"+v.domain)
	if err != nil {
		return ctx, nil, err
	}
	l.mu.Lock()
	l.readOwnLocked(n)
	renewed := n.cert.ID != v.cert.ID
	l.mu.Unlock()
	if renewed {
		unlock()
		return ctx, nil, errNotDue
	}
	return held, unlock, nil
}

// accept stores a new certificate, and makes v the view with it.
func (l *leader) accept(ctx context.Context, n, v *name, pem []byte, began time.Time) error {
	pair, err := tls.X509KeyPair(pem, pem)
	if err != nil {
		return fmt.Errorf("the CA's certificate: %w", err)
	}
	cert := describe(pair.Leaf, v.setup.caID, time.Now())
	if err := l.saveCertificate(ctx, n, cert, pem); err != nil {
		return err
	}
	l.issued.Add(1)
	l.o.Log.Info("certificate issued", v.attrs()...)
	l.mu.Lock()
	n.renewalInfoAt = time.Now().Add(cert.renewalInfoInterval())
	l.mu.Unlock()
	v.cert = cert
	v.state.For = cert.ID
	v.state.RenewalInfo = nil
	if cert.renewal().Before(began) {
		return errors.New("the new certificate should have been renewed already: compare the clocks of this node and " +
			"the CA")
	}
	return nil
}

// attrs returns the fields of a line in the log about a name.
func (n *name) attrs(more ...any) []any {
	attrs := []any{"domain", n.domain, "authority", n.setup.URL}
	if !n.own() {
		attrs = append(attrs, "tenant", n.tenant)
	}
	return append(attrs, more...)
}

// fail records that an order has failed, and pauses the other orders that would fail likewise.
func (l *leader) fail(ctx context.Context, n, v *name, r request, out outcome, cause error) {
	now := time.Now()
	reason := humanize.Shorten(reasonOf(cause), 1000)
	p, isProblem := errors.AsType[acme.Problem](cause)
	var challenge, scope string
	until := out.retryAfter
	switch {
	case out.challengeFailed:
		challenge = r.challenge
	case isProblem && p.Type == acme.ProblemTypeRateLimited:
		scope = rateLimitScope(v, p.Detail)
		if until.IsZero() {
			until = now.Add(maxBackoff)
		}
	case out.down:
		scope = v.setup.hash
		until = latest(until, now.Add(outagePause))
	}
	l.caUnreachable.Store(out.down)
	if scope != "" {
		_ = l.rateLimits.pause(scope, until, reason) // otherwise each name finds it out by itself
	}
	before := v.state.Failure
	f := v.failed(reason, challenge, now, until)
	f.Challenge = f.Challenge || out.noAddress
	v.state.Failure = f
	if (out.noAddress || out.challengeFailed) && !v.isAddress() {
		// So that a correction is noticed, however soon it comes.
		if found, _, err := l.lookUpThroughProxy(ctx, v, now); err == nil {
			v.state.DNS.Seen = found.Seen
		}
	}
	l.saveState(ctx, n, v)
	if len(f.Refused) > 0 {
		return // the try goes on with the next challenge
	}
	if before != nil && len(before.Refused) > 0 { // the try had several orders
		reason = f.reason()
	}
	served := "none for this name"
	if v.cert.ID != "" {
		served = "the one before, which expires " + v.cert.NotAfter.Format(time.RFC3339)
	}
	l.failed.Add(1)
	l.o.Log.Warn("no certificate from the authority",
		v.attrs(telemetry.KeyError, reason, "next_try", f.Next, "served", served)...)
}

// rateLimitScope returns the scope of the rate limit that the CA reports as reached, or "" if it concerns only the
// name. The protocol has no field for that, but CAs name the limit in their message.
func rateLimitScope(n *name, detail string) (scope string) {
	detail = strings.ToLower(detail)
	switch {
	case strings.Contains(detail, "too many certificates") && strings.Contains(detail, `"`+n.registered+`"`):
		return n.certificates().of
	case strings.Contains(detail, strings.TrimPrefix(n.domain, "*.")), strings.Contains(detail, "exact set"):
		return ""
	}
	return n.orders().of
}

// reasonOf returns the CA's own words, if it has responded.
func reasonOf(err error) string {
	p, ok := errors.AsType[acme.Problem](err)
	if !ok || p.Detail == "" {
		return err.Error()
	}
	text := p.Detail
	for _, s := range p.Subproblems {
		text += "; " + s.Detail
	}
	return text
}

// saveCertificate gives a certificate to all nodes. It waits for a database that is down, because another order would
// count against the limits.
func (m *Manager) saveCertificate(ctx context.Context, n *name, cert certInfo, pem []byte) error {
	if n.own() {
		err := m.storage.store(n.path, pem)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.readOwnLocked(n)
		return err
	}
	for {
		// A node that stops or upgrades at this moment still stores the certificate.
		m.writeMu.Lock()
		row, err := m.db.SetCertificate(context.WithoutCancel(ctx), n.domain, must.JSON(cert), pem)
		m.writeMu.Unlock()
		if err == nil {
			m.mu.Lock()
			n.cert, n.row = cert, row
			m.mu.Unlock()
			m.announce()
			return nil
		}
		if wait.Sleep(ctx, followEvery/2) != nil {
			return err
		}
	}
}

// saveState makes the state of v that of n. If it cannot be stored, this node still goes by it.
func (m *Manager) saveState(ctx context.Context, n, v *name) {
	var row int64
	var err error
	if v.own() {
		err = m.saveOwnState(v)
	} else {
		m.writeMu.Lock()
		row, err = m.db.SetCertificateState(ctx, v.domain, must.JSON(v.state))
		m.writeMu.Unlock()
		defer m.announce()
	}
	m.mu.Lock()
	n.state, n.row = v.state, max(row, n.row)
	m.mu.Unlock()
	if err != nil && ctx.Err() == nil && !errors.Is(err, replicated.ErrFrozen) {
		m.o.Log.Warn("the state of a domain is not known to other nodes", "domain", v.domain, telemetry.KeyError, err)
	}
}
