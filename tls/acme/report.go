package acme

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/idna"

	"sluice/conf"
	"sluice/internal/humanize"
	"sluice/internal/wait"
	"sluice/tenant/store"
	"sluice/tls/acmedns"
)

// Admit returns why a tenant cannot have a domain, or nil. The error completes a sentence that begins with the name.
// The database refuses a name that another tenant has.
func (m *Manager) Admit(d store.Domain) error {
	if acmedns.Registered(d.Name) == "" {
		return errors.New("is a public suffix, below which anybody can register names")
	}
	covered := m.coveredBy()(d.Name)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.setups {
		if s.Target != "" && (s.Target == d.Name || covers(d.Name, s.Target)) {
			return fmt.Errorf("would give the gateway's own name %s to one tenant", s.Target)
		}
	}
	for n := range m.namesLocked {
		switch {
		case n.own() && (n.domain == d.Name || covers(d.Name, n.domain)):
			return fmt.Errorf("would give %s, which is in acme.domains, to one tenant; remove it there first", n.domain)
		case !n.own() && n.tenant != d.Tenant && (covers(d.Name, n.domain) || covers(n.domain, d.Name)):
			return fmt.Errorf("overlaps with %s, which belongs to the tenant %s", n.domain, n.tenant)
		}
	}
	if s := m.tenantsLocked(); s != nil && !covered {
		return s.Orderable(d.Name)
	}
	return nil
}

// covers reports whether wildcard is one, and stands for the host.
func covers(wildcard, host string) bool {
	parent, ok := strings.CutPrefix(wildcard, "*.")
	first, rest, _ := strings.Cut(host, ".")
	return ok && first != "*" && rest == parent
}

// Owns reports whether a name is in acme.domains.
func (m *Manager) Owns(domain string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.own, func(n *name) bool { return n.domain == domain })
}

// recheckWait is how long Recheck waits for the leader.
const recheckWait = 10 * time.Second

// Recheck makes the leader ask DNS and the CA about a name now, and end the backoff after a failure. It waits a
// moment for the result.
func (m *Manager) Recheck(ctx context.Context, domain string) error {
	if m.tenants() == nil {
		return nil
	}
	key := hashOf(domain)
	if err := m.o.Entries.Set(checkKind, key, []byte(domain), time.Now().Add(maxScanInterval)); err != nil {
		return err
	}
	for began := time.Now(); time.Since(began) < recheckWait && wait.Sleep(ctx, minScanInterval) == nil; {
		if _, waits := m.o.Entries.Get(checkKind, key); !waits {
			break
		}
	}
	if m.db != nil {
		_ = m.sync(ctx) // without the database, the report is the last known one
	}
	return nil
}

// viewLocked returns the view of a domain, of which this node may not have heard yet.
func (m *Manager) viewLocked(d store.Domain) name {
	if d.Tenant == "" {
		if own := m.findLocked(d.Name); own != nil {
			return own.view()
		}
	}
	n := name{domain: d.Name}
	if known := m.domains[d.Name]; known != nil {
		n = *known
	} else {
		n.use(m.tenantsLocked())
	}
	n.assign(d)
	return n.view()
}

// Status returns the status of a domain.
func (m *Manager) Status(d store.Domain) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.viewLocked(d)
	return v.status(time.Now())
}

