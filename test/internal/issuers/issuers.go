// Package issuers runs an issuer of tokens for a test.
package issuers

import (
	"net/http/httptest"
	"sync"
	"testing"

	"sluice/internal/issuer"
)

const Audience = "https://api.acme.example"

// Start runs an issuer on the loopback interface until the test ends.
func Start(t *testing.T) *issuer.Issuer {
	t.Helper()
	s := httptest.NewUnstartedServer(nil)
	url := "http://" + s.Listener.Addr().String() + "/"
	i, err := issuer.New(issuer.Options{URL: url, Audience: Audience, Keys: signingKeys(t)})
	if err != nil {
		t.Fatal(err)
	}
	s.Config.Handler = i
	s.Start()
	t.Cleanup(s.Close)
	return i
}

// signingKeys returns keys that are generated once, because an RSA key takes a while.
func signingKeys(t *testing.T) []issuer.Key {
	t.Helper()
	keys, err := makeKeys()
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

var makeKeys = sync.OnceValues(func() ([]issuer.Key, error) {
	var keys []issuer.Key
	for _, algorithm := range []string{issuer.RS256, issuer.ES256, issuer.EdDSA} {
		signer, err := issuer.Generate(algorithm)
		if err != nil {
			return nil, err
		}
		key, err := issuer.NewKey(signer)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
})

// Token signs a token.
func Token(t *testing.T, i *issuer.Issuer, c issuer.Claims) string {
	t.Helper()
	text, err := i.Token(c)
	if err != nil {
		t.Fatal(err)
	}
	return text
}
