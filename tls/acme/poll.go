package acme

import (
	"bytes"
	"context"
	"errors"
	"time"

	"sluice/internal/must"
	"sluice/telemetry"
	"sluice/tls/acmedns"
)

// never is later than all times that matter.
var never = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)

// eagerInterval returns how often DNS is asked while somebody is expected to change a record: every few seconds at
// first, and less often the longer it takes.
func eagerInterval(waited time.Duration) time.Duration {
	return min(max(waited/30, 3*time.Second), 10*time.Minute)
}

// dnsCheckInterval returns how often DNS is asked.
func (n *name) dnsCheckInterval(now time.Time) time.Duration {
	w, f := &n.state.DNS, n.state.Failure
	every := 6 * time.Hour
	switch {
	case !w.GivenUp.IsZero():
	case f != nil && f.Challenge && f.Tries < manyTries:
		every = eagerInterval(now.Sub(f.At))
	case w.Verdict != acmedns.Right:
		every = eagerInterval(now.Sub(latest(w.Since, n.added)))
	}
	return min(every, n.setup.GiveUp.Std()/4)
}

// nextDNSCheckAt returns when DNS is asked next. For an own name, that only serves to notice a correction.
func (n *name) nextDNSCheckAt(now time.Time) time.Time {
	if !n.managed() {
		return never
	}
	challengeFailed := n.state.Failure != nil && n.state.Failure.Challenge
	if n.own() && (!challengeFailed || n.isAddress()) {
		return never
	}
	return n.dnsCheckedAt.Add(n.dnsCheckInterval(now))
}

// renewalInfoInterval returns how often the CA is asked when to replace the certificate, at least. A new one is not
// asked about sooner, so a CA that wants each one replaced at once causes no flood of orders.
func (i *certInfo) renewalInfoInterval() time.Duration {
	return max(min(12*time.Hour, i.lifetime()/6), time.Second)
}

// nextRenewalInfoAt returns when the CA is asked next.
func (n *name) nextRenewalInfoAt(now time.Time) time.Time {
	if !n.managed() || !n.renews() || !n.valid(now) || !n.state.DNS.GivenUp.IsZero() {
		return never
	}
	return n.renewalInfoAt
}

// poll checks the DNS records and the renewal information of n, as far as that is due or an operator has forced it. v
// is the view of n.
func (l *leader) poll(ctx context.Context, n, v *name, forced bool) {
	now := time.Now()
	before := must.JSON(v.state)
	isDue := func(at time.Time) bool { return at != never && (forced || !at.After(now)) }
	if v.needsProof() {
		l.demandProof(ctx, v, "it was added by self-service without a proof")
		v.dnsCheckedAt = time.Now()
	} else if isDue(v.nextDNSCheckAt(now)) {
		l.checkDNS(ctx, v, now)
		v.dnsCheckedAt = time.Now()
	}
	if isDue(v.nextRenewalInfoAt(now)) {
		l.fetchRenewalInfo(ctx, v)
	}
	if ctx.Err() != nil {
		return
	}
	if forced {
		v.markCorrected()
	}
	if !bytes.Equal(before, must.JSON(v.state)) {
		l.saveState(ctx, n, v)
	}
	l.mu.Lock()
	n.renewalInfoAt = v.renewalInfoAt
	if n.revision == v.revision && n.setup == v.setup {
		n.dnsCheckedAt = v.dnsCheckedAt
	}
	l.mu.Unlock()
	if forced {
		_ = l.o.Entries.Delete(checkKind, hashOf(v.domain)) // it fails only in a process that is about to end
	}
}

// markCorrected ends the backoff after a failure.
func (n *name) markCorrected() {
	if n.state.Failure != nil {
		f := *n.state.Failure
		f.Setup = ""
		n.state.Failure = &f
	}
}

// expectedRecords returns the records that a name must have. With an error, the gateway's addresses may be missing.
func (n *name) expectedRecords(ctx context.Context) (d acmedns.Domain, err error) {
	d = acmedns.Domain{Name: n.domain, Delegate: n.delegate()}
	if !n.own() && !n.proxied {
		d.Gateway, err = n.setup.locate(ctx)
	}
	return d, err
}

