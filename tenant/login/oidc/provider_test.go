package oidc

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"
)

// providerWith returns a client of a provider with this metadata.
func providerWith(t *testing.T, issuer string, metadata map[string]any) *Provider {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(metadata)
	}))
	t.Cleanup(server.Close)
	metadata["issuer"], metadata["token_endpoint"] = issuer, "https://id.example/token"
	return New(Options{Issuer: issuer, DiscoveryURL: server.URL, ClientID: "c", Refresh: true})
}

func TestEachProviderGetsWhatItDocuments(t *testing.T) {
	offline := []string{"openid", "offline_access"}
	for _, c := range []struct {
		what, issuer, authorize, end string
		scopes                       []string
		login                        string // parameters
		logout, logoutBack           string // without and with a return address
	}{
		{
			"Auth0", "https://a.eu.auth0.com/", "https://a.eu.auth0.com/authorize", "https://a.eu.auth0.com/oidc/logout", offline,
			"scope=openid profile email offline_access&organization=acme",
			"https://a.eu.auth0.com/oidc/logout?client_id=c&id_token_hint=T",
			"https://a.eu.auth0.com/oidc/logout?client_id=c&id_token_hint=T&post_logout_redirect_uri=BACK",
		},
		{
			"an older tenant of Auth0", "https://a.auth0.com/", "https://a.auth0.com/authorize", "", offline, "",
			"https://a.auth0.com/v2/logout?client_id=c", "https://a.auth0.com/v2/logout?client_id=c&returnTo=BACK",
		},
		{
			"Cognito", "https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_Ab3", "https://login.example/oauth2/authorize", "",
			[]string{"openid", "email", "phone", "profile"}, "scope=openid profile email",
			"https://login.example/logout?client_id=c&logout_uri=OWN", "https://login.example/logout?client_id=c&logout_uri=BACK",
		},
		{
			"Keycloak", "https://k/realms/r", "https://k/realms/r/protocol/openid-connect/auth", "https://k/out", offline,
			"scope=openid profile email organization:acme&organization=",
			"https://k/out?client_id=c&id_token_hint=T", "https://k/out?client_id=c&id_token_hint=T&post_logout_redirect_uri=BACK",
		},
		{
			"Entra ID for all organizations", "https://login.microsoftonline.com/{tenantid}/v2.0", "https://m/authorize?p=policy",
			"https://m/logout?p=policy", offline, "p=policy&scope=openid profile email offline_access",
			"https://m/logout?client_id=c&id_token_hint=T&p=policy",
			"https://m/logout?client_id=c&id_token_hint=T&p=policy&post_logout_redirect_uri=BACK",
		},
		{
			"Okta", "https://o/oauth2/default", "https://o/oauth2/default/v1/authorize", "https://o/out", offline, "",
			"https://o/out?client_id=c&id_token_hint=T", "https://o/out?client_id=c&id_token_hint=T&post_logout_redirect_uri=BACK",
		},
		{
			"Google", "https://accounts.google.com", "https://accounts.google.com/o/oauth2/v2/auth", "", []string{"openid"},
			"access_type=offline&scope=openid profile email", "", "",
		},
	} {
		p := providerWith(t, c.issuer, map[string]any{
			"authorization_endpoint": c.authorize, "end_session_endpoint": c.end, "scopes_supported": c.scopes,
		})
		address, err := p.Authorize(t.Context(), &Request{Parameters: url.Values{"organization": {"acme"}}})
		if err != nil {
			t.Fatal(err)
		}
		u, _ := url.Parse(address)
		want, _ := url.ParseQuery(c.login + "&code_challenge_method=S256")
		for name := range want {
			if got := u.Query().Get(name); got != want.Get(name) {
				t.Errorf("%s: %s is %q, want %q", c.what, name, got, want.Get(name))
			}
		}
		for back, want := range map[string]string{"": c.logout, "BACK": c.logoutBack} {
			if got := p.LogoutURL(t.Context(), "T", back, "OWN"); got != want {
				t.Errorf("%s: the log-out is at %s, want %s", c.what, got, want)
			}
		}
	}
}

func TestMetadataThatCannotBeTrustedIsRefused(t *testing.T) {
	p := providerWith(t, "https://other.example/", map[string]any{"authorization_endpoint": "https://other.example/a"})
	p.o.Issuer = "https://id.example/"
	if _, err := p.Authorize(t.Context(), new(Request)); err == nil || !strings.Contains(err.Error(), "other.example") {
		t.Errorf("metadata of another issuer: %v", err)
	}
	p = providerWith(t, "https://id.example/", map[string]any{"authorization_endpoint": "javascript://id.example/%0a1"})
	if address, err := p.Authorize(t.Context(), new(Request)); err == nil {
		t.Errorf("the browser goes to %s", address)
	}
}

func TestANewAuthenticationIsAskedForInEachProvidersWords(t *testing.T) {
	for issuer, want := range map[string]struct {
		prompt  string
		consent bool // may bring a refresh token
	}{
		"https://id.example":                         {"consent login", true},
		"https://a.auth0.com/":                       {"consent login", false},
		"https://accounts.google.com":                {"consent select_account", true},
		"https://login.microsoftonline.com/org/v2.0": {"login", false},
	} {
		p := providerWith(t, issuer, map[string]any{
			"authorization_endpoint": "https://id.example/authorize", "scopes_supported": []string{"offline_access"},
		})
		parameters := url.Values{"prompt": {"none consent"}}
		AddPrompt(parameters, PromptLogin)
		address, _ := p.Authorize(t.Context(), &Request{Parameters: parameters})
		u, _ := url.Parse(address)
		if got := u.Query().Get("prompt"); got != want.prompt || p.ConsentMayHelp(t.Context()) != want.consent {
			t.Errorf("%s: prompt=%s, consent: %v; want %+v", issuer, got, p.ConsentMayHelp(t.Context()), want)
		}
	}
}

// Google's "Token revocation" says that it invalidates the tokens of all clients of the project.
func TestNothingIsRevokedAtGoogle(t *testing.T) {
	endpoint := httptest.NewServer(http.NotFoundHandler())
	defer endpoint.Close()
	for issuer, wantsRequest := range map[string]bool{"https://accounts.google.com": false, "https://id.example": true} {
		p := providerWith(t, issuer, map[string]any{
			"authorization_endpoint": "https://id.example/authorize", "revocation_endpoint": endpoint.URL,
		})
		if err := p.Revoke(t.Context(), "token"); (err != nil) != wantsRequest {
			t.Errorf("%s: %v", issuer, err)
		}
	}
}

func TestAPauseIsBounded(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, c := range []struct {
		status      int
		name, value string
		want        time.Duration
	}{
		{429, "Retry-After", "7", 7 * time.Second},
		{429, "Retry-After", "86400", 15 * time.Minute},
		{429, "Retry-After", "soon", 2 * time.Second},
		{429, "X-RateLimit-Reset", "1800000030", 30 * time.Second},
		{429, "X-RateLimit-Reset", "1799999000", 2 * time.Second},
		{429, "X-RateLimit-Reset", "1800000030000", 2 * time.Second},
		{500, "X-RateLimit-Reset", "1800000030", 0}, // every response has it
	} {
		resp := &http.Response{StatusCode: c.status, Header: http.Header{}}
		resp.Header.Set(c.name, c.value)
		if got := pauseOf(resp, now); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
