package acme

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// ALPN is the protocol by which an authority asks for a challenge (RFC 8737).
const ALPN = acmez.ACMETLS1Protocol

// challengeLife is how long a challenge is answered if the node that has caused it ends.
const challengeLife = 15 * time.Minute

// solver gives the answers to challenges to all nodes.
type solver struct{ *storage }

var _ acmez.Waiter = solver{}

// Present is called before the authority asks.
func (s solver) Present(_ context.Context, c acme.Challenge) error {
	return s.entries.Set(challengeKind, answerKey(c), []byte(c.KeyAuthorization), time.Now().Add(challengeLife))
}

// Wait waits until the other nodes have the answer.
func (s solver) Wait(ctx context.Context, _ acme.Challenge) error { return sleep(ctx, s.settle) }

// CleanUp is called after the authority has asked.
func (s solver) CleanUp(_ context.Context, c acme.Challenge) error {
	return s.entries.Delete(challengeKind, answerKey(c))
}

func answerKey(c acme.Challenge) string {
	if c.Type == acme.ChallengeTypeTLSALPN01 {
		return hashOf(c.Type + " " + strings.ToLower(c.Identifier.Value))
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
	c := acme.Challenge{
		Type: acme.ChallengeTypeTLSALPN01, Identifier: acme.Identifier{Type: "dns", Value: strings.ToLower(hello.ServerName)},
	}
	var ok bool
	if c.KeyAuthorization, ok = m.answer(c); !ok {
		return nil, fmt.Errorf("no ACME challenge for %q", hello.ServerName)
	}
	return acmez.TLSALPN01ChallengeCert(c)
}
