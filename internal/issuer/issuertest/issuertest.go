// Package issuertest serves an [issuer.Issuer] on loopback for one test.
//
// Keys come from a pool that all tests of the process share, because RSA keys take long to make. One issuer
// never gets a key twice, so a rotation really changes the keys.
package issuertest

import (
	"crypto"
	"net/http/httptest"
	"sync"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
)

// Start serves an issuer on a free port of 127.0.0.1 until the test ends. It sets o.URL to that address;
// o.Keys is optional.
func Start(t testing.TB, o issuer.Options) *Issuer {
	t.Helper()
	server := httptest.NewUnstartedServer(nil)
	o.URL = "http://" + server.Listener.Addr().String() + "/"
	i := New(t, o)
	server.Config.Handler = i
	server.Start()
	t.Cleanup(server.Close)
	return i
}

// New returns an issuer that does not listen, with keys from the pool.
func New(t testing.TB, o issuer.Options) *Issuer {
	t.Helper()
	i := &Issuer{opts: o, draw: drawer(), signing: o.Keys}
	if len(i.signing) == 0 {
		i.signing = keysFrom(t, i.draw)
	}
	i.publish(i.signing)
	return i
}

// FreshKeys returns keys that no other issuer has.
func FreshKeys(t testing.TB) []issuer.Key { return keysFrom(t, issuer.Generate) }

func keysFrom(t testing.TB, generate func(algorithm string) (crypto.Signer, error)) (keys []issuer.Key) {
	t.Helper()
	for _, algorithm := range []string{issuer.RS256, issuer.ES256, issuer.EdDSA} {
		private, err := generate(algorithm)
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, must.Get(issuer.NewKey(private)))
	}
	return keys
}

// Token returns a signed token, or ends the test.
func Token(t testing.TB, i *Issuer, c issuer.Claims) string {
	t.Helper()
	token, err := i.Token(c)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

var pool struct {
	sync.Mutex
	keys map[string][]crypto.Signer // by algorithm
}

// drawer returns a generator that returns each key of the pool once.
func drawer() func(algorithm string) (crypto.Signer, error) {
	drawn := map[string]int{}
	return func(algorithm string) (crypto.Signer, error) {
		pool.Lock()
		defer pool.Unlock()
		if drawn[algorithm] == len(pool.keys[algorithm]) {
			key, err := issuer.Generate(algorithm)
			if err != nil {
				return nil, err
			}
			if pool.keys == nil {
				pool.keys = map[string][]crypto.Signer{}
			}
			pool.keys[algorithm] = append(pool.keys[algorithm], key)
		}
		key := pool.keys[algorithm][drawn[algorithm]]
		drawn[algorithm]++
		return key, nil
	}
}
