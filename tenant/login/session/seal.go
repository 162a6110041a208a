package session

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"sluice/internal/must"
)

const (
	secretIDLength = 8
	secretLifetime = 100 * 365 * 24 * time.Hour // it ends when it is renewed
)

var textEncoding = base64.RawURLEncoding.Strict()

func newAEAD(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// seal encrypts and authenticates v as JSON. What is sealed for one purpose cannot be opened for another.
func seal(key []byte, purpose string, v any) []byte {
	aead := must.Get(newAEAD(key)) // it fails only for keys of a wrong length
	return aead.Seal(nil, nil, must.JSON(v), []byte(purpose))
}

func open(key []byte, purpose string, sealed []byte, v any) bool {
	aead, err := newAEAD(key)
	if err != nil {
		return false
	}
	text, err := aead.Open(nil, nil, sealed, []byte(purpose))
	return err == nil && json.Unmarshal(text, v) == nil
}

// SecretOf returns the id of the secret that has sealed a text.
func SecretOf(text string) string { return text[:min(len(text), secretIDLength)] }

// Seal returns v as a text for a cookie or a URL, which only the nodes of this cluster can read.
func (s *Store) Seal(ctx context.Context, purpose string, v any) string {
	secret := s.newestSecret(ctx)
	return secret.ID + textEncoding.EncodeToString(seal(secret.Sealed, purpose, v))
}

// Open reads a text from [Store.Seal] into v, and reports whether it is genuine.
func (s *Store) Open(ctx context.Context, purpose, text string, v any) bool {
	id := SecretOf(text)
	sealed, err := textEncoding.DecodeString(text[len(id):])
	if err != nil || len(sealed) == 0 {
		return false
	}
	// Anybody can make up a text, so this asks at most once a second.
	if s.session(id) == nil && time.Now().UnixMilli()-s.askedForSecrets.Load() > 1000 {
		s.fetchSecrets(ctx)
		s.askedForSecrets.Store(time.Now().UnixMilli())
	}
	secret := s.session(id)
	return secret != nil && open(secret.Record().Sealed, purpose, sealed, v)
}

// fetchSecrets asks the other members for their secrets.
func (s *Store) fetchSecrets(ctx context.Context) { s.fetch(ctx, secrets, &Request{Secrets: true}) }

// newestSecret returns the secret that seals. The first node that needs one makes it.
func (s *Store) newestSecret(ctx context.Context) *Record {
	newest := func() *Record {
		for _, r := range slices.Backward(s.secretRecords()) {
			if !r.Ended {
				return r
			}
		}
		return nil
	}
	r := newest()
	if r == nil {
		s.fetchSecrets(ctx)
		r = newest()
	}
	if r != nil {
		return r
	}
	made, _, _ := s.fetches.Do("new secret", func() (any, error) {
		now := wallNow()
		r := &Record{
			ID: strings.ToLower(rand.Text()[:secretIDLength]), Version: 1, App: secrets,
			Began: now, Until: now.Add(secretLifetime), Sealed: make([]byte, 32),
		}
		rand.Read(r.Sealed)
		s.put(ctx, r)
		return r, nil
	})
	return made.(*Record)
}

func (s *Store) secretRecords() []*Record { return s.OfPerson(secrets, "") }

// RenewSecret replaces the secret that seals cookies. That ends all sessions and links, and log-ins in progress.
// It returns the members that did not confirm it; they follow when they are back.
func (s *Store) RenewSecret(ctx context.Context) (missing []string) {
	s.fetchSecrets(ctx)
	return s.End(ctx, s.secretRecords())
}
