package acme

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"sluice/conf"
	"sluice/internal/backoff"
	"sluice/internal/callout"
	"sluice/telemetry"
)

const userAgent = "sluice"

// acmeClient talks to a CA by ACME. It reuses the connections and the account from one order to the next.
type acmeClient struct {
	m *Manager
	*setup

	mu       sync.Mutex // guards the fields below, and is held while they are fetched
	client   *acme.Client
	dir      acme.Directory
	failed   error // why there is no client
	failedAt time.Time
	known    acme.Account // without a location: none yet
}

// directory returns the client and the CA's directory.
func (s *acmeClient) directory(ctx context.Context) (*acme.Client, acme.Directory, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		return s.client, s.dir, nil
	}
	if time.Since(s.failedAt) < outagePause { // so that thousands of names do not wait for it one after the other
		return nil, s.dir, s.failed
	}
	web, err := clientOf(s.ACME)
	if err != nil {
		return nil, s.dir, err
	}
	client := &acme.Client{Directory: s.URL, UserAgent: userAgent, HTTPClient: web}
	s.dir, err = client.GetDirectory(ctx)
	if err != nil {
		web.CloseIdleConnections()
		if ctx.Err() == nil {
			s.failed, s.failedAt = err, time.Now()
		}
		return nil, s.dir, err
	}
	s.client = client
	return client, s.dir, nil
}

// open returns the client and the account.
func (s *acmeClient) open(ctx context.Context) (*acme.Client, acme.Account, error) {
	client, _, err := s.directory(ctx)
	if err != nil {
		return nil, acme.Account{}, err
	}
	account, err := s.accountAt(ctx, client)
	if err != nil {
		s.reset()
	}
	return client, account, err
}

// reset makes the next order begin anew, with the CA file as it is then.
func (s *acmeClient) reset() {
	s.close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client, s.known = nil, acme.Account{}
}

func (s *acmeClient) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		s.client.HTTPClient.CloseIdleConnections()
	}
}

func (s *acmeClient) openAccount(ctx context.Context) error {
	if _, ok := s.m.storage.file(keyPath(s.account)); ok {
		// The key gets its record even while the CA is down, so that a later change of the settings can go by it.
		if _, err := s.m.accountKey(ctx, s.setup); err != nil {
			return err
		}
	}
	_, _, err := s.open(ctx)
	return err
}

// accountAt returns the account, and creates it if there is none.
func (s *acmeClient) accountAt(ctx context.Context, client *acme.Client) (account acme.Account, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known.Location != "" {
		return s.known, nil
	}
	account.TermsOfServiceAgreed = true
	account.Contact = s.contact()
	account.PrivateKey, err = s.m.accountKey(ctx, s.setup)
	if err != nil {
		return account, err
	}
	account, err = s.register(ctx, client, account)
	if err != nil {
		return account, err
	}
	s.known = account
	s.m.o.Log.Info("ACME account in use", "authority", s.URL, "account", account.Location)
	if s.m.storage.accountURL(s.setup) != account.Location {
		s.updateContact(ctx, client, account)
		_ = s.m.storage.storeAccountRecord(s.setup, account.Location) // otherwise it is asked for again
	}
	return account, nil
}

func (s *setup) contact() []string {
	if s.Email == "" {
		return nil
	}
	return []string{"mailto:" + s.Email}
}

// updateContact tells the CA a changed e-mail address, which it ignores in a request for an account that it has (RFC
// 8555 §7.3.1). Let's Encrypt stores no addresses.
func (s *acmeClient) updateContact(ctx context.Context, client *acme.Client, account acme.Account) {
	if s.Email == "" || slices.Equal(account.Contact, s.contact()) {
		return
	}
	update := acme.Account{Contact: s.contact(), Location: account.Location, PrivateKey: account.PrivateKey}
	if _, err := client.UpdateAccount(ctx, update); err != nil {
		s.m.o.Log.Warn("the CA has not accepted the e-mail address of the account",
			"authority", s.URL, telemetry.KeyError, reasonOf(err))
	}
}

func (s *acmeClient) register(ctx context.Context, client *acme.Client, account acme.Account) (acme.Account, error) {
	if s.EAB.KeyID == "" {
		return client.NewAccount(ctx, account) // returns the one that there is (RFC 8555 §7.3.1)
	}
	// Google accepts the credentials only once, so one node at a time checks whether there is an account.
	_, unlock, err := s.m.locker.lock(ctx, "accounts/"+s.caID)
	if err != nil {
		return account, err
	}
	defer unlock()
	known, err := client.GetAccount(ctx, account)
	if p, ok := errors.AsType[acme.Problem](err); !ok || p.Type != acme.ProblemTypeAccountDoesNotExist {
		return known, err
	}
	key, err := s.EAB.Key()
	if err != nil {
		return account, err
	}
	binding := acme.EAB{KeyID: s.EAB.KeyID, MACKey: base64.RawURLEncoding.EncodeToString(key)}
	if err := account.SetExternalAccountBinding(ctx, client, binding); err != nil {
		return account, err
	}
	return client.NewAccount(ctx, account)
}

// Check returns an error if the files of the settings cannot be used.
func Check(settings conf.ACME) error {
	_, err := clientOf(settings)
	return err
}

func clientOf(settings conf.ACME) (*http.Client, error) {
	files := callout.TLS{CA: settings.CA}
	if _, err := files.Config(); err != nil {
		return nil, err
	}
	client := callout.NewClient(callout.Options{
		TLS: files, Conns: maxConcurrentOrders, Redirects: 10, MaxHeaderBytes: maxResponseBytes,
	})
	return &http.Client{
		Transport: retryAfterTransport{client}, CheckRedirect: client.CheckRedirect, Timeout: 30 * time.Second,
	}, nil
}

// retryAfterTransport passes the Retry-After of an error response to the caller; the errors of acmez leave it out.
// It also bounds the body, which acmez reads whole.
type retryAfterTransport struct{ client *http.Client }

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (t retryAfterTransport) CloseIdleConnections() { t.client.CloseIdleConnections() }

// maxResponseBytes bounds the header of a CA's response, and its body.
const maxResponseBytes = 1 << 20

type retryAfterKey struct{}

func withRetryAfter(ctx context.Context, at *time.Time) context.Context {
	return context.WithValue(ctx, retryAfterKey{}, at)
}

// RoundTrip implements http.RoundTripper.
func (t retryAfterTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.client.Transport.RoundTrip(req)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxResponseBytes)
	}
	at, ok := req.Context().Value(retryAfterKey{}).(*time.Time)
	if err != nil || !ok {
		return resp, err
	}
	*at = time.Time{}
	if resp.StatusCode >= http.StatusBadRequest {
		*at = retryAfter(resp)
	}
	return resp, nil
}

// maxRetryAfter is the longest Retry-After that is honoured: the longest period of Let's Encrypt's limits.
const maxRetryAfter = 7 * 24 * time.Hour

// retryAfter returns the time until which a response asks to wait, or the zero time.
func retryAfter(resp *http.Response) time.Time {
	now := time.Now()
	delay := backoff.RetryAfter(resp.Header, now)
	if delay == 0 {
		return time.Time{}
	}
	return now.Add(min(delay, maxRetryAfter))
}
