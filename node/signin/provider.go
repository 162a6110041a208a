package signin

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/oauth2"

	"sluice/admin"
	"sluice/auth"
	"sluice/conf"
	"sluice/internal/weburl"
)

// Provider logs operators in at their identity provider. It implements [admin.Provider].
type Provider struct {
	conf      *conf.AdminOIDC
	operators *Operators
	clients   func() []string // audiences of the provider's tokens for clients
	client    *http.Client

	mu           sync.Mutex // guards the fields below
	document     *providerDocument
	documentRead time.Time
	audience     map[string]*auth.Verifier // by audience; for tokens from the provider's token endpoint
}

// providerDocument has the fields of the provider's metadata that a log-in needs (OpenID Connect Discovery
// 1.0 §3).
type providerDocument struct {
	Issuer    string   `json:"issuer"`
	Authorize string   `json:"authorization_endpoint"`
	Token     string   `json:"token_endpoint"`
	End       string   `json:"end_session_endpoint"` // OpenID Connect RP-Initiated Logout 1.0; may be absent
	Methods   []string `json:"token_endpoint_auth_methods_supported"`
}

const (
	providerTimeout     = 10 * time.Second
	providerDocumentTTL = 10 * time.Minute // how long the document is cached
	maxProviderAnswer   = 1 << 20          // bytes of a response

	// maxHint is the longest ID token, in bytes, that fits into a cookie of 4096 bytes with the rest of the logout
	// URL, encrypted.
	maxHint = 2500
)

// NewProvider returns the provider of s. clients returns the audiences of its tokens for clients.
func NewProvider(o *conf.AdminOIDC, s *Operators, clients func() []string) *Provider {
	return &Provider{conf: o, operators: s, clients: clients, client: &http.Client{Timeout: providerTimeout}, audience: map[string]*auth.Verifier{}}
}

// Issuer implements [admin.Provider].
func (p *Provider) Issuer() string { return p.conf.Issuer }

// discover returns the provider's metadata, which it caches.
func (p *Provider) discover(ctx context.Context) (*providerDocument, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.document != nil && time.Since(p.documentRead) < providerDocumentTTL {
		return p.document, nil
	}
	address := strings.TrimSuffix(p.conf.Issuer, "/") + "/.well-known/openid-configuration"
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	answer, err := p.client.Do(r)
	if err != nil {
		return nil, fmt.Errorf("the identity provider does not answer: %w", weburl.Error(err))
	}
	defer answer.Body.Close()
	d := new(providerDocument)
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the identity provider's %s answers %d; see admin.oidc.issuer", weburl.Public(address), answer.StatusCode)
	}
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxProviderAnswer)).Decode(d); err != nil {
		return nil, fmt.Errorf("the identity provider's %s is not the metadata of an OpenID Connect provider: %w", weburl.Public(address), err)
	}
	usable := func(location string) bool {
		u, err := url.Parse(location)
		return err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http" && !strings.HasPrefix(address, "https:"))
	}
	if !usable(d.Authorize) || !usable(d.Token) {
		return nil, fmt.Errorf("the identity provider's %s has no usable endpoints for log-ins", weburl.Public(address))
	}
	if !usable(d.End) {
		d.End = ""
	}
	p.document, p.documentRead = d, time.Now()
	return d, nil
}

func (p *Provider) oauth(d *providerDocument, a *admin.Attempt) *oauth2.Config {
	scopes := []string{"openid"}
	for _, s := range p.conf.Scopes {
		scopes = append(scopes, strings.Fields(s)...)
	}
	if len(p.conf.Scopes) == 0 {
		scopes = append(scopes, "profile", "email")
	}
	style := oauth2.AuthStyleInHeader // the default of OpenID Connect
	if p.conf.ClientSecret == "" || len(d.Methods) > 0 && !slices.Contains(d.Methods, "client_secret_basic") {
		style = oauth2.AuthStyleInParams
	}
	return &oauth2.Config{
		ClientID: p.conf.ClientID, ClientSecret: p.conf.ClientSecret.Reveal(), RedirectURL: a.Redirect, Scopes: scopes,
		Endpoint: oauth2.Endpoint{AuthURL: d.Authorize, TokenURL: d.Token, AuthStyle: style},
	}
}

// Authorize implements [admin.Provider].
func (p *Provider) Authorize(ctx context.Context, a *admin.Attempt) (string, error) {
	d, err := p.discover(ctx)
	if err != nil {
		return "", err
	}
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(a.Verifier), oauth2.SetAuthURLParam("nonce", a.Nonce)}
	// Auth0 needs it to choose the API of the access token and its permissions; others ignore it.
	if p.conf.Audience != "" {
		options = append(options, oauth2.SetAuthURLParam("audience", p.conf.Audience))
	}
	return p.oauth(d, a).AuthCodeURL(a.State, options...), nil
}

