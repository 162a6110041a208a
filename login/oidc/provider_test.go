package oidc

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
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
