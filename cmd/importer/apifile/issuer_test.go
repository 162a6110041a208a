package apifile

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const signature = "c2lnbmF0dXJlLTQ3MTE"

// jwt returns a token whose claims are members of a JSON object. It has expired.
func jwt(header, claims string) string {
	encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	return encode(header) + "." + encode(`{"exp": 1700000000, `+claims+"}") + "." + signature
}

func signed(algorithm, claims string) string {
	return jwt(`{"alg": "`+algorithm+`", "typ": "JWT", "kid": "1"}`, claims)
}

// The claims are those of each provider's tokens. Every value that names a person or a customer has 4711.
const (
	auth0Issuer = `"iss": "https://acme.eu.auth0.com/", `
	auth0User   = auth0Issuer + `"sub": "auth0|4711", "azp": "spa", "scope": "openid profile", `
	auth0       = auth0User + `"aud": ["https://api.acme.example", "https://acme.eu.auth0.com/userinfo"]`
	ofAuth0     = "https://acme.eu.auth0.com/ https://api.acme.example "

	keycloakUser = `"iss": "https://id.acme.example/realms/shop", "sub": "f4711", "azp": "web", "scope": "email", `
	keycloak     = keycloakUser + `"typ": "Bearer", "aud": ["orders", "account"]`
	ofKeycloak   = "https://id.acme.example/realms/shop orders "

	cognito = `"iss": "https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_Ab", "sub": "4711", `
	entra   = `"iss": "https://login.microsoftonline.com/72f9/v2.0", "sub": "4711", "tid": "72f9", `
)

