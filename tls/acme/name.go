package acme

import (
	"cmp"
	"crypto/x509"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"sluice/internal/backoff"
	"sluice/tenant/store"
	"sluice/tls/acmedns"
)

// name is a host name, wildcard or IP address that needs a certificate. Its methods only decide; they are called on
// the copy that [name.view] returns.
type name struct {
	domain      string // in lower case
	registered  string // the domain for which the CA counts its certificates
	setup       *setup // nil: no listener has acme
	unorderable error  // why it cannot be ordered with that setup

	path string // of its certificate in the entries; "": it is the domain of a tenant

	tenant   string // "": it is an own name, or the domain was removed
	proxied  bool
	claimed  bool // a customer has added it, and no operator vouches for it
	unproven bool // and has not proven it
	covered  bool // a certificate of the configuration serves it
	added    time.Time
	revision int64 // of the domain's object

	row   int64 // revision of cert and state in the database
	cert  certInfo
	state state

	// Known only to this process.
	busy          bool      // a job works on it
	dnsCheckedAt  time.Time // when DNS was asked
	renewalInfoAt time.Time // when the CA is asked for renewal information
	copied        string    // the ID of the certificate on disk
}

// certInfo describes a certificate. The zero value is none.
type certInfo struct {
	ID        string    `json:"id"` // RFC 9773 §4.1
	CA        string    `json:"authority"`
	At        time.Time `json:"at"` // when it arrived
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
}

func describe(leaf *x509.Certificate, caID string, at time.Time) certInfo {
	id, err := acme.ARIUniqueIdentifier(leaf)
	if err != nil {
		id = hashOf(string(leaf.Raw))
	}
	return certInfo{
		ID:        id,
		CA:        caID,
		At:        at.UTC().Truncate(time.Millisecond),
		NotBefore: leaf.NotBefore,
		NotAfter:  leaf.NotAfter,
	}
}

// lifetime counts the last second, too (RFC 5280 §4.1.2.5).
func (i *certInfo) lifetime() time.Duration { return i.NotAfter.Add(time.Second).Sub(i.NotBefore) }

// renewal returns when a third of the lifetime is left.
func (i *certInfo) renewal() time.Time { return i.NotBefore.Add(i.lifetime() / 3 * 2) }

// state has the leader's findings about a name.
type state struct {
	DNS         dnsState     `json:"dns,omitzero"`
	For         string       `json:"for,omitempty"` // the ID of the certificate that Failure and RenewalInfo are about
	Failure     *failure     `json:"failure,omitempty"`
	RenewalInfo *renewalInfo `json:"advice,omitempty"`
}

// dnsState is the result of the last DNS lookup.
type dnsState struct {
	Of      int64           `json:"of,omitempty"` // the revision of the domain; one that is added again begins anew
	Verdict acmedns.Verdict `json:"verdict,omitempty"`
	Problem string          `json:"problem,omitempty"` // without a verdict, why there is none
	Seen    string          `json:"seen,omitempty"`    // hash of the records, while orders fail
	Since   time.Time       `json:"since,omitzero"`    // of the verdict
	GivenUp time.Time       `json:"given_up,omitzero"`
	// BehindProxy is true if the records lead elsewhere, and requests come to the gateway from there.
	BehindProxy bool `json:"behind_proxy,omitempty"`
}

// failure records that the last orders have failed. It is immutable.
type failure struct {
	Tries     int       `json:"tries"`             // complete ones; a try has an order for each challenge
	Refused   []string  `json:"refused,omitempty"` // the challenges that have failed in the current try
	First     string    `json:"first"`             // the reason of the first order
	Last      string    `json:"last,omitempty"`    // that of the last one, if it is another
	Challenge bool      `json:"challenge,omitempty"`
	At        time.Time `json:"at"`
	Next      time.Time `json:"next"`
	Setup     string    `json:"setup"` // its hash; "": something was corrected since
}

