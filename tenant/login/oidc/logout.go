package oidc

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"sluice/internal/weburl"
)

// maxHint is the longest ID token in a URL, in bytes. Servers refuse request lines of 8 KiB.
const maxHint = 6000

// NeedsValidHint reports whether the provider's log-out shows an error page unless it gets an ID token that has not
// expired.
func (p *Provider) NeedsValidHint(ctx context.Context) bool {
	m, err := p.discover(ctx)
	return err == nil && m.vendor == okta
}

// LogoutURL returns the URL at which a browser ends its session at the provider, or "" if there is none. Without an ID
// token, providers ask the person to confirm, and Okta has no log-out. Providers refuse a return address that they do
// not know, so back may be empty. Cognito alone needs one, and then gets fallback.
func (p *Provider) LogoutURL(ctx context.Context, idToken, back, fallback string) string {
	m, err := p.discover(ctx)
	if err != nil {
		return ""
	}
	if len(idToken) > maxHint {
		idToken = ""
	}
	endpoint := m.End
	backName := "post_logout_redirect_uri" // OpenID Connect RP-Initiated Logout 1.0 §2
	switch {
	case m.vendor == okta && idToken == "":
		return ""
	case m.vendor == cognito:
		endpoint = cmp.Or(endpoint, strings.TrimSuffix(m.Authorize, "/oauth2/authorize")+"/logout")
		backName = "logout_uri"
		back = cmp.Or(back, fallback)
		idToken = ""
	case m.vendor == auth0 && endpoint == "": // older tenants do not announce the standard one
		endpoint = strings.TrimSuffix(m.Authorize, "/authorize") + "/v2/logout"
		backName = "returnTo"
		idToken = ""
	}
	u, err := url.Parse(endpoint)
	if err != nil || endpoint == "" {
		return ""
	}
	q := u.Query()
	q.Set("client_id", p.o.ClientID)
	if idToken != "" {
		q.Set("id_token_hint", idToken)
	}
	if back != "" {
		q.Set(backName, back)
	}
	u.RawQuery = q.Encode()
	return u.String()
}

// Revoke makes a refresh token worthless, if the provider offers that (RFC 7009). Google is left out: it would revoke
// the person's tokens on all devices, and for all clients of the project.
func (p *Provider) Revoke(ctx context.Context, token string) error {
	m, err := p.discover(ctx)
	if err != nil || m.Revoke == "" || m.vendor == google {
		return err
	}
	form := url.Values{"token": {token}, "token_type_hint": {"refresh_token"}}
	if !p.usesBasic(m) {
		form.Set("client_id", p.o.ClientID)
		if p.o.ClientSecret != "" {
			form.Set("client_secret", p.o.ClientSecret.Reveal())
		}
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, m.Revoke, strings.NewReader(form.Encode()))
	if err != nil {
		return weburl.Error(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if p.usesBasic(m) {
		r.SetBasicAuth(url.QueryEscape(p.o.ClientID), url.QueryEscape(p.o.ClientSecret.Reveal())) // RFC 6749 §2.3.1
	}
	resp, err := p.client.Do(r)
	if err != nil {
		return weburl.Error(err)
	}
	resp.Body.Close()
	if resp.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("the identity provider returns %d", resp.StatusCode)
	}
	return nil
}
