package conf

// The credentials of the document; [Document] says what the tags mean.

// Auth says which credentials are accepted.
type Auth struct {
	// Token issuers.
	Issuers []Issuer `yaml:"issuers"`

	// Browser login: applications, by name, whose users log in at the gateway.
	Logins map[string]Login `yaml:"logins" json:",omitempty"`

	// API keys for external integrations.
	APIKeys *APIKeys `yaml:"api_keys"`

	// Whether a header may name the tenant.
	TenantHeader TenantHeader `yaml:"tenant_header"`

	// Permission that exempts its holder from rate limits. Absent: nobody is exempt.
	SuperAdminPermission string `yaml:"super_admin_permission"`

	// How many verified tokens are cached.
	CacheTokens int `yaml:"cache_tokens" min:"0" default:"100000"`

	// Handling of a WebSocket or an event stream whose token expires. end closes it. keep leaves it open until one side
	// closes it.
	// Reason for the default: permissions end with the token, and clients reconnect with a new one.
	ExpiredStreams string `yaml:"expired_streams" enum:"end|keep" default:"end"`
}

// Issuer is one OpenID Connect or OAuth 2.0 provider, such as an Auth0 tenant.
type Issuer struct {
	// Exact value of the iss claim, including Auth0's trailing slash. For Entra ID, {tenantid} matches every
	// organization. With jwks_url, it need not be a URL.
	Issuer string `yaml:"issuer" need:"true"`

	// Value that must be in the aud claim. In tokens without aud, such as Cognito's, it must be in client_id or azp.
	Audience string `yaml:"audience" need:"true"`

	// URL of the signing keys (JWKS), with https, http or file. Absent: from the issuer's
	// .well-known/openid-configuration, or else its .well-known/jwks.json.
	JWKSURL string `yaml:"jwks_url"`

	// Accepted signature algorithms.
	// Reason for the default: identity providers sign with these; add others only if yours needs them.
	Algorithms []string `yaml:"algorithms" empty:"remove the key for RS256, ES256 and EdDSA" default:"[RS256, ES256, EdDSA]"`

	// Claim with the tenant. It is looked up as a literal name, and then as a dotted path. In a path, * selects the
	// only member of an object.
	// Reason for the default: Auth0 puts the organization there.
	TenantClaim string `yaml:"tenant_claim" default:"org_id"`

	// Claim with the tier. Absent: the default tier.
	TierClaim string `yaml:"tier_claim"`

	// Claim with the permissions, as a list or separated by spaces. The permissions of several claims, such as [scp,
	// roles], are combined.
	// Reason for the default: Auth0 puts the permissions there.
	PermissionsClaim OneOrMore `yaml:"permissions_claim" default:"permissions"`

	// The only tenants for which this issuer speaks. A token for another one is rejected, and none is a super admin.
	// With one entry, that is also the tenant of a token without the claim. The word all, without brackets, trusts it
	// for all tenants. Absent: all, which only the first issuer may leave unsaid.
	Tenants []string `yaml:"tenants" optout:"all" empty:"list the tenants, or write all to trust the issuer for all"`

	// Handling of a token that is bound to a key or a certificate by the claim cnf. sluice verifies no proof, so accept
	// takes it as a bearer token.
	// Reason for the default: the service may verify the proof.
	BoundTokens string `yaml:"bound_tokens" enum:"accept|reject" default:"accept"`

	// Clock skew tolerated in exp and nbf.
	// Reason for the default: NTP keeps clocks within a second, but a resumed virtual machine can be further off.
	Leeway Duration `yaml:"leeway" max:"10m" default:"30s"`
}

// APIKeys says how clients send API keys.
type APIKeys struct {
	// Header that carries the key.
	Header string `yaml:"header" default:"X-API-Key"`

	// Prefix of every key.
	// Reason for the default: secret scanners find a leaked key by it.
	Prefix string `yaml:"prefix" default:"slc"`
}

// TenantHeader says whether a header may name the tenant of a request.
type TenantHeader struct {
	// Name of the tenant header, which sluice sends to services and reads from trusted proxies.
	Name string `yaml:"name" default:"X-Tenant-ID"`

	// Who may set the tenant by this header when the credential names none. A request whose header contradicts its
	// token is rejected.
	// Reason for the default: a header is not a credential.
	Trust string `yaml:"trust" enum:"never|trusted_proxies" default:"never"`
}