func (f *failure) reason() string {
	if f.Last == "" {
		return f.First
	}
	return f.First + "; then: " + f.Last
}

// renewalInfo is the time in which the CA wants a certificate to be replaced. It is immutable.
type renewalInfo struct {
	Start  time.Time `json:"start"`
	End    time.Time `json:"end"`
	At     time.Time `json:"at"`               // chosen between them
	Denied bool      `json:"denied,omitempty"` // the CA has refused an order as the replacement
}

// scheduleRenewal chooses a random time of the window (RFC 9773 §4.2). It is as early as the usual one if the window
// allows, and always leaves a sixth of the lifetime for failures.
func (i *certInfo) scheduleRenewal(start, end time.Time) *renewalInfo {
	at := earliest(start.Add(rand.N(end.Sub(start))), latest(start, i.renewal()))
	return &renewalInfo{Start: start, End: end, At: earliest(at, i.NotAfter.Add(-i.lifetime()/6))}
}

func latest(times ...time.Time) time.Time   { return slices.MaxFunc(times, time.Time.Compare) }
func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }

// view returns a copy without the parts of the state that are about another certificate or an earlier owner.
func (n *name) view() name {
	v := *n
	if v.state.For != v.cert.ID {
		v.state = state{DNS: v.state.DNS, For: v.cert.ID}
	}
	if v.state.DNS.Of != v.revision {
		v.state.DNS = dnsState{Of: v.revision}
	}
	return v
}

func (n *name) own() bool      { return n.path != "" }
func (n *name) wildcard() bool { return strings.HasPrefix(n.domain, "*.") }

func (n *name) isAddress() bool {
	_, err := netip.ParseAddr(n.domain)
	return n.own() && err == nil
}

func (n *name) use(s *setup) {
	n.setup = s
	n.unorderable = nil
	n.registered = n.domain
	if !n.isAddress() {
		n.registered = cmp.Or(acmedns.Registered(n.domain), n.domain)
	}
	if s != nil {
		n.unorderable = s.Orderable(n.domain)
	}
}

func (n *name) assign(d store.Domain) {
	n.tenant = d.Tenant
	n.proxied = d.Proxied
	n.unproven = isUnproven(d)
	n.claimed = n.unproven || !d.Proven.IsZero()
	n.added = d.UpdatedAt
	n.revision = d.Revision
}

// managed reports whether it is sluice's task to obtain the certificate.
func (n *name) managed() bool { return n.setup != nil && n.unorderable == nil && !n.covered }

func (n *name) valid(now time.Time) bool { return now.Before(n.cert.NotAfter) }

// renews reports whether the next order is a renewal in the eyes of the CA.
func (n *name) renews() bool { return n.cert.CA == n.setup.caID }

// replaces reports whether the CA has asked for the next order, which then counts for no rate limit.
func (n *name) replaces(now time.Time) bool {
	a := n.state.RenewalInfo
	return a != nil && !a.Denied && !now.Before(a.Start) && n.renews() && n.valid(now)
}

// renewal returns when the certificate should be replaced.
func (n *name) renewal() time.Time {
	switch {
	case !n.renews():
		return time.Time{}
	case n.state.RenewalInfo != nil:
		return n.state.RenewalInfo.At
	}
	return n.cert.renewal()
}

// corrected reports whether the settings or the records have changed since the last failure, or an operator has asked
// for a retry.
func (n *name) corrected() bool { return n.state.Failure.Setup != n.setup.hash }

// due returns when the name must be ordered, or false if it must not. A renewal is tried wherever DNS shows that
// the name leads, because the CA may see more.
func (n *name) due(now time.Time) (at time.Time, ok bool) {
	w := &n.state.DNS
	waitsForDNS := !n.own() && !n.valid(now) && w.Verdict != acmedns.Right
	if !n.managed() || !w.GivenUp.IsZero() || waitsForDNS || n.needsProof() {
		return time.Time{}, false
	}
	at = n.renewal()
	if n.state.Failure != nil && !n.corrected() {
		at = latest(at, n.state.Failure.Next)
	}
	return at, true
}

