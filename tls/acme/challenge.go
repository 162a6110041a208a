package acme

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
	"github.com/miekg/dns"

	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/tls/acmedns"
)

// ALPN is the protocol by which a CA asks for a challenge (RFC 8737).
const ALPN = acmez.ACMETLS1Protocol

// challengeTTL is how long the response to a challenge is served if the node that has caused it ends.
const challengeTTL = orderTimeout

// present gives the response to a challenge to all nodes or to DNS, and waits until they have it. The caller calls
// remove, also after an error.
func (m *Manager) present(ctx context.Context, s *setup, c acme.Challenge, r request) (remove func(), err error) {
	if c.Type == acme.ChallengeTypeDNS01 {
		p := acmedns.Publisher{Settings: *s.DNS, Resolver: s.resolver()}
		withdraw, err := p.Publish(ctx, c, r.delegate)
		return func() {
			if failed := withdraw(); failed != nil && err == nil {
				m.o.Log.Warn("the TXT record of a challenge was not removed", "domain", r.domain, telemetry.KeyError, failed)
			}
		}, err
	}
	key := challengeKey(c)
	remove = func() { _ = m.o.Entries.Delete(challengeKind, key) } // otherwise it expires
	if err := m.o.Entries.Set(challengeKind, key, []byte(c.KeyAuthorization), time.Now().Add(challengeTTL)); err != nil {
		return remove, err
	}
	return remove, wait.Sleep(ctx, m.locker.replicationDelay)
}

func challengeKey(c acme.Challenge) string {
	if c.Type == acme.ChallengeTypeTLSALPN01 {
		return hashOf(c.Type + " " + canonical(c.Identifier.Value))
	}
	return hashOf(c.Type + " " + c.Token)
}

func (m *Manager) keyAuthorization(c acme.Challenge) (string, bool) {
	e, ok := m.o.Entries.Get(challengeKind, challengeKey(c))
	return string(e.Value), ok
}

// HTTPChallengeResponse returns the response to an HTTP challenge, whichever node has caused it. It returns false for a
// token that is not known, because a service may have challenges of its own.
func (m *Manager) HTTPChallengeResponse(token string) (string, bool) {
	return m.keyAuthorization(acme.Challenge{Type: acme.ChallengeTypeHTTP01, Token: token})
}

// TLSChallengeCertificate returns the certificate that responds to a TLS-ALPN challenge.
func (m *Manager) TLSChallengeCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	c := acme.Challenge{Type: acme.ChallengeTypeTLSALPN01, Identifier: m.identifier(strings.ToLower(hello.ServerName))}
	keyAuthorization, ok := m.keyAuthorization(c)
	if !ok {
		return nil, fmt.Errorf("no ACME challenge for %q", hello.ServerName)
	}
	c.KeyAuthorization = keyAuthorization
	return acmez.TLSALPN01ChallengeCert(c)
}

// identifier returns the name that the CA asks about. For an IP address it sends the reverse name (RFC 8738 §6).
func (m *Manager) identifier(serverName string) acme.Identifier {
	if strings.HasSuffix(serverName, ".arpa") {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, n := range m.own {
			if reverse, err := dns.ReverseAddr(n.domain); err == nil && reverse == serverName+"." {
				return acme.Identifier{Type: "ip", Value: n.domain}
			}
		}
	}
	return acme.Identifier{Type: "dns", Value: serverName}
}
