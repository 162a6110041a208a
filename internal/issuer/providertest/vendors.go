package providertest

import (
	"net/http"
	"strconv"
	"time"
)

// Refusal is an error response of the token endpoint.
type Refusal struct {
	Status int
	Header http.Header
	Body   map[string]any
}

func oauthError(status int, code, description string) *Refusal {
	return &Refusal{Status: status, Body: map[string]any{"error": code, "error_description": description}}
}

// DeadToken has the responses to a refresh token that is not valid any more, by provider.
var DeadToken = map[string]*Refusal{
	// dexidp/dex, server/grants/refresh.go
	"dex": oauthError(400, "invalid_request", "Refresh token expired."),
	// zitadel/zitadel, internal/api/oidc/error.go: each error of its own below 500 gets this code, and keeps its status.
	"Zitadel": oauthError(400, "invalid_request", "Errors.User.RefreshToken.Invalid"),
	// keycloak/keycloak, RefreshTokenGrantType.java: 400 with the code of whichever check has failed.
	"Keycloak": oauthError(400, "invalid_grant", "Session not active"),
	// panva/node-oidc-provider, lib/actions/grants/refresh_token.js
	"oidc-provider": oauthError(400, "invalid_grant", "grant request is invalid"),
}

// Failure has responses that say nothing about the refresh token, by cause.
var Failure = map[string]*Refusal{
	// dexidp/dex, server/grants/refresh.go: the same code as for a dead token.
	"the storage of dex": oauthError(500, "invalid_request", ""),
	// RFC 6749 §5.2
	"a wrong secret":                  oauthError(401, "invalid_client", ""),
	"a client that is not authorized": oauthError(401, "unauthorized_client", ""),
	// RFC 6749 §4.1.2.1, and RFC 9110 §15.5.9
	"an overload": oauthError(400, "temporarily_unavailable", ""),
	"a timeout":   oauthError(408, "invalid_request", ""),
	// Auth0's users report this response; its documentation was not found to say so.
	"a wrong secret at Auth0":          oauthError(401, "access_denied", "Unauthorized"),
	"a proxy in front of the provider": {Status: 403},
}

// RateLimited returns the responses of providers whose rate limit is used up until a time.
func RateLimited(until time.Time) map[string]*Refusal {
	reset := []string{strconv.FormatInt(until.Unix(), 10)}
	// auth0/docs, articles/policies/global-limit.md; the field is the one that Auth0's SDKs read.
	auth0 := oauthError(429, "access_denied", "Global rate limit exceeded")
	auth0.Header = http.Header{"X-Ratelimit-Reset": reset}
	return map[string]*Refusal{
		"Auth0": auth0,
		// Okta, "Rate limit best practices"
		"Okta": {Status: 429, Header: http.Header{"X-Rate-Limit-Reset": reset}},
		// RFC 9110 §10.2.3
		"any provider": {Status: 503, Header: http.Header{"Retry-After": {until.UTC().Format(http.TimeFormat)}}},
	}
}

// oktaPrefix is that of the endpoints of Okta's default authorization server.
const oktaPrefix = "/oauth2/default/v1"

// AsOkta gives the provider Okta's paths. Its log-out there shows an error page without an ID token, or with one that
// has expired (okta/okta-developer-docs, reference/api/oidc, "/logout").
func (p *Provider) AsOkta() {
	base := p.URL() + oktaPrefix[1:]
	p.Change(func(s *Settings) {
		s.Metadata = map[string]any{
			"authorization_endpoint": base + "/authorize", "end_session_endpoint": base + "/logout",
		}
	})
}

func (p *Provider) oktaLogout(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	expires := p.idTokens[r.FormValue("id_token_hint")]
	p.mu.Unlock()
	if !time.Now().Before(expires) {
		http.Error(w, "id_token_hint is missing or not valid", http.StatusBadRequest)
		return
	}
	p.logout(w, r)
}