// judgeRecords looks up and judges the DNS records of a name.
func (m *Manager) judgeRecords(ctx context.Context, n *name) (acmedns.Finding, error) {
	d, err := n.expectedRecords(ctx)
	if err != nil {
		return acmedns.Finding{}, err
	}
	d.Issuers = n.setup.ca.issuers(ctx)
	d.Account = m.storage.accountURL(n.setup)
	d.Challenges = n.allChallenges()
	found, err := n.setup.resolver().Check(ctx, d)
	found.Seen = hashOf(found.Seen)[:16]
	return found, err
}

// checkDNS queries DNS, and updates the state of v.
func (l *leader) checkDNS(ctx context.Context, v *name, now time.Time) {
	found, behindProxy, err := l.lookUpThroughProxy(ctx, v, now)
	w := &v.state.DNS
	if err != nil {
		if w.Verdict == acmedns.Unknown && w.Problem == "" && !v.own() {
			w.Problem = err.Error()
		}
		l.o.Log.Debug("the records of a domain are not known", "domain", v.domain, telemetry.KeyError, err)
		return
	}
	seen := ""
	if f := v.state.Failure; f != nil && f.Tries < manyTries {
		seen = found.Seen
	}
	becameRight := found.Verdict == acmedns.Right && w.Verdict != acmedns.Right && !v.own()
	recordsChanged := w.Seen != "" && seen != "" && seen != w.Seen
	if becameRight || recordsChanged {
		v.markCorrected()
	}
	w.Seen = seen
	if v.own() {
		return
	}
	if v.claimed && !w.GivenUp.IsZero() && found.Verdict != acmedns.Elsewhere { // it may have a new owner
		l.demandProof(ctx, v, "it was given up, and leads to the gateway again")
		return
	}
	if found.Verdict != w.Verdict {
		if w.Verdict != acmedns.Unknown && found.Verdict == acmedns.Elsewhere {
			l.o.Log.Warn("a domain no longer leads to the gateway", v.attrs(telemetry.KeyReason, found.Problem)...)
		}
		w.Since = now.UTC().Truncate(time.Millisecond)
		w.GivenUp = time.Time{}
	}
	w.Verdict, w.Problem = found.Verdict, found.Problem
	w.BehindProxy = behindProxy
	if w.Verdict == acmedns.Elsewhere && w.GivenUp.IsZero() && now.Sub(w.Since) >= v.setup.GiveUp.Std() {
		w.GivenUp = now.UTC().Truncate(time.Second)
		l.o.Log.Warn("domain given up", v.attrs(telemetry.KeyReason, found.Problem)...)
	}
}

// fetchRenewalInfo asks the CA when the certificate should be replaced (RFC 9773), and updates the state of v.
func (l *leader) fetchRenewalInfo(ctx context.Context, v *name) {
	w, err := v.setup.ca.window(ctx, v.cert.ID)
	now := time.Now()
	v.renewalInfoAt = now.Add(v.cert.renewalInfoInterval())
	switch was := v.state.RenewalInfo; {
	case errors.Is(err, errors.ErrUnsupported):
		return
	case err != nil:
		l.o.Log.Debug("no renewal information", v.attrs(telemetry.KeyError, err)...)
		v.renewalInfoAt = earliest(v.renewalInfoAt, now.Add(maxBackoff))
		return
	case was == nil || !was.Start.Equal(w.Start) || !was.End.Equal(w.End):
		v.state.RenewalInfo = v.cert.scheduleRenewal(w.Start, w.End)
		if w.End.Before(v.cert.renewal().Add(-v.cert.lifetime() / 6)) {
			l.o.Log.Warn("the CA wants a certificate replaced early", v.attrs("explanation", w.explanation)...)
		}
	}
	if !w.retryAfter.IsZero() {
		v.renewalInfoAt = earliest(v.renewalInfoAt, latest(w.retryAfter, now.Add(time.Minute)))
	}
}
