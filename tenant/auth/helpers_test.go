package auth

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"
	"go.uber.org/goleak"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture has an issuer on loopback, a running key store with its keys, and a verifier.
type fixture struct {
	*Verifier
	issuer *issuertest.Issuer
	store  *KeyStore
	conf   conf.Auth
}

// newFixture starts a fixture. shape, which may be nil, changes the configured issuer.
func newFixture(t testing.TB, o KeyStoreOptions, shape func(*conf.Issuer)) *fixture {
	t.Helper()
	w := &fixture{issuer: issuertest.Start(t, issuer.Options{})}
	c := conf.Issuer{Issuer: w.issuer.URL(), Audience: w.issuer.Audience(), TierClaim: issuer.TierClaim}
	if shape != nil {
		shape(&c)
	}
	w.conf = conf.Auth{Issuers: []conf.Issuer{c}, SuperAdminPermission: "platform:admin"}
	w.store = NewKeyStore(o)
	w.Verifier = compile(t, w.conf, w.store, nil)
	run(t, w.store)
	w.store.Use(w.KeySets()...)
	await(t, w.store)
	return w
}

func compile(t testing.TB, a conf.Auth, ks *KeyStore, prev *Verifier) *Verifier {
	t.Helper()
	if a.CacheTokens == 0 {
		a.CacheTokens = 100_000
	}
	v, err := Compile(a, ks, Options{Previous: prev})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// run runs the store until the test ends.
func run(t testing.TB, ks *KeyStore) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- ks.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
}

func await(t testing.TB, ks *KeyStore) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
	defer cancel()
	if err := ks.AwaitKeys(ctx); err != nil {
		t.Fatal(err)
	}
}

func (f *fixture) token(t testing.TB, c issuer.Claims) string {
	t.Helper()
	return issuertest.Token(t, f.issuer, c)
}

// accept verifies a token and fails the test if it is refused.
func (f *fixture) accept(t testing.TB, token string) *Identity {
	t.Helper()
	id, err := f.Verify(token, time.Now())
	if err != nil {
		t.Fatalf("Verify: %v", err)
	}
	return id
}

// refused verifies a token and fails the test if it is not refused for this reason.
func refused(t testing.TB, v *Verifier, token string, now time.Time, reason string) *Error {
	t.Helper()
	id, err := v.Verify(token, now)
	if id != nil || Reason(err) != reason {
		t.Errorf("Verify gives %+v, %v; want reason %s", id, err, reason)
		return &Error{}
	}
	return err.(*Error)
}

// inProcess returns a client whose requests go directly to a handler, for tests with synthetic time.
func inProcess(h http.Handler) *http.Client {
	return &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		recorder := httptest.NewRecorder()
		h.ServeHTTP(recorder, r)
		return recorder.Result(), nil
	})}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (t roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

// raw joins a header, claims and a signature to a token.
func raw(t testing.TB, header, claims any, signature []byte) string {
	t.Helper()
	return segment(t, header) + "." + segment(t, claims) + "." + base64.RawURLEncoding.EncodeToString(signature)
}

func segment(t testing.TB, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return base64.RawURLEncoding.EncodeToString(text)
}

// claimsOf decodes the claims of a token.
func claimsOf(t testing.TB, token string) map[string]any {
	t.Helper()
	text, err := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	if err != nil {
		t.Fatal(err)
	}
	var claims map[string]any
	if err := json.Unmarshal(text, &claims); err != nil {
		t.Fatal(err)
	}
	return claims
}

// publicFields compares identities by their exported fields.
var publicFields = cmpopts.IgnoreUnexported(Identity{})
