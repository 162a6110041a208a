package auth

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// signedToken is a token whose signature has not been checked yet.
type signedToken struct {
	header    map[string]any
	claims    jwt.MapClaims
	method    jwt.SigningMethod
	signed    string // header and claims, as they were sent
	signature []byte
}

// parser only decodes tokens. Their keys, audience and leeway are known after that.
var parser = jwt.NewParser(jwt.WithStrictDecoding())

func decodeToken(text string) (*signedToken, *Error) {
	t := &signedToken{claims: jwt.MapClaims{}}
	token, _, err := parser.ParseUnverified(text, t.claims)
	if err == nil && !slices.Contains(acceptable, token.Method.Alg()) { // never none, never HS*: RFC 8725 §3.1
		err = fmt.Errorf("%w: alg is %s", jwt.ErrTokenUnverifiable, token.Method.Alg())
	}
	switch {
	case errors.Is(err, jwt.ErrTokenUnverifiable):
		return nil, invalidToken(ReasonAlgorithm, "The token's signature algorithm is not accepted", err)
	case err != nil:
		return nil, invalidToken(ReasonMalformed, "The token cannot be read", err)
	}
	t.header, t.method = token.Header, token.Method
	t.signed, t.signature = text[:strings.LastIndexByte(text, '.')], token.Signature
	return t, nil
}

// signer returns the key of the issuer that has signed t. From the header it uses only alg and kid. It ignores keys and
// addresses of keys in the token (jwk, jku, x5u, x5c; RFC 8725 §3.10).
func (v *Verifier) signer(t *signedToken, is *trustedIssuer, now time.Time) (key *publicKey, refused *Error) {
	kid, text := t.header["kid"].(string)
	if !text && t.header["kid"] != nil || len(kid) > maxKeyID {
		return nil, malformed("The token's kid is not a short text")
	}
	source := (*v.keys.live.Load())[is.keys]
	if source == nil {
		return nil, keysUnavailable(errors.New("the key set is not in use"))
	}
	var q keySearch
	q.try = func(set *keySet) bool {
		keys, named := set.candidates(kid, t.method.Alg())
		if key, refused = is.firstSigner(t, keys); key != nil {
			return true
		}
		// Some issuers give a new key the id of the old one, but most tokens that fail with their own key are forged.
		if q.name, q.unlikely = kid, named; kid == "" {
			sum := sha256.Sum256(t.signature)
			q.name = string(sum[:])
		}
		// No fresh key helps a token that names a key of another algorithm, has expired or is for another audience.
		return named && refused.Reason != ReasonBadSignature || is.check(t.claims, now) != nil
	}
	if err := source.search(&q); err != nil && !q.unlikely {
		return nil, keysUnavailable(err)
	}
	if refused != nil && refused.Reason == ReasonUnknownKey {
		source.unknown.Add(1)
	}
	return key, refused
}

// firstSigner returns the one of keys that has signed t, or else why the most likely one has not.
func (is *trustedIssuer) firstSigner(t *signedToken, keys []*publicKey) (*publicKey, *Error) {
	var refused *Error
	for _, key := range keys {
		if unfit := is.checkKey(t, key); unfit != nil {
			refused = cmp.Or(refused, unfit)
			continue
		}
		err := key.verify(t)
		if err == nil {
			return key, nil
		}
		refused = invalidToken(ReasonBadSignature, "The token's signature does not hold",
			is.badSignature(t.claims, err))
	}
	if refused == nil {
		refused = invalidToken(ReasonUnknownKey, "The token's key is not known", is.unknownKey(t.header["kid"]))
	}
	return nil, refused
}

// checkKey returns an error if the key must not be used for t.
func (is *trustedIssuer) checkKey(t *signedToken, key *publicKey) *Error {
	if pinned := cmp.Or(key.algorithm, is.rsaAlgorithm); pinned != t.method.Alg() {
		return invalidToken(ReasonAlgorithm, "The token's signature algorithm is not that of its key",
			fmt.Errorf("alg is %s, the key is for %s", t.method.Alg(), pinned))
	}
	if is.ofAllOrganizations() && !key.signsFor(t.claims) {
		return invalidToken(ReasonUnknownKey, "The token's key is not one of its issuer",
			fmt.Errorf("the key is only for %s", shown(key.issuer)))
	}
	return nil
}