// Reports returns the progress of domains. One without a tenant is an own name.
func (m *Manager) Reports(ctx context.Context, domains []store.Domain) []store.DomainReport {
	covered, now := m.coveredBy(), time.Now()
	views, expected := make([]name, len(domains)), make(map[string]time.Time)
	var queue []*queuedName
	m.mu.Lock()
	for i, d := range domains {
		views[i] = m.viewLocked(d)
		views[i].covered = !views[i].own() && covered(d.Name)
		if queue == nil && views[i].status(now) == store.DomainQueued {
			queue, _ = m.queueLocked(now)
		}
	}
	m.mu.Unlock()
	for i, at := range m.rateLimits.forecast(queue, now) {
		expected[queue[i].domain] = at
	}
	reports := make([]store.DomainReport, len(domains))
	for i := range views {
		v := &views[i]
		r := store.DomainReport{Domain: domains[i], Status: v.status(now), Records: []store.DNSRecord{}}
		v.describeDNS(ctx, &r)
		if r.Status == store.DomainQueued {
			r.Expected = latest(expected[v.domain], now.Add(typicalOrderTime)).UTC().Truncate(time.Second)
			if _, why := m.rateLimits.pausedUntil(v, now); why != "" {
				r.Detail = "Orders are paused: " + why
			}
		}
		v.explain(&r, now)
		if r.Status == store.DomainFailed && v.unorderable == nil {
			r.NextTry = latest(r.NextTry, m.rateLimits.notBefore(v, now)).UTC().Truncate(time.Second)
		}
		reports[i] = r
	}
	return reports
}

// describeDNS adds the name's form in Unicode and the records that it needs to a report.
func (n *name) describeDNS(ctx context.Context, r *store.DomainReport) {
	if text, err := idna.ToUnicode(n.domain); err == nil && text != n.domain {
		r.Unicode = text
	}
	if n.setup != nil {
		d, _ := n.expectedRecords(ctx) // the records that are known are better than none
		for _, record := range d.Records() {
			r.Records = append(r.Records, store.DNSRecord(record))
		}
	}
}

// dayLayout is that of times in messages for customers.
const dayLayout = "2 January 2006, 15:04 UTC"

// explain fills in the times and the words of a report.
func (n *name) explain(r *store.DomainReport, now time.Time) {
	w, f := &n.state.DNS, n.state.Failure
	if n.managed() && n.cert.ID != "" {
		r.Expires = n.cert.NotAfter
		if w.GivenUp.IsZero() {
			r.Renews = latest(n.renewal(), now).UTC().Truncate(time.Second)
		}
	}
	if w.BehindProxy {
		r.Detail = "The records lead to a proxy or CDN, which passes requests on to the gateway."
	}
	if n.managed() && n.failing() && r.Status != store.DomainGivenUp {
		r.Detail, r.NextTry = "The last order has failed: "+f.reason(), f.Next
	}
	shown := cmp.Or(r.Unicode, n.domain)
	switch {
	case n.setup == nil:
		r.Message = shown + " is set up."
		r.Detail = "No listener has tls.acme, so sluice checks no records and obtains no certificate."
	case n.covered:
		r.Message = shown + " has a certificate, and works as soon as it leads to us."
		r.Detail = "A certificate of the configuration serves it, so sluice checks no records."
	case r.Status == store.DomainGivenUp:
		r.Message = fmt.Sprintf("We have given up %s, because it has not led to us since %s. %s%s", shown,
			w.Since.Format(dayLayout), w.Problem, recordInstructions(r.Records))
	case n.unorderable != nil:
		r.Message = "We cannot obtain a certificate for " + shown + "."
		r.Detail = n.domain + " " + n.unorderable.Error() + "."
	case r.Status == store.DomainActive && w.Verdict == acmedns.Elsewhere:
		r.Message = fmt.Sprintf("%s%s Otherwise we give the domain up on %s.", w.Problem, recordInstructions(r.Records),
			w.Since.Add(n.setup.GiveUp.Std()).Format(dayLayout))
	case r.Status == store.DomainActive && w.Verdict == acmedns.Flawed:
		r.Message = w.Problem + " Otherwise the certificate may not be renewed."
	case r.Status == store.DomainActive:
		r.Message = shown + " is ready for HTTPS. Its certificate is renewed automatically."
	case r.Status == store.DomainWaiting:
		n.explainWait(r, shown)
	case r.Status == store.DomainFailed && f.Challenge:
		r.Message = fmt.Sprintf("The certificate authority could not verify %s. It says: %s. We try again "+
			"automatically.", shown, strings.TrimSuffix(f.First, "."))
	case r.Status == store.DomainFailed:
		r.Message = "We could not obtain the certificate for " + shown + " yet, and try again automatically."
	default:
		r.Message = fmt.Sprintf("There is nothing more to do for %s. Its certificate is expected in %s.", shown,
			humanize.About(r.Expected.Sub(now)))
	}
}

