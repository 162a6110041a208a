package certs

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"strings"
	"time"
)

// certSet is the immutable set from which handshakes choose.
type certSet struct {
	byName   map[string][]*tls.Certificate // by lower-case name; wildcards as *.example.com
	issued   map[string][]*tls.Certificate // likewise, those of a CA, which are used after those from files
	others   func(string) *tls.Certificate // used after those; nil: none
	byIP     []*tls.Certificate            // those of a CA for IP addresses, to which clients send no name
	fallback []*tls.Certificate            // for a client that names no host, or an unknown one
	expiries []Expiry                      // by name

	own map[*tls.Certificate]*ownCert // all except those of others
}

func newCertSet(pairs []*pair, issued []*tls.Certificate) *certSet {
	fromFiles := make([]*tls.Certificate, len(pairs))
	for i, p := range pairs {
		fromFiles[i] = p.cert
	}
	s := &certSet{byName: byName(fromFiles), issued: byName(issued), own: map[*tls.Certificate]*ownCert{}}
	all := slices.Concat(fromFiles, issued)
	for _, c := range all {
		s.own[c] = &ownCert{leaf: c.Leaf, first: firstToExpire(c, nil)}
	}
	for _, c := range fromFiles {
		name := cmp.Or(c.Leaf.Subject.CommonName, s.own[c].name())
		if len(c.Leaf.DNSNames) == 0 && name != "" {
			s.expiries = append(s.expiries, s.own[c].expiry(name)) // nobody asks for this name
		}
	}
	for name, certs := range s.byName {
		e := s.firstExpiry(name, certs)
		if next := s.issued[name]; next != nil && e.Intermediate == "" { // used when the leaf from a file has expired
			e = slices.MaxFunc([]Expiry{e, s.firstExpiry(name, next)}, byTime)
		}
		s.expiries = append(s.expiries, e)
	}
	for name, certs := range s.issued {
		if s.byName[name] == nil {
			s.expiries = append(s.expiries, s.firstExpiry(name, certs))
		}
	}
	for _, c := range issued {
		if len(c.Leaf.IPAddresses) > 0 {
			s.byIP = append(s.byIP, c)
			s.expiries = append(s.expiries, s.own[c].expiry(c.Leaf.IPAddresses[0].String()))
		}
	}
	slices.SortFunc(s.expiries, func(a, b Expiry) int { return strings.Compare(a.Name, b.Name) })

	if len(all) > 0 {
		// The fallback also has the certificates of other key types for the first certificate's name.
		s.fallback = all[:1]
		if names := all[0].Leaf.DNSNames; len(names) > 0 {
			name := strings.ToLower(names[0])
			s.fallback = s.byName[name]
			if s.fallback == nil {
				s.fallback = s.issued[name]
			}
		}
	}
	return s
}

func byName(all []*tls.Certificate) map[string][]*tls.Certificate {
	names := make(map[string][]*tls.Certificate)
	for _, c := range all {
		for _, name := range c.Leaf.DNSNames {
			name = strings.ToLower(name)
			if !slices.Contains(names[name], c) {
				names[name] = append(names[name], c)
			}
		}
	}
	for _, certs := range names {
		slices.SortStableFunc(certs, func(a, b *tls.Certificate) int { return cost(a) - cost(b) })
	}
	return names
}

func (s *certSet) firstExpiry(name string, certs []*tls.Certificate) Expiry {
	all := make([]Expiry, len(certs))
	for i, c := range certs {
		all[i] = s.own[c].expiry(name)
	}
	return slices.MinFunc(all, byTime)
}

func byTime(a, b Expiry) int { return a.NotAfter.Compare(b.NotAfter) }

// cost orders certificates by the cost of a signature.
func cost(c *tls.Certificate) int {
	switch c.Leaf.PublicKey.(type) {
	case *ecdsa.PublicKey:
		return 0
	case ed25519.PublicKey:
		return 1
	}
	return 2 // RSA: some forty times the cost
}

// choose returns the certificate for a handshake.
//
// SupportsCertificate also checks that the certificate covers the name. The default certificate does not cover
// an unknown name, so it is checked without the name.
func (s *certSet) choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	name := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	c, valid := best(s.byName[name], hello)
	if valid {
		return c, nil
	}
	if name == "" && s.byIP != nil {
		return s.forAddress(hello.Conn), nil
	}
	_, parent, _ := strings.Cut(name, ".")
	for _, certs := range [...][]*tls.Certificate{s.byName["*."+parent], s.issued[name], s.issued["*."+parent]} {
		next, valid := best(certs, hello)
		if valid {
			return next, nil
		}
		c = cmp.Or(c, next)
	}
	if s.others != nil {
		c = cmp.Or(s.others(name), c)
	}
	if c != nil {
		return c, nil // it may have expired, but there is no other
	}
	if len(s.fallback) == 0 {
		return nil, errors.New("no certificates")
	}
	unnamed := *hello
	unnamed.ServerName = ""
	if c, _ := best(s.fallback, &unnamed); c != nil {
		return c, nil
	}
	return s.fallback[0], nil // the handshake fails with an error that says why
}

// forAddress returns the certificate for the address to which a client has connected. Behind address translation that
// is not known, so it is the first one.
func (s *certSet) forAddress(conn net.Conn) *tls.Certificate {
	if local, ok := conn.LocalAddr().(*net.TCPAddr); ok {
		for _, c := range s.byIP {
			if slices.ContainsFunc(c.Leaf.IPAddresses, local.IP.Equal) {
				return c
			}
		}
	}
	return s.byIP[0]
}

// best returns the first certificate that the client supports and that has not expired, or else the first that
// it supports, or nil.
func best(certs []*tls.Certificate, hello *tls.ClientHelloInfo) (c *tls.Certificate, valid bool) {
	for _, next := range certs {
		switch {
		case hello.SupportsCertificate(next) != nil:
		case time.Now().Before(next.Leaf.NotAfter):
			return next, true
		case c == nil:
			c = next
		}
	}
	return c, false
}
