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

// checkEvery returns how often DNS is asked. While somebody is expected to change a record, that is every few seconds
// at first, and less often the longer it takes.
func (n *name) checkEvery(now time.Time) time.Duration {
	w, f := &n.state.Watch, n.state.Failure
	every := 6 * time.Hour
	eager := func(since time.Time) time.Duration { return min(max(now.Sub(since)/30, 3*time.Second), 10*time.Minute) }
	switch {
	case !w.GivenUp.IsZero():
	case f != nil && f.Challenge && f.Tries < manyTries:
		every = eager(f.At)
	case w.Verdict != acmedns.Right:
		every = eager(latest(w.Since, n.added))
	}
	return min(every, n.setup.GiveUp.Std()/4)
}

// checkAt returns when DNS is asked next. For an own name, that only serves to notice a correction.
func (n *name) checkAt(now time.Time) time.Time {
	f := n.state.Failure
	if !n.managed() || n.own() && (f == nil || !f.Challenge || n.isAddress()) {
		return never
	}
	return n.checked.Add(n.checkEvery(now))
}

// adviceEvery returns how often the authority is asked when to replace the certificate, at least. A new one is not
// asked about sooner, so an authority that wants each one replaced at once causes no flood of orders.
func (i *issued) adviceEvery() time.Duration { return max(min(12*time.Hour, i.life()/6), time.Second) }

// adviceAt returns when the authority is asked next.
func (n *name) adviceAt(now time.Time) time.Time {
	if !n.managed() || !n.renews() || !n.valid(now) || !n.state.Watch.GivenUp.IsZero() {
		return never
	}
	return n.askAt
}

// look asks DNS and the authority about n, as far as that is due or an operator has asked for it. v is the view of n.
func (l *leader) look(ctx context.Context, n, v *name, asked bool) {
	now, before := time.Now(), must.JSON(v.state)
	if at := v.checkAt(now); at != never && (asked || !at.After(now)) {
		l.check(ctx, v, now)
		v.checked = time.Now()
	}
	if at := v.adviceAt(now); at != never && (asked || !at.After(now)) {
		l.ask(ctx, v)
	}
	if ctx.Err() != nil {
		return
	}
	if asked {
		v.correct()
	}
	if !bytes.Equal(before, must.JSON(v.state)) {
		l.saveState(ctx, n, v)
	}
	l.mu.Lock()
	if n.askAt = v.askAt; n.revision == v.revision && n.setup == v.setup {
		n.checked = v.checked
	}
	l.mu.Unlock()
	if asked {
		_ = l.o.Entries.Delete(checkKind, hashOf(v.domain)) // it fails only in a process that is about to end
	}
}

// correct ends the wait after a failure.
func (n *name) correct() {
	if n.state.Failure != nil {
		f := *n.state.Failure
		f.Setup, n.state.Failure = "", &f
	}
}

// expectation returns what the records of a name must be. With an error, the gateway's addresses may be missing.
func (n *name) expectation(ctx context.Context) (d acmedns.Domain, err error) {
	d = acmedns.Domain{Name: n.domain, Delegate: n.delegate()}
	if !n.own() && !n.proxied {
		d.Gateway, err = n.setup.locate(ctx)
	}
	return d, err
}

// inspect looks at the records of a name.
func inspect(ctx context.Context, n *name) (acmedns.Finding, error) {
	d, err := n.expectation(ctx)
	if err != nil {
		return acmedns.Finding{}, err
	}
	d.Issuers = n.setup.ca.issuers(ctx)
	found, err := n.setup.resolver().Check(ctx, d)
	found.Seen = hashOf(found.Seen)[:16]
	return found, err
}

// check asks DNS, and changes the state of v by the answer.
func (l *leader) check(ctx context.Context, v *name, now time.Time) {
	found, err := l.inspect(ctx, v)
	w := &v.state.Watch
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
	righted := found.Verdict == acmedns.Right && w.Verdict != acmedns.Right && !v.own()
	if righted || w.Seen != "" && seen != "" && seen != w.Seen {
		v.correct()
	}
	if w.Seen = seen; v.own() {
		return
	}
	if found.Verdict != w.Verdict {
		if w.Verdict != acmedns.Unknown && found.Verdict == acmedns.Elsewhere {
			l.o.Log.Warn("a domain no longer leads to the gateway", v.attrs(telemetry.KeyReason, found.Problem)...)
		}
		w.Since, w.GivenUp = now.UTC().Truncate(time.Millisecond), time.Time{}
	}
	w.Verdict, w.Problem = found.Verdict, found.Problem
	if w.Verdict == acmedns.Elsewhere && w.GivenUp.IsZero() && now.Sub(w.Since) >= v.setup.GiveUp.Std() {
		w.GivenUp = now.UTC().Truncate(time.Second)
		l.o.Log.Warn("domain given up", v.attrs(telemetry.KeyReason, found.Problem)...)
	}
}

// ask asks the authority when the certificate should be replaced, and changes the state of v by the answer.
func (l *leader) ask(ctx context.Context, v *name) {
	w, err := v.setup.ca.window(ctx, v.cert.ID)
	now := time.Now()
	v.askAt = now.Add(v.cert.adviceEvery())
	switch was := v.state.Advice; {
	case errors.Is(err, errors.ErrUnsupported):
		return
	case err != nil:
		l.o.Log.Debug("no renewal information", v.attrs(telemetry.KeyError, err)...)
		v.askAt = earliest(v.askAt, now.Add(longestWait))
		return
	case was == nil || !was.Start.Equal(w.Start) || !was.End.Equal(w.End):
		v.state.Advice = v.cert.advise(w.Start, w.End)
		if w.End.Before(v.cert.renewal().Add(-v.cert.life() / 6)) {
			l.o.Log.Warn("the authority wants a certificate replaced early", v.attrs("explanation", w.explanation)...)
		}
	}
	if !w.retryAfter.IsZero() {
		v.askAt = earliest(v.askAt, latest(w.retryAfter, now.Add(time.Minute)))
	}
}
