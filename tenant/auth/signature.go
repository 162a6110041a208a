package auth

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"sluice/telemetry"
)

// signedToken is a token whose signature has not been checked yet.
type signedToken struct {
	header    tokenHeader
	claims    jwt.MapClaims
	method    jwt.SigningMethod
	signed    string // header and claims, as they were sent
	signature []byte
}

// decodeToken decodes a token in compact form (RFC 7515 §7.1). Its keys, audience and leeway are known after that.
func decodeToken(text string) (*signedToken, *Error) {
	header, rest, _ := strings.Cut(text, ".")
	claims, signature, whole := strings.Cut(rest, ".")
	if !whole {
		return nil, unreadable(errors.New("it does not have three parts"))
	}
	t := &signedToken{signed: text[:len(header)+1+len(claims)]}
	var err error
	if t.header, err = decodeHeader(header); err != nil {
		return nil, unreadable(fmt.Errorf("header: %w", err))
	}
	if t.claims, err = decodeObject(claims); err != nil {
		return nil, unreadable(fmt.Errorf("claims: %w", err))
	}
	if t.signature, err = segments.DecodeString(signature); err != nil {
		return nil, unreadable(fmt.Errorf("signature: %w", err))
	}
	algorithm, _ := t.header.alg.(string)
	if !slices.Contains(acceptable, algorithm) { // never none, never HS*: RFC 8725 §3.1
		cause := fmt.Errorf("alg is %s", shown(t.header.alg))
		if slices.Contains([]string{"HS256", "HS384", "HS512"}, algorithm) {
			cause = fmt.Errorf("%w, %s", cause, telemetry.SharedSecret)
		}
		return nil, invalidToken(ReasonAlgorithm, "The token's signature algorithm is not accepted", cause)
	}
	t.method = jwt.GetSigningMethod(algorithm)
	return t, nil
}

func unreadable(cause error) *Error {
	return invalidToken(ReasonMalformed, "The token cannot be read", cause)
}

// segments is the encoding of a token's parts. It is strict, so a token has one spelling.
var segments = base64.RawURLEncoding.Strict()

// tokenHeader has the members of a token's header that count (RFC 7515 §4.1), of whatever type the token gives them.
type tokenHeader struct {
	alg, kid, typ any
	critical      bool // it has crit
}

// lastHeader is the header of the last token. All tokens of one key have the same.
var lastHeader atomic.Pointer[decodedHeader]

type decodedHeader struct {
	segment string
	tokenHeader
}

func decodeHeader(segment string) (tokenHeader, error) {
	if last := lastHeader.Load(); last != nil && last.segment == segment {
		return last.tokenHeader, nil
	}
	members, err := decodeObject(segment)
	if err != nil {
		return tokenHeader{}, err
	}
	_, critical := members["crit"]
	h := tokenHeader{members["alg"], members["kid"], members["typ"], critical}
	lastHeader.Store(&decodedHeader{strings.Clone(segment), h})
	return h, nil
}

// decodeObject decodes a part that holds a JSON object. null is one without members.
func decodeObject(segment string) (map[string]any, error) {
	text, err := segments.DecodeString(segment)
	if err != nil {
		return nil, err
	}
	var value any // unlike a map, it is filled without reflection
	if err := json.Unmarshal(text, &value); err != nil {
		return nil, err
	}
	members, ok := value.(map[string]any)
	if !ok && value != nil {
		return nil, errors.New("it is not a JSON object")
	}
	return members, nil
}

// signer returns the key of the issuer that has signed t. From the header it uses only alg and kid. It ignores keys and
// addresses of keys in the token (jwk, jku, x5u, x5c; RFC 8725 §3.10).
func (v *Verifier) signer(t *signedToken, is *trustedIssuer, now time.Time) (key *publicKey, refused *Error) {
	kid, isText := t.header.kid.(string)
	wrongType := !isText && t.header.kid != nil
	if wrongType || len(kid) > maxKeyID {
		return nil, malformed("The token's kid is not a short text")
	}
	source := (*v.keys.live.Load())[is.keys]
	if source == nil {
		return nil, keysUnavailable(errors.New("the key set is not in use"))
	}
	var q keySearch
	q.try = func(set *keySet) bool {
		keys, named := set.candidates(kid, t.method.Alg())
		key, refused = is.firstSigner(t, keys)
		if key != nil {
			return true
		}
		// Some issuers give a new key the id of the old one, but most tokens that fail with their own key are forged.
		q.unlikely = named
		q.name = kid
		if kid == "" {
			sum := sha256.Sum256(t.signature)
			q.name = string(sum[:])
		}
		// No fresh key helps a token that names a key of another algorithm, has expired or is for another audience.
		namesUnfitKey := named && refused.Reason != ReasonBadSignature
		return namesUnfitKey || is.check(t.claims, now) != nil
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
		err := t.method.Verify(t.signed, t.signature, key.public)
		if err == nil {
			return key, nil
		}
		refused = invalidToken(ReasonBadSignature, "The token's signature does not hold",
			is.badSignature(t.claims, err))
	}
	if refused == nil {
		refused = invalidToken(ReasonUnknownKey, "The token's key is not known", is.unknownKey(t.header.kid))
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
