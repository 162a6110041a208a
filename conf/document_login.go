package conf

import (
	"cmp"
	"slices"
	"time"
)

// Login is an application whose users log in at the gateway with their browsers.
type Login struct {
	// Issuer URL of the OpenID Connect provider. If it is also in auth.issuers, those settings apply.
	Issuer string `yaml:"issuer" need:"true"`

	// Id of the application at the provider, which must know https://HOST/oauth2/callback as a redirect (callback) URL.
	ClientID string `yaml:"client_id" need:"true"`

	// Client secret of the application. Without one, it is a public client, which the provider verifies by PKCE alone.
	ClientSecret Secret `yaml:"client_secret"`

	// Names or paths of the routes that accept this application's sessions. Absent: all routes that no other
	// application names.
	Routes OneOrMore `yaml:"routes" empty:"remove the key for all routes"`

	// Audience of the access token, which then supplies the tenant, tier and permissions. Without any audience, the ID
	// token supplies them. Absent: the issuer's first audience in auth.issuers.
	Audience string `yaml:"audience"`

	// Scopes to ask for in addition to openid. Absent: profile and email, and offline_access where the provider needs
	// it for refresh tokens.
	Scopes OneOrMore `yaml:"scopes"`

	// Additional parameters of every login at the provider, such as organization, connection or prompt.
	Parameters map[string]string `yaml:"parameters"`

	// Claim with the tenant. Absent: as in auth.issuers, or org_id.
	TenantClaim string `yaml:"tenant_claim"`

	// The only tenants for which this provider speaks, or the word all. Absent: as in auth.issuers, or else all, which
	// only the first provider may leave unsaid.
	Tenants []string `yaml:"tenants" optout:"all" empty:"list the tenants, or write all to trust the provider for all"`

	// Claim with the tier. Absent: as in auth.issuers, or none.
	TierClaim string `yaml:"tier_claim"`

	// Claim with the permissions. Absent: as in auth.issuers, or permissions.
	PermissionsClaim OneOrMore `yaml:"permissions_claim"`

	// Which token services get in Authorization: the access token, the ID token, or none.
	SendToken string `yaml:"send_token" enum:"access|id|none" default:"access"`

	// Prefix of the paths that the gateway serves itself on the hosts of the routes: login, callback, logout,
	// logged-out, session, backchannel-logout and frontchannel-logout.
	// Reason for the default: as oauth2-proxy, whose callback URL the provider may know already.
	Path string `yaml:"path" default:"/oauth2"`

	// issuer: a logout also ends the session at the provider. local: it ends only the gateway's session.
	// Reason for the default: otherwise the next visit logs the same person in again without a prompt.
	Logout string `yaml:"logout" enum:"issuer|local" default:"issuer"`

	// Path or URL that a browser goes to after the logout. The provider must know it as a logout URL. Absent: the
	// provider's own page, or else /oauth2/logged-out.
	AfterLogout string `yaml:"after_logout"`

	// How long a session lasts without a request or an open stream.
	IdleTimeout Duration `yaml:"idle_timeout" min:"1s" max:"30d" default:"2h"`

	// Maximum lifetime of a session.
	MaxAge Duration `yaml:"max_age" min:"1s" max:"30d" default:"24h"`

	// URL of the provider's metadata, if sluice reaches the provider at another address than browsers do. Absent: the
	// issuer's .well-known/openid-configuration.
	DiscoveryURL string `yaml:"discovery_url"`
}

// LoginOf returns the name of the application whose sessions a route accepts, or "".
func (a *Auth) LoginOf(rt *Route) (name string) {
	if rt.Auth == "none" {
		return ""
	}
	for _, app := range sortedKeys(a.Logins) {
		switch l := a.Logins[app]; {
		case l.names(rt):
			return app
		case len(l.Routes) == 0:
			name = app
		}
	}
	return name
}

func (l *Login) names(rt *Route) bool {
	return slices.Contains(l.Routes, rt.Name) || slices.Contains(l.Routes, rt.Path)
}

// IssuerOf returns how the tokens of a log-in are read: by its own settings, and otherwise by those of its issuer in
// auth.issuers. Without an audience, access tokens are not read.
func (a *Auth) IssuerOf(l *Login) Issuer {
	is := Issuer{Leeway: Duration(30 * time.Second)}
	for _, listed := range slices.Backward(a.Issuers) {
		if listed.Names(l.Issuer) && (l.Audience == "" || is.Audience != l.Audience) {
			is = listed
		}
	}
	is.Issuer = l.Issuer
	is.Audience = cmp.Or(l.Audience, is.Audience)
	is.JWKSURL = cmp.Or(is.JWKSURL, l.DiscoveryURL)
	is.TenantClaim = cmp.Or(l.TenantClaim, is.TenantClaim)
	is.TierClaim = cmp.Or(l.TierClaim, is.TierClaim)
	if len(l.Tenants) > 0 {
		is.Tenants = l.Tenants
	}
	if len(l.PermissionsClaim) > 0 {
		is.PermissionsClaim = l.PermissionsClaim
	}
	return is
}
