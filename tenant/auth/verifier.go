package auth

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// MaxToken is the length of the longest accepted token, in bytes. Auth0's tokens have around 1 KB. Longer
// tokens would exceed the header limits of most servers, too.
const MaxToken = 16 << 10

// Verifier verifies tokens by one configuration. It is immutable except for its cache of tokens, and safe for
// concurrent use. It belongs to one configuration snapshot.
type Verifier struct {
	keys        *KeyStore
	settings    settings
	issuers     map[string][]*trustedIssuer // by iss; several for one iss have different audiences
	order       []*trustedIssuer            // in the order of the configuration
	header      string                      // the tenant header's canonical name
	trustHeader bool
	cache       *tokenCache
}

// KeySets returns the JWKS URLs of the verifier's issuers, for [KeyStore.Use].
func (v *Verifier) KeySets() []string {
	var urls []string
	for _, is := range v.order {
		if !slices.Contains(urls, is.keys) {
			urls = append(urls, is.keys)
		}
	}
	return urls
}

// Verify returns the identity that a token proves at the time now, or an *Error.
//
// For a cached token it costs a hash and a lookup. Rarely, it waits briefly for keys: see
// [KeyStoreOptions].Wait. The token may share memory with a request; Verify keeps no part of it.
func (v *Verifier) Verify(token string, now time.Time) (*Identity, error) {
	if len(token) > MaxToken {
		return nil, invalidToken(ReasonTooLarge, "The token is too long", nil)
	}
	sum, stripe := v.cache.hash(token)
	seconds := now.Unix()
	if e := v.cache.lookup(&sum, seconds); e != nil {
		e.counter.hit(stripe)
		return e.identity, nil
	}

	id, is, err := v.verify(token, now)
	if is != nil {
		is.counter.miss(stripe)
	}
	if err != nil {
		return nil, err
	}
	v.cache.insert(&cacheEntry{
		sum:      sum,
		until:    id.Expires.Add(is.leeway).Unix(),
		key:      id.signer,
		identity: id,
		counter:  is.counter,
	}, seconds)
	return id, nil
}

// verify verifies a token without the cache. It checks the form, algorithm, issuer, key, signature and claims,
// in this order. Until the signature has been checked, the content is untrusted and only serves to find the
// key. With an error, it still returns the issuer that the token names, if that is known.
func (v *Verifier) verify(token string, now time.Time) (*Identity, *trustedIssuer, *Error) {
	if !b64token(token) {
		return nil, nil, invalidRequest(ReasonMalformed, "The token has characters that none may have")
	}
	if strings.Count(token, ".") != 2 {
		// Auth0 issues such tokens to clients that name no audience.
		return nil, nil, malformed("The token is opaque or encrypted, not a signed JSON Web Token")
	}
	t, err := decodeToken(token)
	if err != nil {
		return nil, nil, err
	}
	var id *Identity
	is, key, err := v.authenticate(t, now)
	if err == nil {
		id, err = v.identityOf(t.claims, is, now)
	}
	if err != nil {
		err.Signed = key != nil
		return nil, is, err
	}
	id.signer = key
	return id, is, nil
}

// authenticate checks the header, the signature and the registered claims of t. With an error, the issuer may be nil.
// It returns the key whenever the signature is valid, even if the header or a claim is wrong.
func (v *Verifier) authenticate(t *signedToken, now time.Time) (is *trustedIssuer, key *publicKey, err *Error) {
	wrongHeader := t.checkHeader()
	if is, err = v.choose(t); err != nil {
		return is, nil, cmp.Or(wrongHeader, err)
	}
	if key, err = v.signer(t, is, now); err != nil {
		return is, nil, cmp.Or(wrongHeader, err)
	}
	return is, key, cmp.Or(wrongHeader, is.check(t.claims, now))
}

// identityOf returns the identity in the verified claims of an issuer's token.
func (v *Verifier) identityOf(claims jwt.MapClaims, is *trustedIssuer, now time.Time) (*Identity, *Error) {
	id := &Identity{Method: MethodJWT, Age: ageOf(claims, now)}
	id.Issuer, _ = claims["iss"].(string)
	var authErr *Error
	if id.Tenant, authErr = tenantClaim(claims, is.tenantClaim); authErr != nil {
		return nil, authErr
	}
	if id.Tenant == "" && len(is.tenants) == 1 {
		id.Tenant = is.tenants[0]
	}
	if len(is.tenants) > 0 && !slices.Contains(is.tenants, id.Tenant) {
		return nil, invalidToken(ReasonForeignTenant, "The token names no tenant for which its issuer speaks",
			fmt.Errorf("%s is %s, tenants has %s", is.tenantClaim, shown(id.Tenant), strings.Join(is.tenants, ", ")))
	}
	if is.rejectsBound && claims["cnf"] != nil {
		return nil, invalidToken(ReasonBoundToken, "The token is bound to a key, and the gateway verifies no proof", nil)
	}
	if id.Tenant != "" {
		id.TenantSource = TenantFromClaim
	}
	id.localSubject = len(is.tenants) > 0
	id.Tier = tierClaim(claims, is.tierClaim)
	if id.Subject, authErr = subjectClaim(claims); authErr != nil {
		return nil, authErr
	}
	id.TenantName = tenantNameClaim(claims, id.Tenant)
	id.Client = machineClient(claims, id.Subject)
	id.Permissions = permissionsOf(claims, is.permissionClaims)
	id.Scopes = permissionsOf(claims, scopeClaims)
	claims = id.holdToConsent(claims, is.permissionClaims)
	expires, err := claims.GetExpirationTime()
	if err != nil || expires == nil {
		panic("BUG: a token without exp passed the validator")
	}
	id.Expires = expires.Time
	if admin := v.settings.superAdmin; admin != "" {
		if len(is.tenants) > 0 {
			id.withhold(admin)
		}
		// Each organization gives permissions to its own users.
		id.SuperAdmin = id.Has(admin) && !is.ofAllOrganizations()
	}
	id.claims = claimTexts(claims, v.settings.claims)
	if v.settings.allClaims {
		id.all = claims
	}
	return id, nil
}

