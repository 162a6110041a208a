// Package signin authenticates operators with an identity provider (OpenID Connect).
package signin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"sluice/conf"
	"sluice/node/admin"
	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/login"
	"sluice/tenant/login/oidc"
)

// Operators authenticates operators with an identity provider, by their tokens or by a log-in. It implements
// [admin.Operators] and [admin.Provider].
type Operators struct {
	*oidc.Provider
	clients  func() []string
	conf     *conf.AdminOIDC
	keys     *auth.KeyStore // separate from the clients' keys, which change with the configuration
	verifier *auth.Verifier // of bearer tokens
	idTokens *auth.Verifier
}

// New returns nil when the configuration has no provider. clients returns the audiences of its tokens for clients.
func New(o *conf.AdminOIDC, options auth.KeyStoreOptions, clients func() []string) (*Operators, error) {
	if o == nil {
		return nil, nil
	}
	s := &Operators{conf: o, clients: clients, keys: auth.NewKeyStore(options)}
	var err error
	s.verifier, err = compileOIDCVerifier(o, cmp.Or(o.Audience, o.ClientID), s.keys)
	if err == nil {
		s.idTokens, err = compileOIDCVerifier(o, o.ClientID, s.keys)
	}
	if err != nil {
		return nil, fmt.Errorf("admin.oidc: %w", err)
	}
	s.Provider = oidc.New(oidc.Options{
		Issuer: o.Issuer, ClientID: o.ClientID, ClientSecret: o.ClientSecret, Audience: o.Audience, Scopes: o.Scopes,
		IDTokens: s.idTokens,
	})
	s.keys.Use(s.verifier.KeySets()...)
	return s, nil
}

func compileOIDCVerifier(o *conf.AdminOIDC, audience string, keys *auth.KeyStore) (*auth.Verifier, error) {
	return auth.Compile(conf.Auth{Issuers: []conf.Issuer{{
		Issuer: o.Issuer, Audience: audience, PermissionsClaim: o.RolesClaim,
		// A claim that no token has; without it, org_id would be required.
		TenantClaim: "sluice operators have no tenant",
		Leeway:      conf.Duration(30 * time.Second),
	}}, CacheTokens: 1000}, keys, auth.Options{})
}

// Run updates the provider's keys until ctx ends.
func (o *Operators) Run(ctx context.Context) error {
	if o == nil {
		return nil
	}
	return o.keys.Run(ctx)
}

// Operator implements [admin.Operators].
func (o *Operators) Operator(_ context.Context, token string) (api.Operator, error) {
	id, err := o.verifier.Verify(token, time.Now())
	switch {
	case err != nil && auth.Reason(err) == auth.ReasonExpired:
		return api.Operator{}, fmt.Errorf("%w: %w", admin.ErrStaleToken, err)
	case err != nil && auth.Reason(err) == auth.ReasonKeysUnavailable:
		return api.Operator{}, fmt.Errorf("%w: %w", admin.ErrNoKeys, err)
	case err != nil:
		return api.Operator{}, err
	}
	claims := auth.UnverifiedClaims(token)
	if login.FromLogin(claims) {
		return api.Operator{}, errors.New("this is the ID token of a browser's login; send an access token")
	}
	by := o.operator(id, claims)
	by.Expires = id.Expires
	return by, nil
}

// operator returns the operator to whom a verified token belongs.
func (o *Operators) operator(id *auth.Identity, claims map[string]any) api.Operator {
	by := api.Operator{Name: id.Subject, Method: api.MethodOIDC}
	if name, _ := claims[o.conf.NameClaim].(string); name != "" {
		by.Name = name
	}
	for _, word := range id.Permissions {
		by.Role = max(by.Role, api.ParseRole(strings.TrimPrefix(word, "sluice:")))
	}
	return by
}