// Redeem implements [admin.Provider].
func (p *Provider) Redeem(ctx context.Context, a *admin.Attempt, code string) (by admin.Operator, logout string, err error) {
	d, err := p.discover(ctx)
	if err != nil {
		return admin.Operator{}, "", err
	}
	by, idToken, err := p.redeem(ctx, d, a, code)
	if err != nil {
		return admin.Operator{}, "", err
	}
	return by, p.logout(d, idToken), nil
}

// logout returns the URL at which an operator ends the session at the provider. It names no page to return to,
// because providers refuse the logout when that page is not registered.
func (p *Provider) logout(d *providerDocument, idToken string) string {
	u, err := url.Parse(d.End)
	if err != nil || d.End == "" {
		return ""
	}
	q := u.Query()
	q.Set("client_id", p.conf.ClientID)
	if len(idToken) <= maxHint { // without it, the provider asks the operator to confirm
		q.Set("id_token_hint", idToken)
	}
	u.RawQuery = q.Encode()
	return u.String()
}

// redeem returns the operator who has logged in, and the ID token.
func (p *Provider) redeem(ctx context.Context, d *providerDocument, a *admin.Attempt, code string) (admin.Operator, string, error) {
	tokens, err := p.oauth(d, a).Exchange(context.WithValue(ctx, oauth2.HTTPClient, p.client), code, oauth2.VerifierOption(a.Verifier))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return admin.Operator{}, "", fmt.Errorf("the identity provider refuses the token request (%d %s %s)",
			refused.Response.StatusCode, cmp.Or(refused.ErrorCode, "without a reason"), refused.ErrorDescription)
	}
	if err != nil {
		return admin.Operator{}, "", fmt.Errorf("the identity provider returns no token: %w", weburl.Error(err))
	}
	text, _ := tokens.Extra("id_token").(string)
	if text == "" {
		return admin.Operator{}, "", errors.New("the identity provider returns no ID token")
	}
	id, claims, err := p.verify(text, p.conf.ClientID)
	if err != nil {
		return admin.Operator{}, "", fmt.Errorf("the ID token is not valid: %w", err)
	}
	if nonce, _ := claims["nonce"].(string); nonce != a.Nonce {
		return admin.Operator{}, "", errors.New("the ID token belongs to another log-in")
	}
	by := p.operators.operator(id, claims)
	by.Display = by.Name
	for _, name := range []string{"name", "preferred_username", "email"} { // the last one present counts
		if text, _ := claims[name].(string); text != "" {
			by.Display = text
		}
	}
	// Roles may be in either token: Auth0 and Keycloak put them into the access token. An access token that
	// is not a JWT has no roles.
	if access, claims, err := p.verify(tokens.AccessToken, p.audienceOf(tokens.AccessToken)); err == nil && access.Subject == id.Subject {
		by.Role = max(by.Role, p.operators.operator(access, claims).Role)
	}
	return by, text, nil
}

// audienceOf returns the audience that an access token from a log-in must have. Keycloak's audience may be
// any other application of the user, or missing. That is not a problem, because the token was issued for this
// log-in. Only the audiences of clients' tokens are refused, because there a permission called admin has
// another meaning.
func (p *Provider) audienceOf(token string) string {
	own := cmp.Or(p.conf.Audience, p.conf.ClientID)
	named, err := jwt.MapClaims(claimsOf(token)).GetAudience()
	if err != nil || len(named) == 0 || slices.Contains(named, own) ||
		slices.ContainsFunc(p.clients(), func(clientAudience string) bool { return slices.Contains(named, clientAudience) }) {
		return own
	}
	return named[0]
}

// verify verifies the provider's token for an audience.
func (p *Provider) verify(token, audience string) (*auth.Identity, map[string]any, error) {
	v, err := p.verifier(audience)
	if err != nil {
		return nil, nil, err
	}
	id, err := v.Verify(token, time.Now())
	return id, claimsOf(token), err
}

func (p *Provider) verifier(audience string) (*auth.Verifier, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if v, ok := p.audience[audience]; ok {
		return v, nil
	}
	v, err := compileOIDCVerifier(p.conf, audience, p.operators.keys)
	if err == nil && len(p.audience) < 16 {
		p.audience[audience] = v
	}
	return v, err
}

// claimsOf returns the claims of a token without verifying it, or nil when it is not a JWT.
func claimsOf(token string) (claims map[string]any) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return nil
	}
	text, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(text, &claims) != nil {
		return nil
	}
	return claims
}
