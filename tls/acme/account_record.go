package acme

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"strings"
	"time"

	"sluice/internal/must"
	"sluice/telemetry"
)

// An account is its key. Raised rate limits and CAA records name the account, so it must outlast a change of the e-mail
// address. But the path of the key has a hash of that address, and nodes of all versions look for it there. So a new
// address gets a copy of the key before.

// accountRecord is stored beside the key of an account.
type accountRecord struct {
	Binding string `json:"binding"`       // hash of the key id of the external account
	URL     string `json:"url,omitempty"` // "": the CA has not been asked with this e-mail address yet
}

func keyPath(account string) string    { return "accounts/" + account + ".key" }
func recordPath(account string) string { return "accounts/" + account + ".json" }

func (s *storage) accountRecord(account string) (r accountRecord, ok bool) {
	text, err := s.load(recordPath(account))
	if err != nil || json.Unmarshal(text, &r) != nil {
		return accountRecord{}, false
	}
	return r, true
}

// accountURL returns the URL of the setup's account, or "" if it is not known yet.
func (s *storage) accountURL(of *setup) string {
	r, _ := s.accountRecord(of.account)
	return r.URL
}

func (s *storage) storeAccountRecord(of *setup, url string) error {
	return s.store(recordPath(of.account), must.JSON(accountRecord{Binding: hashOf(of.EAB.KeyID), URL: url}))
}

// formerAccount returns the newest account at the same CA whose settings differed only in the e-mail address, or "".
// A key without a record may be bound to another external account, so it counts only for settings without one.
func (s *storage) formerAccount(of *setup) (former string) {
	var newest time.Time
	for _, f := range s.files() {
		account := strings.TrimSuffix(strings.TrimPrefix(f.Path, "accounts/"), ".key")
		if f.Path != keyPath(account) || !strings.HasPrefix(account, of.caID+"/") {
			continue
		}
		fits := of.EAB.KeyID == ""
		if r, ok := s.accountRecord(account); ok {
			fits = r.Binding == hashOf(of.EAB.KeyID)
		}
		if fits && f.Time.After(newest) {
			former, newest = account, f.Time
		}
	}
	return former
}

// accountKey returns the key of the setup's account, which all nodes share.
func (m *Manager) accountKey(ctx context.Context, s *setup) (crypto.Signer, error) {
	path := keyPath(s.account)
	if _, ok := m.storage.file(path); !ok {
		if err := m.createAccountKey(ctx, s); err != nil {
			return nil, err
		}
	}
	text, err := m.storage.load(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%s is not PEM", path)
	}
	if _, ok := m.storage.accountRecord(s.account); !ok {
		if err := m.storage.storeAccountRecord(s, ""); err != nil {
			return nil, err
		}
	}
	return x509.ParseECPrivateKey(block.Bytes)
}

// createAccountKey stores the key of the former account, or a new one, unless another node is first.
func (m *Manager) createAccountKey(ctx context.Context, s *setup) error {
	path := keyPath(s.account)
	_, unlock, err := m.locker.lock(ctx, path)
	if err != nil {
		return err
	}
	defer unlock()
	if _, ok := m.storage.file(path); ok {
		return nil
	}
	former := m.storage.formerAccount(s)
	if former == "" {
		_, text := newKey()
		return m.storage.store(path, text)
	}
	text, err := m.storage.load(keyPath(former))
	if err != nil {
		return err
	}
	if err := m.rateLimits.inherit(s.ordersOf(s.account), s.ordersOf(former)); err != nil {
		return err
	}
	return m.storage.store(path, text)
}

// accountRetry is how long the leader waits after it has failed to open an account. An order tries sooner.
const accountRetry = 10 * time.Minute

// openAccountsLocked opens the accounts whose URL is not known, because operators need that before the first order, and
// the next one may be weeks away.
func (l *leader) openAccountsLocked(ctx context.Context, now time.Time) {
	for _, s := range l.setups {
		if now.Before(s.nextOpening) || l.storage.accountURL(s) != "" {
			continue
		}
		s.nextOpening = now.Add(accountRetry)
		l.jobs.Go(func() {
			if err := s.ca.openAccount(ctx); err != nil { // an order reports the same error
				l.o.Log.Debug("the ACME account is not known", "authority", s.URL, telemetry.KeyError, err)
			}
		})
	}
}
