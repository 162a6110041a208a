package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"maps"
	"math/big"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"sluice/internal/issuer"
	"sluice/internal/must"
)

// signWith returns a valid token of the default issuer with further members in its header.
func signWith(key crypto.Signer, header map[string]any) string {
	var method jwt.SigningMethod = jwt.SigningMethodES256
	if _, ok := key.(*rsa.PrivateKey); ok {
		method = jwt.SigningMethodRS256
	}
	token := jwt.NewWithClaims(method, jwt.MapClaims{
		"iss": issuer.DefaultURL, "aud": issuer.DefaultAudience, "exp": time.Now().Add(time.Hour).Unix(), "jti": rand.Text(),
	})
	maps.Copy(token.Header, header)
	return must.Get(token.SignedString(key))
}

func newEC() *ecdsa.PrivateKey { return must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func ecJWK(key *ecdsa.PrivateKey, kid any) map[string]any {
	point := must.Get(key.PublicKey.Bytes())
	return with(map[string]any{"kty": "EC", "crv": "P-256", "x": b64(point[1:33]), "y": b64(point[33:])}, map[string]any{"kid": kid})
}

func setOf(keys ...any) string { return string(must.Get(json.Marshal(map[string]any{"keys": keys}))) }

// publishing returns a verifier whose issuer responds with the text that the pointer has.
func publishing(t *testing.T, text string) (*Verifier, *atomic.Pointer[string]) {
	published := new(atomic.Pointer[string])
	published.Store(&text)
	v, _ := inBubble(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write([]byte(*published.Load()))
	}), KeyStoreOptions{})
	return v, published
}

func TestEveryKeyThatFitsIsTried(t *testing.T) {
	a, b, added, stranger := newEC(), newEC(), newEC(), newEC()
	for name, c := range map[string]struct {
		ids    [3]any // of the three keys in the set
		header map[string]any
	}{
		"only the keys have ids":   {[3]any{"a", "b", "c"}, nil},
		"nothing has an id":        {[3]any{}, nil},
		"only the token has an id": {[3]any{}, map[string]any{"kid": "x"}},
		"some keys have ids":       {[3]any{"a", nil, "c"}, nil},
		"x5t, as AD FS":            {[3]any{"a", "b", "c"}, map[string]any{"x5t": "UtTPYQs5OWuDZ2L0"}},
		"null, as .NET":            {[3]any{"a", "b", "c"}, map[string]any{"kid": nil}},
		"an empty id":              {[3]any{"a", "b", "c"}, map[string]any{"kid": ""}},
		"one id for all keys":      {[3]any{"k", "k", "k"}, map[string]any{"kid": "k"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, published := publishing(t, setOf(ecJWK(a, c.ids[0]), ecJWK(b, c.ids[1])))
			accept := func(which string, key crypto.Signer) string {
				token := signWith(key, c.header)
				if _, err := v.Verify(token, time.Now()); err != nil {
					t.Errorf("%s, %s key: %v", name, which, err)
				}
				return token
			}
			first := accept("first", a)
			accept("second", b)
			refused(t, v, signWith(stranger, c.header), time.Now(), ReasonBadSignature)
			time.Sleep(absentFor * 5 * time.Second)
			published.Store(new(setOf(ecJWK(b, c.ids[1]), ecJWK(added, c.ids[2]))))
			accept("added", added)
			refused(t, v, first, time.Now(), ReasonBadSignature)
		})
	}
}

func TestATokenIsNotTriedWithKeysOfOtherIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newEC(), newEC()
		v, _ := publishing(t, setOf(ecJWK(a, "a"), ecJWK(b, "b")))
		refused(t, v, signWith(a, map[string]any{"kid": "b"}), time.Now(), ReasonBadSignature)
		refused(t, v, signWith(a, map[string]any{"kid": "c"}), time.Now(), ReasonUnknownKey)
	})
}

func TestKeysAreReadAsIssuersPublishThem(t *testing.T) {
	r, ec := must.Get(rsa.GenerateKey(rand.Reader, 2048)), newEC()
	for must.Get(ec.PublicKey.Bytes())[1] != 0 { // x begins with a zero
		ec = newEC()
	}
	point := must.Get(ec.PublicKey.Bytes())
	certificate := func(key crypto.Signer) []byte {
		c := &x509.Certificate{SerialNumber: big.NewInt(1)}
		return must.Get(x509.CreateCertificate(rand.Reader, c, c, key.Public(), key))
	}
	inPEM := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	changed := func(name string, value any) string {
		return setOf(rsaJWK(&r.PublicKey, map[string]any{"kid": "k", name: value}))
	}
	std := base64.StdEncoding.EncodeToString
	for name, c := range map[string]struct {
		key  crypto.Signer
		text string
	}{
		"a sign before the modulus": {r, changed("n", b64(append([]byte{0}, r.N.Bytes()...)))},
		"padding":                   {r, changed("n", base64.URLEncoding.EncodeToString(r.N.Bytes()))},
		"ordinary Base64":           {r, changed("n", std(r.N.Bytes()))},
		"x5c that is no list":       {r, changed("x5c", "text")},
		"only x5c":                  {r, setOf(map[string]any{"kty": "RSA", "kid": "k", "x5c": []string{std(certificate(r))}})},
		"a short coordinate":        {ec, setOf(with(ecJWK(ec, "k"), map[string]any{"x": b64(point[2:33])}))},
		"a sign before one":         {ec, setOf(with(ecJWK(ec, "k"), map[string]any{"y": b64(append([]byte{0}, point[33:]...))}))},
		"a single key":              {ec, string(must.Get(json.Marshal(ecJWK(ec, "k"))))},
		"certificates by id":        {r, string(must.Get(json.Marshal(map[string]string{"k": inPEM("CERTIFICATE", certificate(r))})))},
		"a certificate":             {ec, inPEM("CERTIFICATE", certificate(ec))},
		"public keys": {ec, "\ufeff" + inPEM("RSA PUBLIC KEY", x509.MarshalPKCS1PublicKey(&r.PublicKey)) +
			inPEM("PUBLIC KEY", must.Get(x509.MarshalPKIXPublicKey(ec.Public())))},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, _ := publishing(t, c.text)
			if _, err := v.Verify(signWith(c.key, map[string]any{"kid": "k"}), time.Now()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	leaf := inPEM("CERTIFICATE", certificate(ec))
	if set, err := parseKeySet([]byte(leaf + inPEM("CERTIFICATE", certificate(r)))); err != nil || len(set.keys) != 1 {
		t.Errorf("a certificate with its chain: %+v, %v", set, err)
	}
	for name, text := range map[string]string{
		"a private key":            inPEM("PRIVATE KEY", must.Get(x509.MarshalPKCS8PrivateKey(ec))),
		"a page that quotes one":   "<html>\n" + leaf,
		"an error that quotes one": string(must.Get(json.Marshal(map[string]string{"error": "untrusted", "peer": leaf}))),
	} {
		if _, err := parseKeySet([]byte(text)); err == nil {
			t.Errorf("%s is taken for a key set", name)
		}
	}
}
