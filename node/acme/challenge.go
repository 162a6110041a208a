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

// ALPN is the protocol by which an authority asks for a challenge (RFC 8737).
const ALPN = acmez.ACMETLS1Protocol

// challengeLife is how long a challenge is answered if the node that has caused it ends.
const challengeLife = orderTimeout

// present gives the answer to a challenge to all nodes or to DNS, and waits until they have it. The caller calls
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
	key := answerKey(c)
	remove = func() { _ = m.o.Entries.Delete(challengeKind, key) } // otherwise it expires
	if err := m.o.Entries.Set(challengeKind, key, []byte(c.KeyAuthorization), time.Now().Add(challengeLife)); err != nil {
		return remove, err
	}
	return remove, wait.Sleep(ctx, m.locker.arrival)
}

func answerKey(c acme.Challenge) string {
	if c.Type == acme.ChallengeTypeTLSALPN01 {
		return hashOf(c.Type + " " + canonical(c.Identifier.Value))
	}
	return hashOf(c.Type + " " + c.Token)
}

func (m *Manager) answer(c acme.Challenge) (string, bool) {
	e, ok := m.o.Entries.Get(challengeKind, answerKey(c))
	return string(e.Value), ok
}

// AnswerHTTP returns the answer to an HTTP challenge, whichever node has caused it. It returns false for a token that
// is not known, because a service may have challenges of its own.
func (m *Manager) AnswerHTTP(token string) (string, bool) {
	return m.answer(acme.Challenge{Type: acme.ChallengeTypeHTTP01, Token: token})
}

// AnswerTLS returns the certificate that answers a TLS-ALPN challenge.
func (m *Manager) AnswerTLS(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	c := acme.Challenge{Type: acme.ChallengeTypeTLSALPN01, Identifier: m.identifier(strings.ToLower(hello.ServerName))}
	var ok bool
	if c.KeyAuthorization, ok = m.answer(c); !ok {
		return nil, fmt.Errorf("no ACME challenge for %q", hello.ServerName)
	}
	return acmez.TLSALPN01ChallengeCert(c)
}

// identifier returns what the authority asks about. For an IP address it sends the reverse name (RFC 8738 §6).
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