func (n *name) explainWait(r *store.DomainReport, shown string) {
	const watching = " We notice the change by ourselves; it can take as long as the old record's TTL."
	switch w := &n.state.DNS; {
	case w.Verdict == acmedns.Flawed:
		r.Message = w.Problem + watching
	case w.Verdict == acmedns.Elsewhere:
		r.Message = w.Problem + recordInstructions(r.Records) + watching
	case w.Problem != "":
		r.Message = "We cannot look up the DNS records of " + shown + " at the moment, and keep trying." +
			recordInstructions(r.Records)
		r.Detail = "DNS has failed: " + w.Problem
	case len(r.Records) == 0:
		r.Message = shown + " must lead to us. We then obtain its certificate."
	default:
		r.Message = strings.TrimSpace(recordInstructions(r.Records)) + " We then obtain the certificate by ourselves."
	}
}

// recordInstructions returns the sentence that asks for records, with a space before it.
func recordInstructions(records []store.DNSRecord) string {
	var each []string
	for _, r := range records {
		each = append(each, fmt.Sprintf("name %s, type %s, value %s", r.Name, r.Type, r.Value))
	}
	switch len(each) {
	case 0:
		return ""
	case 1:
		return " Please set this record at your DNS provider: " + each[0] + "."
	}
	return " Please set these records at your DNS provider: " + strings.Join(each, "; ") + "."
}

// Queue returns the names that wait to be ordered, and how long that takes with more new domains. Those are taken to be
// below different registered domains.
func (m *Manager) Queue(more int) store.DomainQueue {
	now := time.Now()
	q := store.DomainQueue{Domains: m.count(now)}
	m.mu.Lock()
	queue, _ := m.queueLocked(now)
	next := name{setup: m.tenantsLocked()}
	m.mu.Unlock()
	if next.setup == nil {
		return q
	}
	q.Account = m.storage.accountURL(next.setup)
	end := latest(append(m.rateLimits.forecast(queue, now), now)...)
	counted := 0
	for _, w := range queue {
		if w.class == classRenewal {
			q.Renewals++
		} else {
			q.New++
		}
		if !w.busy && !w.replaces(now) {
			counted++
		}
	}
	until, why := m.rateLimits.pausedUntil(&next, now)
	if why != "" {
		q.Paused = fmt.Sprintf("until %s: %s", until.UTC().Format(time.RFC3339), why)
	}
	if more > 0 {
		rounds := time.Duration((len(queue) + more - 1) / maxConcurrentOrders)
		last := latest(m.rateLimits.freeAt(next.orders(), counted+more, now), latest(until, now).Add(rounds*typicalOrderTime))
		end = latest(end, last.Add(typicalOrderTime))
	}
	if l := next.setup.Limits.Orders; l != nil {
		q.Limit = fmt.Sprintf("%d orders per %s", l.Count, l.Per)
	}
	q.Seconds = int64(end.Sub(now).Round(time.Second) / time.Second)
	return q
}

// Delay returns how long the limits make the first certificates for the domains of the settings wait, and the setting
// that does so.
func Delay(settings *conf.ACME) (wait time.Duration, limit string) {
	wait, limit = settings.Limits.Orders.Takes(len(settings.Domains)), "orders"
	counts := make(map[string]int)
	for _, domain := range settings.Domains {
		n := name{domain: canonical(domain), path: servedName}
		n.use(nil)
		counts[n.registered]++
		if takes := settings.Limits.Certificates.Takes(counts[n.registered]); takes > wait {
			wait, limit = takes, "certificates"
		}
	}
	return wait, limit
}
