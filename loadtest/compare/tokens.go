package main

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sync/errgroup"

	"sluice/internal/issuer"
)

// The numbers of tenants and tokens.
const (
	tenants     = 100
	knownTokens = 1000 // of all tenants together; each is in the gateway's cache

	// Signing a token costs more than a proxy needs to verify it, so there cannot be a new one for each request.
	// Instead, distinctTokens are used in turn with a gateway that caches cacheTokens, so that each has left the
	// cache when it is used again.
	distinctTokens = 4096
	cacheTokens    = 256
)

// credentials are the tokens of a run and the keys to verify them.
type credentials struct {
	signer           *issuer.Issuer
	issuer, audience string
	jwks, publicKey  string // files
	known, distinct  []string
	refused          map[string]string // tokens that must be refused, by the reason
}

// newCredentials makes an RSA key, signs the tokens that must be refused, and saves the public key in dir.
func newCredentials(dir string) (*credentials, error) {
	private, err := issuer.Generate(issuer.RS256)
	if err != nil {
		return nil, err
	}
	key, err := issuer.NewKey(private)
	if err != nil {
		return nil, err
	}
	from, err := issuer.New(issuer.Options{Keys: []issuer.Key{key}})
	if err != nil {
		return nil, err
	}
	c := &credentials{
		signer: from, issuer: from.URL(), audience: from.Audience(),
		jwks: filepath.Join(dir, "jwks.json"), publicKey: filepath.Join(dir, "issuer.pem"),
	}
	der, err := x509.MarshalPKIXPublicKey(private.Public())
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(c.publicKey, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}), 0o644); err != nil {
		return nil, err
	}
	if err := os.WriteFile(c.jwks, from.JWKS(), 0o644); err != nil {
		return nil, err
	}
	return c, c.addRefused(from)
}

// signMany signs the known and the distinct tokens.
func (c *credentials) signMany() error {
	say("signing %d tokens", distinctTokens)
	c.distinct = make([]string, distinctTokens)
	c.known = c.distinct[:knownTokens]
	signers := new(errgroup.Group)
	signers.SetLimit(runtime.NumCPU())
	for i := range c.distinct {
		signers.Go(func() (err error) {
			c.distinct[i], err = c.signer.Token(claims(i))
			return err
		})
	}
	return signers.Wait()
}

func claims(i int) issuer.Claims {
	return issuer.Claims{
		Tenant: fmt.Sprintf("org_%04d", i%tenants), Subject: fmt.Sprintf("auth0|user-%06d", i),
		Permissions: []string{"read:items", "write:items"}, TTL: 12 * time.Hour,
	}
}

// addRefused makes the tokens that must be refused.
func (c *credentials) addRefused(from *issuer.Issuer) error {
	expired, other := claims(0), claims(0)
	expired.TTL = -time.Hour
	other.Audience = []string{"https://elsewhere.example"}
	c.refused = map[string]string{}
	for what, with := range map[string]issuer.Claims{expiredToken: expired, "for another audience": other} {
		token, err := from.Token(with)
		if err != nil {
			return err
		}
		c.refused[what] = token
	}
	valid, err := from.Token(claims(0))
	if err != nil {
		return err
	}
	// Change one character of the signature, so that it is still valid base64 of the right length.
	forged := []byte(valid)
	at := len(forged) - 100
	if forged[at] == 'A' {
		forged[at] = 'B'
	} else {
		forged[at] = 'A'
	}
	c.refused[forgedToken] = string(forged)
	return nil
}

// Keys in credentials.refused.
const (
	forgedToken  = "forged" // with a wrong signature
	expiredToken = "expired"
)