func TestTheSettingsForTheTokensOfProviders(t *testing.T) {
	for _, c := range []struct {
		name, token string
		want        string // the issuer, the audience, and the claims of the tenant and the tier
		says        string
	}{
		{"Auth0 with an organization", signed("RS256", auth0+`, "org_id": "org_4711", "https://acme.example/tier": "premium"`),
			ofAuth0 + "org_id https://acme.example/tier", ""},
		{"Auth0 without one", signed("RS256", auth0), ofAuth0 + "sub", "EACH USER IS A TENANT"},
		{"Auth0 with RFC 9068", jwt(`{"alg": "RS256", "typ": "at+jwt"}`, auth0Issuer+`"aud": "https://api.acme.example", `+
			`"sub": "4711", "client_id": "spa", "org_id": "4711"`), ofAuth0 + "org_id", "the tier standard"},
		{"a machine of Auth0", signed("RS256", auth0Issuer+`"aud": "https://api.acme.example", "sub": "m4711@clients", `+
			`"azp": "m4711", "gty": "client-credentials"`), ofAuth0 + "org_id", "--add-client"},
		{"namespaced claims", signed("RS256", auth0+`, "https://acme.example/tenant_id": 4711, "https://acme.example/plan": "p4711"`),
			ofAuth0 + "https://acme.example/tenant_id https://acme.example/plan", "counts as standard"},
		{"namespaced metadata", signed("RS256", auth0+`, "https://acme.example/app_metadata": {"tenant": "4711"}, `+
			`"https://acme.example/user_metadata": {"tier": "premium"}, "https://acme.example/user_metadata/plan": "premium"`),
			ofAuth0 + "https://acme.example/app_metadata.tenant", ""},
		{"two tenants and two tiers", signed("RS256", auth0+`, "tenant": "4711", "tenant_id": "4711", "tier": "a", "plan": "b"`),
			ofAuth0 + "sub", "has: tenant tenant_id"},
		{"Keycloak", signed("RS256", keycloak+`, "organization": ["o4711"], "tier": ["premium"]`),
			ofKeycloak + "organization tier", ""},
		{"Keycloak with attributes", signed("EdDSA", keycloak+`, "organization": {"o4711": {"id": "4711"}}`),
			ofKeycloak + "organization", ""},
		{"Keycloak 24", signed("RS256", keycloak+`, "nonce": "n"`), ofKeycloak + "sub", ""},
		{"Entra ID", signed("RS256", entra+`"aud": "6e74", "azp": "c", "scp": "read"`),
			"https://login.microsoftonline.com/72f9/v2.0 6e74 sub", "ISSUER to https://login.microsoftonline.com/{tenantid}/v2.0"},
		{"Entra ID with another candidate", signed("RS256", entra+`"aud": "6e74", "scp": "read", "tenant_id": "4711"`),
			"https://login.microsoftonline.com/72f9/v2.0 6e74 tenant_id", ""},
		{"Entra ID v1.0", signed("RS256", `"iss": "https://sts.windows.net/72f9/", "aud": "api://6e74", "appid": "c", "sub": "4711", "tid": "72f9"`),
			"https://sts.windows.net/72f9/ api://6e74 sub", "ISSUER to https://sts.windows.net/{tenantid}/"},
		{"Entra External ID", signed("RS256", `"iss": "https://72f9.ciamlogin.com/72f9/v2.0", "aud": "6e74", "scp": "read", `+
			`"sub": "4711", "tid": "72f9"`), "https://72f9.ciamlogin.com/72f9/v2.0 6e74 sub", "EACH USER IS A TENANT"},
		{"a tid of another provider", signed("RS256", auth0+`, "tid": "4711"`), ofAuth0 + "tid", ""},
		{"other spellings", signed("RS256", auth0+`, "orgId": "4711", "Tenant-ID": 4711, "org_code": "4711", "hd": "4711", `+
			`"urn:zitadel:iam:user:resourceowner:id": "4711", "company": {"id": "4711"}, "ext": {"workspaceId": "4711"}, `+
			`"teams": {"4711-team": "owner"}, "user_metadata": {"orgId": "4711"}`), ofAuth0 + "sub",
			"has: Tenant-ID company.id ext.workspaceId hd orgId org_code urn:zitadel:iam:user:resourceowner:id\n"},
		{"Keycloak's administrator", signed("RS256", keycloakUser+`"aud": ["realm-management", "orders", "broker"]`),
			ofKeycloak + "sub", ""},
		{"a broker of another provider", signed("RS256", auth0User+`"aud": "broker"`), "https://acme.eu.auth0.com/ broker sub", ""},
		{"Okta", jwt(`{"alg": "RS256", "kid": "1"}`, `"iss": "https://acme.okta.com/oauth2/default", "aud": "api://default", `+
			`"cid": "c", "scp": ["openid"], "sub": "ada4711@acme.example"`),
			"https://acme.okta.com/oauth2/default api://default sub", ""},
		{"Cognito", signed("RS256", cognito+`"client_id": "app", "token_use": "access", "custom:tenant_id": "4711"`),
			"https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_Ab app sub", "its client_id counts as the audience"},
		{"Cognito's attributes", signed("RS256", cognito+`"client_id": "app", "custom:tenant_id": "4711", "custom:tier": "premium"`),
			"https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_Ab app sub", "custom:tenant_id is not used"},
		{"Clerk", signed("RS256", `"iss": "https://fox.clerk.accounts.dev", "azp": "http://localhost:3000", "sub": "user_4711", `+
			`"o": {"id": "org_4711", "rol": "admin"}, "unsafe_metadata": {"plan": "premium"}`),
			"https://fox.clerk.accounts.dev http://localhost:3000 o.id", "its azp counts as the audience"},
		{"Supabase", signed("ES256", `"iss": "https://ab.supabase.co/auth/v1", "aud": "authenticated", "sub": "4711", `+
			`"role": "authenticated", "app_metadata": {"tenant_id": "4711", "plan": "premium"}, "user_metadata": {"tier": "x"}`),
			"https://ab.supabase.co/auth/v1 authenticated app_metadata.tenant_id app_metadata.plan", ""},
	} {
		i, err := IssuerOf(c.token)
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		if got := strings.TrimSpace(fmt.Sprintln(i.URL, i.Audience, i.TenantClaim, i.TierClaim)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
		if notes := strings.Join(i.notes, "\n"); !strings.Contains(notes, c.says) || strings.Contains(notes, "4711") {
			t.Errorf("%s: want %q and no value of the token in: %s", c.name, c.says, notes)
		}
	}
}

func TestAnUnfitTokenGetsItsCure(t *testing.T) {
	const ownLogin = `authorizer.*"Use your own login"`
	good := signed("RS256", auth0)
	for _, c := range []struct{ name, token, cure string }{
		{"nothing", " \n", "no token on standard input"},
		{"an opaque token of Google", "ya29.a0Af4711", "opaque.*audience"},
		{"a session's id", "kPoPMRYrCEoY4711", ownLogin},
		{"an encrypted token of Auth0", "eyJhbGciOiJkaXIiLCJlbmMiOiJBMjU2R0NNIn0..aXY4711.Y2lwaGVy.dGFn", "encrypted.*audience"},
		{"the response of a token endpoint", `{"access_token": "` + good + `"}`, "only the value of its access_token"},
		{"a part of a token", good[:100], "Copy it again"},
		{"a token pasted twice", good + "\n" + good, "Copy it again"},
		{"too long a token", signed("RS256", auth0+`, "x": "`+strings.Repeat("4711", 4000)+`"`), "16 KiB"},

		{"FastAPI's tutorial", signed("HS256", `"sub": "ada4711"`), ownLogin},
		{"an own login with a name", signed("HS512", `"iss": "mealie", "sub": "4711"`), ownLogin},
		{"an own login with RSA", signed("RS256", `"sub": "4711", "scope": "me"`), "jwks_url.*" + ownLogin},
		{"Auth0 with HS256", signed("HS256", auth0), "Switch to RS256.*" + ownLogin},
		{"Auth0 with PS256", signed("PS256", auth0), `algorithms: \[PS256\]`},
		{"Logto", signed("ES384", auth0), `algorithms: \[ES384\]`},
		{"no signature", signed("none", auth0), "Switch to RS256"},
		{"an invented algorithm", signed("4711", auth0), "Switch to RS256"},
		{"Supabase's key", signed("HS256", `"iss": "supabase", "ref": "4711", "role": "service_role"`), "API key of Supabase"},
		{"Supabase's new key", "sb_secret_4711", "API key of Supabase"},

		{"an ID token of Auth0", signed("RS256", auth0Issuer+`"aud": "spa", "sub": "4711", "name": "Ada"`), "ID token"},
		{"one with a nonce", signed("RS256", auth0+`, "nonce": "4711"`), "ID token"},
		{"one of Google", signed("RS256", `"iss": "https://accounts.google.com", "azp": "c", "aud": "c", "at_hash": "4711"`), "ID token"},
		{"one of Cognito", signed("RS256", cognito+`"aud": "app", "token_use": "id", "role": "x"`), "ID token"},
		{"one of Keycloak", signed("RS256", keycloakUser+`"aud": "web", "typ": "ID"`), "ID token"},
		{"a refresh token of Keycloak", signed("HS512", keycloakUser+`"typ": "Refresh"`), "refresh token"},
		{"a logout token", jwt(`{"alg": "RS256", "typ": "logout+jwt"}`, auth0), "not an access token"},

		{"Keycloak without a mapper", signed("RS256", keycloakUser+`"aud": "account"`), "audience mapper"},
		{"Keycloak's own clients", signed("RS256", keycloakUser+`"aud": ["realm-management", "broker", "shop-realm"]`), "mapper"},
		{"Clerk without an origin", signed("RS256", `"iss": "https://fox.clerk.accounts.dev", "sub": "4711"`), "add the claim aud$"},
		{"PS256 without an audience", signed("PS256", auth0Issuer+`"sub": "4711"`), "add the claim aud.*--audience"},
		{"Auth0's Management API", signed("RS256", auth0User+`"aud": "https://acme.eu.auth0.com/api/v2/"`), "no audience"},
		{"Microsoft Graph", signed("RS256", entra+`"scp": "a", "aud": "00000003-0000-0000-c000-000000000000"`), "no audience"},
		{"WorkOS", signed("RS256", `"iss": "https://api.workos.com", "sub": "4711", "role": "member"`), "no audience"},
		{"an empty aud beside a client", signed("RS256", auth0User+`"aud": []`), "no audience"},
		{"two APIs", signed("RS256", auth0User+`"aud": ["a", "b"]`), "several APIs.*--audience"},
		{"two organizations", signed("RS256", keycloak+`, "organization": ["a4711", "b4711"]`), "several tenants"},
		{"a tenant with a space", signed("RS256", auth0+`, "organization": "Shop 4711"`), "tenant_claim"},

		{"a variable as the audience", signed("RS256", auth0User+`"aud": "${file:4711}"`), "braces"},
		{"an end of a variable", signed("RS256", auth0User+`"aud": "4711}"`), "braces"},
		{"an escape of a terminal", signed("RS256", auth0User+`"aud": "\u001b[4711m"`), "invisible"},
		{"a variable in the issuer", signed("RS256", `"iss": "https://a.example/${A4711}", "azp": "c"`), "not a plain URL"},
		{"all organizations", signed("RS256", `"iss": "https://a.example/{tenantid}/", "azp": "c"`), "not a plain URL"},
		{"a password in the issuer", signed("RS256", `"iss": "https://a:4711@a.example/", "azp": "c"`), "not a plain URL"},
	} {
		_, err := IssuerOf(c.token)
		if err == nil {
			t.Errorf("%s is accepted", c.name)
			continue
		}
		repeats := regexp.MustCompile("4711|eyJ|" + signature).MatchString(err.Error())
		if !regexp.MustCompile(c.cure).MatchString(err.Error()) || repeats {
			t.Errorf("%s: want %s and nothing of the token in: %v", c.name, c.cure, err)
		}
	}
}

func TestATokenMayBeCopiedWithWhatSurroundsIt(t *testing.T) {
	token := signed("RS256", auth0+`, "groups": "`+strings.Repeat("g", 6000)+`"`)
	wrapped := regexp.MustCompile(`.{76}`).ReplaceAllString(token, "$0\r\n  ")
	for i, text := range []string{
		token, wrapped, "Bearer " + token + "\n", "bearer\n" + wrapped, `"` + token + `"`, `"Bearer ` + token + `"`,
		"Authorization: Bearer " + token, "'authorization: Bearer " + token + "'\n",
	} {
		if issuer, err := IssuerOf(text); err != nil || issuer.Audience != "https://api.acme.example" {
			t.Errorf("form %d: %+v, %v", i, issuer, err)
		}
	}
}
