package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sluice/telemetry"
)

// ownCert is a certificate of the configuration, as opposed to one for a tenant's domain.
type ownCert struct {
	leaf      *x509.Certificate
	first     *x509.Certificate // to expire, of those that clients need: leaf, or an intermediate
	lastGiven atomic.Int64      // when a client that wanted it has last got it after its expiry, in Unix seconds; 0: never
}

// givenTime is how long a handshake with an expired certificate is reported. It is below the default rule's three
// minutes, so that clients must keep coming for a page, and a short scan of a forgotten name causes none.
const givenTime = 100 * time.Second

// name returns the first host name or address of the certificate, or else its subject.
func (c *ownCert) name() string {
	switch {
	case len(c.leaf.DNSNames) > 0:
		return strings.ToLower(c.leaf.DNSNames[0])
	case len(c.leaf.IPAddresses) > 0:
		return c.leaf.IPAddresses[0].String()
	}
	return c.leaf.Subject.CommonName
}

// expiry returns until when clients accept the certificate for a name.
func (c *ownCert) expiry(name string) Expiry {
	e := Expiry{Name: name, NotAfter: c.first.NotAfter, ServedUntil: c.leaf.NotAfter}
	if c.first != c.leaf {
		e.Intermediate = cmp.Or(c.first.Subject.CommonName, c.first.Subject.String(), "without a name")
	}
	return e
}

// noteGiven records that a client which asked for serverName has got c.
func (s *certSet) noteGiven(c *tls.Certificate, serverName string, now time.Time) {
	own := s.own[c]
	if own != nil && now.After(own.leaf.NotAfter) && s.isWanted(own.leaf, serverName, now) {
		own.lastGiven.Store(now.Unix())
	}
}

// isWanted reports whether a client would accept a certificate apart from its expiry. The default certificate also
// goes to scanners and to tenants' domains that have none yet, and its expiry changes nothing for those.
func (s *certSet) isWanted(leaf *x509.Certificate, serverName string, now time.Time) bool {
	if serverName != "" {
		return leaf.VerifyHostname(serverName) == nil || strings.EqualFold(leaf.Subject.CommonName, serverName)
	}
	if len(leaf.IPAddresses) > 0 {
		return true // clients send no name to an address
	}
	for _, other := range s.own {
		if now.Before(other.leaf.NotAfter) {
			return false // the listener's clients probably name a host, and get that one
		}
	}
	return true
}

// uncoveredName returns the first name of an expired certificate for which there is no valid one. A renewal may have
// dropped some names and kept others. If all have one, it returns the first and false.
func (s *certSet) uncoveredName(c *ownCert, now time.Time) (string, bool) {
	isValid := func(other *tls.Certificate) bool { return now.Before(other.Leaf.NotAfter) }
	for _, name := range c.leaf.DNSNames {
		name = strings.ToLower(name)
		_, parent, _ := strings.Cut(name, ".")
		others := slices.Concat(s.byName[name], s.issued[name], s.byName["*."+parent], s.issued["*."+parent])
		if !slices.ContainsFunc(others, isValid) {
			return name, true
		}
	}
	return c.name(), len(c.leaf.DNSNames) == 0
}

// GivenExpired returns the names of the expired certificates that clients have got lately. Certificates of
// Options.Others are never among them.
func (s *Store) GivenExpired(now time.Time) (names []string) {
	set := s.set.Load()
	for _, own := range set.own {
		if now.Sub(time.Unix(own.lastGiven.Load(), 0)) < givenTime {
			name, _ := set.uncoveredName(own, now)
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Expired returns an error that names the certificates which have expired and are not replaced, whether clients get
// them or not, or nil. Intermediates that clients need are among them.
func (s *Store) Expired(now time.Time) error {
	var list []error
	set := s.set.Load()
	for _, own := range set.own {
		if !now.After(own.first.NotAfter) {
			continue
		}
		name, isServed := own.name(), true // only the expiry of its leaf makes a certificate give way to another
		if now.After(own.leaf.NotAfter) {
			name, isServed = set.uncoveredName(own, now)
		}
		if isServed {
			e := own.expiry(name)
			list = append(list, fmt.Errorf("%s expired at %s", e.Subject(), e.NotAfter.UTC().Format(time.RFC3339)))
		}
	}
	return telemetry.Troubles(list...)
}
