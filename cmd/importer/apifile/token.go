package apifile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"sluice/cmd/importer/openapi"
	"sluice/tenant/auth"
)

// ownLogin ends the errors for tokens that a service may have signed itself.
var ownLogin = strings.TrimSuffix(openapi.OwnLogin, ".")

var errSupabaseKey = errors.New("this is an API key of Supabase, which names no user. Give the access token of a " +
	"user who has logged in")

// beforeToken matches what is copied with a token from a header, once its spaces are removed.
var beforeToken = regexp.MustCompile(`(?i)^["']?(authorization:)?(bearer)?["']?`)

// parseToken reads a JWT that may have line breaks, quotes, and the beginning of its header.
func parseToken(pasted string) (*auth.Unverified, error) {
	text := strings.Join(strings.Fields(pasted), "")
	text = strings.TrimRight(beforeToken.ReplaceAllString(text, ""), `"'`)
	parts := strings.Split(text, ".")
	switch {
	case text == "":
		return nil, errors.New("there is no token on standard input. Paste one or pipe it in, or " + useFlags)
	case len(text) > auth.MaxToken:
		return nil, fmt.Errorf("the token is longer than the %d KiB that the gateway accepts. Give only the token, or "+
			"let your provider put fewer claims into it", auth.MaxToken>>10)
	case strings.HasPrefix(text, "{"):
		return nil, errors.New("this is JSON. Give only the value of its access_token")
	case strings.HasPrefix(text, "sb_publishable_"), strings.HasPrefix(text, "sb_secret_"):
		return nil, errSupabaseKey
	case !strings.HasPrefix(text, "eyJ") && len(parts) != 3:
		return nil, errors.New("this token is opaque, and the gateway verifies only signed JWTs. Auth0 issues those " +
			"if the login asks for your API's identifier as the audience. " + ownLogin)
	case len(parts) == 5 && !strings.Contains(parts[2], "eyJ"): // otherwise the first of two tokens ends there
		return nil, errors.New("this token is encrypted, and the gateway verifies only signed JWTs. Auth0 issues " +
			"those if the login asks for your API's identifier as the audience, and the API has no encryption")
	case len(parts) == 3:
		if token, err := auth.ParseUnverified(parts[0], parts[1]); err == nil {
			return token, nil
		}
	}
	return nil, errors.New("this is not one whole JWT, which has three parts with dots between them. Copy it again")
}

// otherPublicKey matches the algorithms that an issuer accepts only if its algorithms name them.
var otherPublicKey = regexp.MustCompile(`^(RS(384|512)|PS(256|384|512)|ES384|Ed25519)$`)

// checkKind returns an error unless the token is an access token that a provider has signed with a usual algorithm.
func checkKind(token *auth.Unverified) error {
	claims := token.Claims
	issuer, _ := claims["iss"].(string)
	ofProvider := strings.HasPrefix(issuer, "https://") || strings.HasPrefix(issuer, "http://")
	sharedSecret := slices.Contains([]string{"HS256", "HS384", "HS512"}, token.Algorithm)
	hasAudience := slices.ContainsFunc(audienceClaims, token.Has)
	withFlags := useFlags
	if !hasAudience {
		withFlags = "add the claim aud to the tokens, " + useFlags
	}
	switch {
	case !ofProvider && (claims["role"] == "anon" || claims["role"] == "service_role"):
		return errSupabaseKey
	case claims["typ"] == "Refresh", claims["typ"] == "Offline": // Keycloak's
		return errors.New("this is a refresh token. Give the access token")
	case sharedSecret && ofProvider:
		return fmt.Errorf("the token is signed with a shared secret (%s), with which the gateway could issue tokens "+
			"itself. Switch to RS256 or ES256 at your provider. %s", token.Algorithm, ownLogin)
	case sharedSecret:
		return fmt.Errorf("the token is signed with a shared secret (%s), and names no provider. %s",
			token.Algorithm, ownLogin)
	case otherPublicKey.MatchString(token.Algorithm):
		return fmt.Errorf("the token is signed with %s, and init takes only RS256, ES256 and EdDSA. Switch to one of "+
			"them at your provider, or %s and add algorithms: [%[1]s] to the issuer in %[3]s",
			token.Algorithm, withFlags, Name)
	case !slices.Contains([]string{"RS256", "ES256", "EdDSA"}, token.Algorithm):
		return errors.New("the token has no signature that the gateway can verify. Switch to RS256, ES256 or EdDSA " +
			"at your provider")
	case hasAudience && isIDToken(token):
		return errors.New("this looks like an ID token, which is meant for the client and not for an API. Give the " +
			"access token, or " + useFlags)
	case !isIssuerURL(issuer):
		return errors.New("the token's iss is not a plain URL, so the gateway cannot find its keys. If they are " +
			"published, " + withFlags + ", and then correct issuer and add jwks_url in " + Name + ". " + ownLogin)
	}
	return nil
}

// accessClaims are those of which the access tokens of every known provider have one. Clerk's have fva.
var accessClaims = []string{"scope", "scp", "azp", "client_id", "cid", "appid", "permissions", "role", "fva"}

func isIDToken(token *auth.Unverified) bool {
	claims := token.Claims
	if claims["typ"] == "Bearer" { // before version 25, Keycloak's access tokens had the nonce, too
		return false
	}
	saysSo := claims["token_use"] == "id" || claims["typ"] == "ID"
	return saysSo || token.Has("nonce") || token.Has("at_hash") || !slices.ContainsFunc(accessClaims, token.Has)
}
