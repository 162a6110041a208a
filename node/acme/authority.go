package acme

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"sluice/conf"
	"sluice/tls/tlsconfig"
)

// authority orders certificates at an ACME server.
type authority struct {
	*Manager
	order
}

var _ certmagic.Issuer = authority{}

// IssuerKey names the directory of the authority's files.
func (a authority) IssuerKey() string { return issuerKey(a.settings) }

func issuerKey(settings conf.ACME) string { return hashOf(settings.URL) }

// Issue orders a certificate. certmagic has locked its domain.
func (a authority) Issue(ctx context.Context, csr *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	client, err := a.client()
	if err != nil {
		return nil, err
	}
	defer client.HTTPClient.CloseIdleConnections()
	account := acme.Account{TermsOfServiceAgreed: true}
	if a.settings.Email != "" {
		account.Contact = []string{"mailto:" + a.settings.Email}
	}
	if account.PrivateKey, err = a.accountKey(ctx); err != nil {
		return nil, err
	}
	if account, err = a.register(ctx, client.Client, account); err != nil {
		return nil, err
	}
	order, err := acmez.OrderParametersFromCSR(account, csr)
	if err != nil {
		return nil, err
	}
	chains, err := client.ObtainCertificate(ctx, order)
	if err != nil {
		return nil, err
	}
	if len(chains) == 0 {
		return nil, errors.New("the authority has sent no certificate")
	}
	a.issued.Add(1)
	a.o.Log.Info("certificate issued", "domain", a.domain, "authority", a.settings.URL)
	return &certmagic.IssuedCertificate{Certificate: chains[0].ChainPEM}, nil
}

// register returns the account of a key, and creates it if there is none.
func (a authority) register(ctx context.Context, client *acme.Client, account acme.Account) (acme.Account, error) {
	eab := a.settings.EAB
	if eab.KeyID == "" {
		return client.NewAccount(ctx, account) // returns the one that there is (RFC 8555 §7.3.1)
	}
	// Google accepts the credentials only once, so one order at a time looks whether there is an account.
	lock := "accounts/" + a.IssuerKey()
	if err := a.storage.Lock(ctx, lock); err != nil {
		return account, err
	}
	defer a.storage.Unlock(context.WithoutCancel(ctx), lock) //nolint:errcheck // the lock ends by itself
	known, err := client.GetAccount(ctx, account)
	if p, ok := errors.AsType[acme.Problem](err); !ok || p.Type != acme.ProblemTypeAccountDoesNotExist {
		return known, err
	}
	key, err := eab.Key()
	if err != nil {
		return account, err
	}
	err = account.SetExternalAccountBinding(ctx, client, acme.EAB{KeyID: eab.KeyID, MACKey: base64.RawURLEncoding.EncodeToString(key)})
	if err != nil {
		return account, err
	}
	return client.NewAccount(ctx, account)
}

func (a authority) client() (*acmez.Client, error) {
	transport, err := transportTo(a.settings)
	if err != nil {
		return nil, err
	}
	solvers := map[string]acmez.Solver{acme.ChallengeTypeTLSALPN01: solver{a.storage}}
	if a.hasPlain.Load() {
		solvers[acme.ChallengeTypeHTTP01] = solver{a.storage}
	}
	return &acmez.Client{
		Client: &acme.Client{
			Directory: a.settings.URL, UserAgent: "sluice", Logger: slog.New(quiet{a.o.Log.Handler()}),
			HTTPClient: &http.Client{Transport: transport, Timeout: 30 * time.Second},
		},
		ChallengeSolvers: solvers,
	}, nil
}

// Check returns an error if the files of the settings cannot be used.
func Check(settings conf.ACME) error {
	_, err := transportTo(settings)
	return err
}

func transportTo(settings conf.ACME) (*http.Transport, error) {
	config, err := tlsconfig.Client(&conf.UpstreamTLS{CA: settings.CA}, "authority")
	if err != nil {
		return nil, err
	}
	config.ServerName = "" // that of each URL, because the directory may name other hosts
	return &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, ForceAttemptHTTP2: true}, nil
}

// accountKey returns the key of the account, which all nodes share. The first caller makes it.
func (a authority) accountKey(ctx context.Context) (crypto.Signer, error) {
	path := "accounts/" + a.IssuerKey() + "/" + hashOf(a.settings.Email+a.settings.EAB.KeyID) + ".key"
	if text, err := a.storage.Load(ctx, path); err == nil {
		return certmagic.PEMDecodePrivateKey(text)
	}
	if err := a.storage.Lock(ctx, path); err != nil {
		return nil, err
	}
	defer a.storage.Unlock(context.WithoutCancel(ctx), path) //nolint:errcheck // the lock ends by itself
	if text, err := a.storage.Load(ctx, path); err == nil {
		return certmagic.PEMDecodePrivateKey(text)
	}
	key, err := certmagic.StandardKeyGenerator{KeyType: certmagic.P256}.GenerateKey()
	if err != nil {
		return nil, err
	}
	text, err := certmagic.PEMEncodePrivateKey(key)
	if err != nil {
		return nil, err
	}
	return key.(crypto.Signer), a.storage.Store(ctx, path, text)
}

// quiet logs the steps of an order for debugging. When an order fails, the Manager logs why.
type quiet struct{ slog.Handler }

func (q quiet) Enabled(ctx context.Context, _ slog.Level) bool {
	return q.Handler.Enabled(ctx, slog.LevelDebug)
}

func (q quiet) Handle(ctx context.Context, r slog.Record) error {
	r.Level, r.Message = slog.LevelDebug, "acme: "+r.Message
	return q.Handler.Handle(ctx, r)
}

func (q quiet) WithAttrs(attrs []slog.Attr) slog.Handler { return quiet{q.Handler.WithAttrs(attrs)} }
