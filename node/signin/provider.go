package signin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/login/oidc"
)

// Issuer implements [admin.Provider].
func (o *Operators) Issuer() string { return o.conf.Issuer }

// Redeem implements [admin.Provider].
func (o *Operators) Redeem(ctx context.Context, r *oidc.Request, code string) (api.Operator, string, error) {
	tokens, err := o.Provider.Redeem(ctx, r, code)
	if err != nil {
		return api.Operator{}, "", err
	}
	id, err := o.idTokens.Identify(tokens.ID)
	if err != nil {
		return api.Operator{}, "", err
	}
	claims := auth.UnverifiedClaims(tokens.ID)
	by := o.operator(id, claims)
	profile, _ := o.Profile(ctx, tokens) // without UserInfo, it is that of the ID token
	by.Display = cmp.Or(profile.DisplayName(), by.Name)
	// Roles may be in either token: Auth0 and Keycloak put them into the access token. An access token that
	// is not a JWT has no roles.
	claims = auth.UnverifiedClaims(tokens.Access)
	if v, err := compileOIDCVerifier(o.conf, o.audienceOf(claims), o.keys); err == nil {
		if access, err := v.Verify(tokens.Access, time.Now()); err == nil && access.Subject == id.Subject {
			by.Role = max(by.Role, o.operator(access, claims).Role)
		}
	}
	return by, o.LogoutURL(ctx, tokens.ID, "", r.Redirect), nil
}

// audienceOf returns the audience that an access token from a log-in must have. Keycloak's audience may be
// any other application of the user, or missing. That is not a problem, because the token was issued for this
// log-in. Only the audiences of clients' tokens are refused, because there a permission called admin has
// another meaning.
func (o *Operators) audienceOf(claims map[string]any) string {
	own := cmp.Or(o.conf.Audience, o.conf.ClientID)
	named, err := jwt.MapClaims(claims).GetAudience()
	if err != nil || len(named) == 0 || slices.Contains(named, own) ||
		slices.ContainsFunc(o.clients(), func(audience string) bool { return slices.Contains(named, audience) }) {
		return own
	}
	return named[0]
}
