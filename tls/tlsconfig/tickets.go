package tlsconfig

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"sluice/internal/must"
)

const (
	// ticketRotation is how long one key is used for new tickets. ticketLife is how long a ticket is accepted
	// (RFC 8446 §4.6.1 allows at most seven days).
	ticketRotation = 24 * time.Hour
	ticketLife     = 7 * ticketRotation

	secretBytes  = 32
	exportedSize = 8 + secretBytes // seconds of Unix time, secret
	maxSecrets   = int(ticketLife/ticketRotation) + 1
)

// Tickets has the secrets from which the keys of session tickets are derived. They can be handed over to a
// successor process, so that clients can resume their sessions. The secrets are only in memory. It is safe for
// concurrent use.
type Tickets struct {
	mu      sync.Mutex // guards the fields below
	secrets []ticketSecret
	configs map[string]*tls.Config // by scope
}

// ticketSecret is the secret of one day. The newest comes first.
type ticketSecret struct {
	made   time.Time
	secret [secretBytes]byte
}

// NewTickets returns Tickets with one new secret.
func NewTickets(now time.Time) *Tickets {
	return &Tickets{secrets: []ticketSecret{newTicketSecret(now)}, configs: make(map[string]*tls.Config)}
}

func newTicketSecret(now time.Time) ticketSecret {
	s := ticketSecret{made: now}
	rand.Read(s.secret[:])
	return s
}

// Config returns the configuration of a scope, and keeps its ticket keys current. If there is none yet, it
// calls fresh to make one. A ticket is accepted only in the scope in which it was made, because a client must
// not resume a session with another certificate.
func (t *Tickets) Config(scope string, fresh func() *tls.Config) *tls.Config {
	t.mu.Lock()
	defer t.mu.Unlock()
	c, ok := t.configs[scope]
	if !ok {
		c = fresh()
		t.configs[scope] = c
		t.setLocked(scope, c)
	}
	return c
}

// Retain removes the scopes for which named returns false.
func (t *Tickets) Retain(named func(scope string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.configs, func(scope string, _ *tls.Config) bool { return !named(scope) })
}

// Rotate makes a new secret when the current one is a day old. It removes secrets that are too old for any
// valid ticket.
func (t *Tickets) Rotate(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.secrets[0].made) < ticketRotation {
		return
	}
	kept := slices.DeleteFunc(t.secrets, func(s ticketSecret) bool { return now.Sub(s.made) >= ticketLife })
	t.secrets = slices.Insert(kept[:min(len(kept), maxSecrets-1)], 0, newTicketSecret(now))
	t.setAllLocked()
}

func (t *Tickets) setAllLocked() {
	for scope, c := range t.configs {
		t.setLocked(scope, c)
	}
}

// setLocked sets the ticket keys of c for its scope.
func (t *Tickets) setLocked(scope string, c *tls.Config) {
	keys := make([][32]byte, 0, len(t.secrets))
	for _, s := range t.secrets {
		key := must.Get(hkdf.Key(sha256.New, s.secret[:], nil, "sluice session tickets\x00"+scope, 32))
		keys = append(keys, [32]byte(key))
	}
	c.SetSessionTicketKeys(keys)
}

// Export returns the secrets for a successor process. The result must be kept secret, too.
func (t *Tickets) Export() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := make([]byte, 0, len(t.secrets)*exportedSize)
	for _, s := range t.secrets {
		b = binary.LittleEndian.AppendUint64(b, uint64(s.made.Unix()))
		b = append(b, s.secret[:]...)
	}
	return b
}

var errTickets = errors.New("not secrets of session tickets")

// Import replaces the secrets with those that another process exported.
func (t *Tickets) Import(b []byte) error {
	if len(b) == 0 || len(b)%exportedSize != 0 || len(b) > maxSecrets*exportedSize {
		return errTickets
	}
	var secrets []ticketSecret
	for one := range slices.Chunk(b, exportedSize) {
		made := time.Unix(int64(binary.LittleEndian.Uint64(one)), 0)
		secrets = append(secrets, ticketSecret{made, [secretBytes]byte(one[8:])})
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.secrets = secrets
	t.setAllLocked()
	return nil
}