// allChallenges returns the kinds of challenges of a try, in order.
func (n *name) allChallenges() []string {
	kinds := []string{acme.ChallengeTypeTLSALPN01}
	switch d := n.setup.DNS; {
	case n.wildcard(), d != nil && d.Always && n.own() && !n.isAddress():
		kinds = []string{acme.ChallengeTypeDNS01}
	case n.setup.plain && n.setup.preferTLS.Load():
		kinds = append(kinds, acme.ChallengeTypeHTTP01)
	case n.setup.plain:
		kinds = []string{acme.ChallengeTypeHTTP01, acme.ChallengeTypeTLSALPN01}
	}
	return kinds
}

// challenges returns the kinds of challenges that are left in the current try.
func (n *name) challenges() []string {
	kinds := n.allChallenges()
	if f := n.state.Failure; f != nil && !n.corrected() {
		left := slices.DeleteFunc(slices.Clone(kinds), func(k string) bool { return slices.Contains(f.Refused, k) })
		if len(left) > 0 {
			return left
		}
	}
	return kinds
}

// delegate returns the name to which the tenant must delegate the challenge of its wildcard, or "".
func (n *name) delegate() string {
	d := n.setup.DNS
	if n.own() || !n.wildcard() || d == nil || d.Delegation == "" {
		return ""
	}
	return hashOf(n.tenant + " " + n.domain)[:20] + "." + strings.ToLower(strings.TrimSuffix(d.Delegation, "."))
}

// retryBackoff is the delay after a failed try.
var retryBackoff = backoff.Exponential{Min: 2 * time.Minute, Max: maxBackoff}

const (
	maxBackoff = time.Hour

	// Let's Encrypt pauses a name after about a thousand failed challenges in a row. So after manyTries, a failed
	// challenge is followed by a delay of slowBackoff.
	manyTries   = 30
	slowBackoff = 12 * time.Hour
)

// failed returns the failure after one more order. challenge is the kind that the CA has refused, or "" if the
// order has failed otherwise. notBefore is when the CA allows the next one.
func (n *name) failed(reason, challenge string, now, notBefore time.Time) *failure {
	var f failure
	if was := n.state.Failure; was != nil {
		f = *was
	}
	if f.First == "" || n.corrected() {
		f = failure{Tries: f.Tries, First: reason}
	}
	f.Last = ""
	if reason != f.First {
		f.Last = reason
	}
	f.At = now.UTC().Truncate(time.Millisecond)
	f.Setup = n.setup.hash

	challengeFailed := challenge != ""
	f.Challenge = f.Challenge || challengeFailed
	if challengeFailed && len(n.challenges()) > 1 { // the try goes on at once, with the next challenge
		f.Refused = append(slices.Clone(f.Refused), challenge)
		f.Next = f.At
		return &f
	}

	f.Tries++
	f.Refused = nil
	delay := retryBackoff.After(f.Tries)
	if challengeFailed && f.Tries > manyTries {
		delay = slowBackoff
	}
	f.Next = latest(now.Add(delay), notBefore).UTC().Truncate(time.Second)
	return &f
}

// failing reports whether a complete try has failed.
func (n *name) failing() bool { return n.state.Failure != nil && n.state.Failure.Tries > 0 }

func (n *name) status(now time.Time) string {
	switch {
	case n.setup == nil, n.covered:
		return store.DomainActive
	case !n.state.DNS.GivenUp.IsZero():
		return store.DomainGivenUp
	case n.valid(now):
		return store.DomainActive
	case n.unorderable != nil:
		return store.DomainFailed
	case !n.own() && n.state.DNS.Verdict != acmedns.Right:
		return store.DomainWaiting
	case n.failing() && !n.corrected():
		return store.DomainFailed
	}
	return store.DomainQueued
}
