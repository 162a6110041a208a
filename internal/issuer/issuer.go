package issuer

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"sluice/internal/must"
)

// Defaults of [Options] and [Claims].
const (
	DefaultURL      = "https://issuer.sluice.example/"
	DefaultAudience = "https://api.acme.example"
	DefaultTTL      = time.Hour

	// TierClaim is the namespaced claim with the tier.
	TierClaim = "https://sluice.example/tier"
)

// Options configure an [Issuer]. The zero value is usable.
type Options struct {
	// URL is the address of the issuer and the iss claim of its tokens. A trailing slash is added when it
	// is missing. Default: [DefaultURL].
	URL string

	// Audience is the first entry of the aud claim. Default: [DefaultAudience].
	Audience string

	// Keys are the signing keys; of several with one algorithm, the first is used. Default: one new key for
	// each of RS256, ES256 and EdDSA.
	Keys []Key

	// MaxAge is how long the key set may be cached, sent as Cache-Control. Default: 15s, like Auth0.
	// Negative: the header is not sent.
	MaxAge time.Duration
}

// Issuer signs tokens and publishes its keys; it is an http.Handler.
type Issuer struct {
	opts Options
	mux  http.ServeMux
	keys []Key

	mu    sync.Mutex // guards codes
	codes map[string]authCode
}

// New returns an issuer. It does not listen: serve it with an http.Server.
func New(o Options) (*Issuer, error) {
	o.URL = strings.TrimSuffix(cmp.Or(o.URL, DefaultURL), "/") + "/"
	o.Audience = cmp.Or(o.Audience, DefaultAudience)
	o.MaxAge = cmp.Or(o.MaxAge, 15*time.Second)
	i := &Issuer{opts: o, keys: slices.Clone(o.Keys), codes: map[string]authCode{}}
	i.route()
	if len(i.keys) == 0 {
		for _, algorithm := range []string{RS256, ES256, EdDSA} {
			private, err := Generate(algorithm)
			if err != nil {
				return nil, fmt.Errorf("issuer: make %s key: %w", algorithm, err)
			}
			key, err := NewKey(private)
			if err != nil {
				return nil, err
			}
			i.keys = append(i.keys, key)
		}
	}
	return i, nil
}

// URL returns the iss claim of the tokens; it ends in a slash.
func (i *Issuer) URL() string { return i.opts.URL }

// Audience returns the first entry of the tokens' aud claim.
func (i *Issuer) Audience() string { return i.opts.Audience }

// JWKSURL returns the address of the key set.
func (i *Issuer) JWKSURL() string { return i.opts.URL + jwksPath }

// JWKS returns the key set.
func (i *Issuer) JWKS() []byte {
	var keys []jwk
	for _, key := range i.keys {
		keys = append(keys, key.jwk)
	}
	return must.JSON(map[string][]jwk{"keys": keys})
}

// Claims are the content of a token. The zero value is a token without a tenant.
type Claims struct {
	Tenant      string        // org_id; empty: absent
	Tier        string        // [TierClaim]; empty: absent
	Subject     string        // sub. Default: auth0|demo
	Permissions []string      // permissions; empty: an empty list
	Audience    []string      // aud. Default: the issuer's audience and its userinfo endpoint
	TTL         time.Duration // exp − iat; negative: already expired. Default: [DefaultTTL]
	Algorithm   string        // Default: that of the first key

	// Extra and Header are applied last, over the claims and the header parameters; a nil value removes
	// one. Tests use them to make invalid tokens.
	Extra  map[string]any
	Header map[string]any
}

// Token returns a signed token. The error says which algorithm has no key.
func (i *Issuer) Token(c Claims) (string, error) {
	key, err := i.signingKey(c.Algorithm)
	if err != nil {
		return "", err
	}
	now := time.Now()
	claims := jwt.MapClaims{
		"iss":         i.opts.URL,
		"sub":         cmp.Or(c.Subject, "auth0|demo"),
		"aud":         c.Audience,
		"azp":         "sluice-demo",
		"iat":         now.Unix(),
		"exp":         now.Add(c.ttl()).Unix(),
		"permissions": append([]string{}, c.Permissions...),
	}
	if len(c.Audience) == 0 {
		claims["aud"] = []string{i.opts.Audience, i.opts.URL + "userinfo"}
	}
	if c.Tenant != "" {
		claims["org_id"] = c.Tenant
	}
	if c.Tier != "" {
		claims[TierClaim] = c.Tier
	}
	overlay(claims, c.Extra)

	token := jwt.NewWithClaims(jwt.GetSigningMethod(key.Algorithm), claims)
	token.Header["kid"] = key.ID
	overlay(token.Header, c.Header)
	signed, err := token.SignedString(key.Private)
	if err != nil {
		return "", fmt.Errorf("issuer: sign: %w", err)
	}
	return signed, nil
}

func (i *Issuer) signingKey(algorithm string) (Key, error) {
	for _, key := range i.keys {
		if algorithm == "" || key.Algorithm == algorithm {
			return key, nil
		}
	}
	return Key{}, fmt.Errorf("issuer: no key signs with %q", algorithm)
}

func (c Claims) ttl() time.Duration { return cmp.Or(c.TTL, DefaultTTL) }

func overlay(onto, over map[string]any) {
	for name, value := range over {
		if value == nil {
			delete(onto, name)
		} else {
			onto[name] = value
		}
	}
}