// checkHeader checks the parameters of the header that depend on no issuer.
func (t *signedToken) checkHeader() *Error {
	if t.header.critical {
		// RFC 7515 §4.1.11: a token with an unsupported extension must be refused. The gateway supports none.
		return invalidToken(ReasonCritical, "The token needs a header extension that is not supported", nil)
	}
	if typ := t.header.typ; !tokenType(typ) {
		return invalidToken(ReasonTokenType, "The token is not an access token", fmt.Errorf("typ is %s", shown(typ)))
	}
	return nil
}

// choose finds the issuer of a token, and checks that it uses the algorithm. With an error, the issuer may be nil.
func (v *Verifier) choose(t *signedToken) (*trustedIssuer, *Error) {
	chosen, err := v.issuerFor(t.claims)
	if err != nil {
		return nil, err
	}
	if algorithm := t.method.Alg(); !slices.Contains(chosen.algorithms, algorithm) {
		return chosen, invalidToken(ReasonAlgorithm, "The token's signature algorithm is not accepted",
			fmt.Errorf("alg is %s, algorithms has %s", shown(algorithm), strings.Join(chosen.algorithms, ", ")))
	}
	return chosen, nil
}

// issuerFor returns the issuer that the claims name. Of several entries for it, that is the one with their audience.
func (v *Verifier) issuerFor(claims jwt.MapClaims) (*trustedIssuer, *Error) {
	candidates := v.issuersOf(claims)
	if len(candidates) == 0 {
		return nil, invalidToken(ReasonUnknownIssuer, "The token's issuer is not accepted", v.unknownIssuer(claims))
	}
	chosen := candidates[0]
	for _, is := range candidates[1:] {
		if !isFor(claims, chosen.audience) && isFor(claims, is.audience) {
			chosen = is
		}
	}
	return chosen, nil
}

// tokenType accepts JWT and at+jwt (RFC 9068 §2.1), with or without application/, in any case (RFC 7515
// §4.1.9), and a missing typ. Other types are not access tokens, for example logout tokens and DPoP proofs.
func tokenType(typ any) bool {
	text, _ := typ.(string)
	text = strings.TrimPrefix(strings.ToLower(text), "application/")
	return typ == nil || text == "jwt" || text == "at+jwt"
}

// isFor reports whether a token is for an audience. A token without aud is for the client to which it was
// issued. Access tokens of Cognito name that client in client_id, session tokens of others in azp.
func isFor(claims jwt.MapClaims, audience string) bool {
	if _, present := claims["aud"]; present {
		list, err := claims.GetAudience()
		return err == nil && slices.Contains(list, audience)
	}
	return claims["client_id"] == audience || claims["azp"] == audience
}

// check validates the registered claims of a token with a valid signature.
func (is *trustedIssuer) check(claims jwt.MapClaims, now time.Time) *Error {
	if authErr := checkDates(claims); authErr != nil {
		return authErr
	}
	checks := append(slices.Clip(is.checks), jwt.WithTimeFunc(func() time.Time { return now }))
	err := jwt.NewValidator(checks...).Validate(claims)
	if _, wrong := claims.GetAudience(); wrong != nil {
		err = wrong
	}
	switch {
	case errors.Is(err, jwt.ErrInvalidType):
		return invalidToken(ReasonMalformed, "A registered claim has the wrong type", err)
	case !isFor(claims, is.audience):
		return invalidToken(ReasonWrongAudience, "The token is for another audience", is.wrongAudience(claims))
	case err == nil:
		return nil
	case errors.Is(err, jwt.ErrTokenExpired):
		return invalidToken(ReasonExpired, "The token has expired", offBy("exp", claims, now))
	case errors.Is(err, jwt.ErrTokenNotValidYet):
		return invalidToken(ReasonNotYetValid, "The token is not valid yet", offBy("nbf", claims, now))
	}
	return invalidToken(ReasonMalformed, "The token lacks a required claim", err)
}

func keysUnavailable(cause error) *Error {
	return &Error{
		Code:        CodeUnavailable,
		Description: "The issuer's keys cannot be obtained at the moment",
		Reason:      ReasonKeysUnavailable,
		Cause:       cause,
	}
}
