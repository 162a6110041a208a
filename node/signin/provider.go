package signin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"sluice/admin"
	"sluice/auth"
	"sluice/conf"
	"sluice/login/oidc"
)

// Provider logs operators in at their identity provider. It implements [admin.Provider].
type Provider struct {
	*oidc.Provider
	conf      *conf.AdminOIDC
	operators *Operators
	clients   func() []string // audiences of the provider's tokens for clients
}

// NewProvider returns the provider of s. clients returns the audiences of its tokens for clients.
func NewProvider(o *conf.AdminOIDC, s *Operators, clients func() []string) *Provider {
	return &Provider{conf: o, operators: s, clients: clients, Provider: oidc.New(oidc.Options{
		Issuer: o.Issuer, ClientID: o.ClientID, ClientSecret: o.ClientSecret, Audience: o.Audience, Scopes: o.Scopes,
		IDTokens: s.idTokens,
	})}
}

// Issuer implements [admin.Provider].
func (p *Provider) Issuer() string { return p.conf.Issuer }

// Redeem implements [admin.Provider].
func (p *Provider) Redeem(ctx context.Context, r *oidc.Request, code string) (admin.Operator, string, error) {
	tokens, err := p.Provider.Redeem(ctx, r, code)
	if err != nil {
		return admin.Operator{}, "", err
	}
	id, err := p.operators.idTokens.Identify(tokens.ID)
	if err != nil {
		return admin.Operator{}, "", err
	}
	claims := auth.UnverifiedClaims(tokens.ID)
	by := p.operators.operator(id, claims)
	by.Display = cmp.Or(oidc.DisplayName(claims), by.Name)
	// Roles may be in either token: Auth0 and Keycloak put them into the access token. An access token that
	// is not a JWT has no roles.
	claims = auth.UnverifiedClaims(tokens.Access)
	if v, err := compileOIDCVerifier(p.conf, p.audienceOf(claims), p.operators.keys); err == nil {
		if access, err := v.Verify(tokens.Access, time.Now()); err == nil && access.Subject == id.Subject {
			by.Role = max(by.Role, p.operators.operator(access, claims).Role)
		}
	}
	return by, p.LogoutURL(ctx, tokens.ID, "", r.Redirect), nil
}

// audienceOf returns the audience that an access token from a log-in must have. Keycloak's audience may be
// any other application of the user, or missing. That is not a problem, because the token was issued for this
// log-in. Only the audiences of clients' tokens are refused, because there a permission called admin has
// another meaning.
func (p *Provider) audienceOf(claims map[string]any) string {
	own := cmp.Or(p.conf.Audience, p.conf.ClientID)
	named, err := jwt.MapClaims(claims).GetAudience()
	if err != nil || len(named) == 0 || slices.Contains(named, own) ||
		slices.ContainsFunc(p.clients(), func(clientAudience string) bool { return slices.Contains(named, clientAudience) }) {
		return own
	}
	return named[0]
}
