package acme

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"sluice/conf"
	"sluice/tls/tlsconfig"
)

const userAgent = "sluice"

// server is an authority that speaks ACME. It keeps the connections and the account from one order to the next.
type server struct {
	m *Manager
	*setup

	mu       sync.Mutex // guards the fields below, and is held while they are fetched
	client   *acme.Client
	dir      acme.Directory
	failed   error // why there is no client
	failedAt time.Time
	known    acme.Account // without a location: none yet
}

// directory returns the client and what the authority offers.
func (s *server) directory(ctx context.Context) (*acme.Client, acme.Directory, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		return s.client, s.dir, nil
	}
	if time.Since(s.failedAt) < downPause { // so that thousands of names do not wait for it one after the other
		return nil, s.dir, s.failed
	}
	transport, err := transportTo(s.ACME)
	if err != nil {
		return nil, s.dir, err
	}
	client := &acme.Client{
		Directory: s.URL, UserAgent: userAgent,
		HTTPClient: &http.Client{Transport: noting{transport}, Timeout: 30 * time.Second},
	}
	if s.dir, err = client.GetDirectory(ctx); err != nil {
		if transport.CloseIdleConnections(); ctx.Err() == nil {
			s.failed, s.failedAt = err, time.Now()
		}
		return nil, s.dir, err
	}
	s.client = client
	return client, s.dir, nil
}

// open returns the client and the account.
func (s *server) open(ctx context.Context) (*acme.Client, acme.Account, error) {
	client, _, err := s.directory(ctx)
	if err != nil {
		return nil, acme.Account{}, err
	}
	account, err := s.accountAt(ctx, client)
	if err != nil {
		s.forget()
	}
	return client, account, err
}

// forget makes the next order begin anew, with the file of authorities as it is then.
func (s *server) forget() {
	s.close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client, s.known = nil, acme.Account{}
}

func (s *server) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		s.client.HTTPClient.CloseIdleConnections()
	}
}

// accountAt returns the account, and creates it if there is none.
func (s *server) accountAt(ctx context.Context, client *acme.Client) (account acme.Account, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known.Location != "" {
		return s.known, nil
	}
	account.TermsOfServiceAgreed = true
	if s.Email != "" {
		account.Contact = []string{"mailto:" + s.Email}
	}
	if account.PrivateKey, err = s.accountKey(ctx); err != nil {
		return account, err
	}
	if account, err = s.register(ctx, client, account); err == nil {
		s.known = account
	}
	return account, err
}

func (s *server) register(ctx context.Context, client *acme.Client, account acme.Account) (acme.Account, error) {
	if s.EAB.KeyID == "" {
		return client.NewAccount(ctx, account) // returns the one that there is (RFC 8555 §7.3.1)
	}
	// Google accepts the credentials only once, so one node at a time looks whether there is an account.
	_, unlock, err := s.m.locker.lock(ctx, "accounts/"+s.authority)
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

// accountKey returns the key of the account, which all nodes share. The first caller makes it.
func (s *server) accountKey(ctx context.Context) (crypto.Signer, error) {
	path := "accounts/" + s.account + ".key"
	text, err := s.m.storage.load(path)
	if err != nil {
		_, unlock, err := s.m.locker.lock(ctx, path)
		if err != nil {
			return nil, err
		}
		defer unlock()
		if text, err = s.m.storage.load(path); err != nil {
			key, text := newKey()
			return key, s.m.storage.store(path, text)
		}
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%s is not PEM", path)
	}
	return x509.ParseECPrivateKey(block.Bytes)
}

// Check returns an error if the files of the settings cannot be used.
func Check(settings conf.ACME) error {
	_, err := transportTo(settings)
	return err
}

func transportTo(settings conf.ACME) (*http.Transport, error) {
	config, err := tlsconfig.Client(conf.UpstreamTLS{CA: settings.CA}, "authority")
	if err != nil {
		return nil, err
	}
	config.ServerName = "" // that of each URL, because the directory may name other hosts
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, ForceAttemptHTTP2: true,
		MaxIdleConnsPerHost: ordersAtOnce, IdleConnTimeout: 30 * time.Second,
	}, nil
}

// noting tells the caller of a request for how long the authority refuses it, which the client's errors leave out.
type noting struct{ *http.Transport }

type retryAfterKey struct{}

func withRetryAfter(ctx context.Context, at *time.Time) context.Context {
	return context.WithValue(ctx, retryAfterKey{}, at)
}

// RoundTrip implements http.RoundTripper.
func (n noting) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := n.Transport.RoundTrip(req)
	if at, ok := req.Context().Value(retryAfterKey{}).(*time.Time); ok && err == nil {
		if *at = (time.Time{}); resp.StatusCode >= http.StatusBadRequest {
			*at = retryAfter(resp)
		}
	}
	return resp, err
}

// longestPause is the longest Retry-After that is believed: the longest period of Let's Encrypt's limits.
const longestPause = 7 * 24 * time.Hour

// retryAfter returns the time in the field Retry-After (RFC 9110 §10.2.3), or the zero time.
func retryAfter(resp *http.Response) time.Time {
	text, now := resp.Header.Get("Retry-After"), time.Now()
	at, _ := http.ParseTime(text) // zero if it is no date
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		at = now.Add(time.Duration(seconds) * time.Second)
	}
	return earliest(at, now.Add(longestPause))
}
