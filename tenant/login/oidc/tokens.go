package oidc

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"sluice/conf"
	"sluice/tenant/auth"
)

// Request is one log-in at the provider.
type Request struct {
	State, Nonce string
	Verifier     string     // of PKCE
	Redirect     string     // where the provider sends the browser back to
	Parameters   url.Values // further ones
}

// Tokens are what the provider gives for a code or a refresh token.
type Tokens struct {
	Access, Refresh string
	ID              string    // may be empty after a refresh
	Expires         time.Time // of the access token; zero: the provider does not say
}

func (p *Provider) oauth(m *metadata, redirect string) *oauth2.Config {
	style := oauth2.AuthStyleInHeader // never both in turn, which would use a refresh token twice
	if !p.usesBasic(m) {
		style = oauth2.AuthStyleInParams
	}
	return &oauth2.Config{
		ClientID: p.o.ClientID, ClientSecret: p.o.ClientSecret.Reveal(), RedirectURL: redirect,
		Endpoint: oauth2.Endpoint{AuthURL: m.Authorize, TokenURL: m.Token, AuthStyle: style},
	}
}

// usesBasic reports whether the client authenticates in the header, which is the default of OpenID Connect.
func (p *Provider) usesBasic(m *metadata) bool {
	return p.o.ClientSecret != "" && (len(m.Methods) == 0 || slices.Contains(m.Methods, "client_secret_basic"))
}

func (p *Provider) scopes(m *metadata) []string {
	scopes := strings.Fields("openid " + strings.Join(p.o.Scopes, " "))
	if len(p.o.Scopes) > 0 {
		return slices.Compact(scopes)
	}
	scopes = append(scopes, "profile", "email")
	// Cognito and Google refuse the scope, and do not list it. Keycloak gives refresh tokens without it, and with it
	// ones that outlive its log-out.
	if p.o.Refresh && m.vendor != keycloak && slices.Contains(m.Scopes, "offline_access") {
		scopes = append(scopes, "offline_access")
	}
	return scopes
}

// Authorize returns the URL at which the person logs in.
func (p *Provider) Authorize(ctx context.Context, r *Request) (string, error) {
	m, err := p.discover(ctx)
	if err != nil {
		return "", err
	}
	c := p.oauth(m, r.Redirect)
	c.Scopes = p.scopes(m)
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(r.Verifier), oauth2.SetAuthURLParam("nonce", r.Nonce)}
	if p.o.Audience != "" && p.o.Audience != p.o.ClientID { // Auth0 chooses the API by it; others ignore it
		options = append(options, oauth2.SetAuthURLParam("audience", p.o.Audience))
	}
	if p.o.Refresh && m.vendor == google {
		options = append(options, oauth2.AccessTypeOffline)
	}
	for name := range r.Parameters {
		value := r.Parameters.Get(name)
		if name == "organization" && m.vendor == keycloak {
			c.Scopes = withOrganization(c.Scopes, value)
			continue
		}
		if name == "prompt" {
			value = promptFor(m.vendor, value)
		}
		options = append(options, oauth2.SetAuthURLParam(name, value))
	}
	return c.AuthCodeURL(r.State, options...), nil
}

// withOrganization adds the scope by which Keycloak selects an organization. It ignores a name that would add further
// scopes, or select all organizations.
func withOrganization(scopes []string, name string) []string {
	if strings.ContainsAny(name, " *") {
		return scopes
	}
	scopes = slices.DeleteFunc(scopes, func(s string) bool { return s == "organization" })
	return append(scopes, "organization:"+name)
}

// CheckIssuer checks the parameter iss of the provider's response (RFC 9207 §2.4).
func (p *Provider) CheckIssuer(ctx context.Context, iss string) error {
	m, err := p.discover(ctx)
	if err != nil {
		return err
	}
	if iss == "" && !m.SendsIss {
		return nil
	}
	configured := conf.Issuer{Issuer: p.o.Issuer}
	if !configured.Names(iss) {
		return fmt.Errorf("the response names the issuer %q, not %q", iss, p.o.Issuer)
	}
	return nil
}

// Redeem exchanges the code with which the provider has sent the browser back. It verifies the ID token.
func (p *Provider) Redeem(ctx context.Context, r *Request, code string) (*Tokens, error) {
	m, err := p.discover(ctx)
	if err != nil {
		return nil, err
	}
	ctx = context.WithValue(ctx, oauth2.HTTPClient, p.client)
	response, err := p.oauth(m, r.Redirect).Exchange(ctx, code, oauth2.VerifierOption(r.Verifier))
	if err != nil {
		return nil, tokenError(err, false)
	}
	t := tokensOf(response)
	if t.ID == "" {
		return nil, errors.New("the identity provider returns no ID token")
	}
	claims, err := p.VerifyID(t.ID)
	if err != nil {
		return nil, err
	}
	if claims["nonce"] != r.Nonce {
		return nil, errors.New("the ID token belongs to another log-in")
	}
	// The browser can change the parameter on its way to Auth0.
	asked := r.Parameters.Get("organization")
	if asked != "" && m.vendor == auth0 && !isForOrganization(claims, asked) {
		return nil, fmt.Errorf("the ID token is not for the organization %q", asked)
	}
	return t, nil
}

// isForOrganization reports whether the claims are for the organization of Auth0 with this id or name.
func isForOrganization(claims map[string]any, organization string) bool {
	return claims["org_id"] == organization || claims["org_name"] == strings.ToLower(organization)
}

// VerifyID returns the claims of a valid ID token (OpenID Connect Core 1.0 §3.1.3.7).
func (p *Provider) VerifyID(token string) (map[string]any, error) {
	id, err := p.o.IDTokens.Verify(token, time.Now())
	if err != nil {
		return nil, fmt.Errorf("the ID token is not valid: %w", err)
	}
	claims := auth.UnverifiedClaims(token)
	audiences, _ := claims["aud"].([]any)
	party, hasParty := claims["azp"]
	forOtherClient := len(audiences) > 1 && hasParty && party != p.o.ClientID
	if forOtherClient || id.Subject == "" {
		return nil, errors.New("the ID token is for another client, or has no subject")
	}
	return claims, nil
}

// Refresh exchanges a refresh token. It verifies nothing, because the caller must keep the new refresh token whatever
// the other tokens are.
func (p *Provider) Refresh(ctx context.Context, token string) (*Tokens, error) {
	m, err := p.discover(ctx)
	if err != nil {
		return nil, err
	}
	ctx = context.WithValue(ctx, oauth2.HTTPClient, p.client)
	response, err := p.oauth(m, "").TokenSource(ctx, &oauth2.Token{RefreshToken: token}).Token()
	if err != nil {
		return nil, tokenError(err, true)
	}
	return tokensOf(response), nil
}

func tokensOf(t *oauth2.Token) *Tokens {
	id, _ := t.Extra("id_token").(string)
	return &Tokens{Access: t.AccessToken, Refresh: t.RefreshToken, ID: id, Expires: t.Expiry}
}
