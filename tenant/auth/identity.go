package auth

import (
	"slices"
	"time"
)

// Methods by which a caller was authenticated.
const (
	MethodJWT = "jwt"
	MethodKey = "key"
	// MethodCertificate is for a caller that only a client certificate proves.
	MethodCertificate = "certificate"
	// MethodSession is for a browser that has logged in at the gateway.
	MethodSession = "session"
	// MethodAuthorizer is for a caller whom an authorizer has named.
	MethodAuthorizer = "authorizer"
	// MethodProxy is for a caller without a credential, whose tenant comes from the tenant header of a trusted
	// proxy.
	MethodProxy = "proxy"
	// MethodAnonymous is for a caller without a credential, whose tenant is that of the domain.
	MethodAnonymous = "anonymous"
)

// Sources of an identity's tenant.
const (
	TenantFromClaim  = "claim"
	TenantFromKey    = "key"
	TenantFromHeader = "header"
	TenantFromDomain = "domain"

	TenantFromCertificate = "certificate"
	TenantFromAuthorizer  = "authorizer"
	TenantFromClient      = "client" // an operator has given the client of a machine token to the tenant
)

// Sources of a tenant's tier. The first one that names a tier wins.
const (
	TierFromOperator = "operator"
	TierFromToken    = "token" // the newest token of the tenant that names one: see [TenantClaims]
	TierFromDefault  = "default"
)

// Identity is the caller of a request, as its credential proves.
//
// It is immutable, because all requests with the same token share one identity while the token is cached.
// Nothing may write to it or to its slices. A nil *Identity is an anonymous caller, and every method accepts
// it.
//
// Its texts are safe for headers, logs and metric labels: see [ValidTenant]. A subject may also contain inner
// spaces and UTF-8.
type Identity struct {
	Tenant       string    // empty: the credential names none
	TenantSource string    // a TenantFrom constant; empty without a tenant
	Tier         string    // empty: the credential names none
	TenantName   string    // org_name, which may have any printable character; empty: the credential names none
	Client       string    // of a machine token; empty for any other credential
	Age          Age       // of a token
	Subject      string    // sub; empty when the issuer gives none
	Issuer       string    // iss, or the authorizer; empty for keys and certificates
	Method       string    // a Method constant
	Permissions  []string  // in the credential's order
	Scopes       []string  // scope or scp of a token: what was granted to its client
	Expires      time.Time // of the credential, without leeway; zero: does not expire

	// SuperAdmin says that Permissions have the super_admin_permission of the configuration that verified the
	// credential.
	SuperAdmin bool

	localSubject bool     // it is unique only within the tenant
	outsideScope []string // the permissions that were removed because Scopes lacks them

	signer *publicKey        // the key that signed a JWT
	claims map[string]string // further claims, see Options.Claims
	all    map[string]any    // see Options.AllClaims
}

// GlobalSubject returns the subject, after its tenant and a slash if another tenant may have the same one: that of an
// authorizer, or of an issuer that speaks only for some tenants.
func (id *Identity) GlobalSubject() string {
	if id.localSubject && id.Subject != "" {
		return id.Tenant + "/" + id.Subject
	}
	return id.Subject
}

// MemberOf returns the tenant if the same [Identity.GlobalSubject] may also work for others, as the machine client of a
// partner does. It is empty if the request names the tenant, and not the credential.
func (id *Identity) MemberOf() string {
	fromRequest := id.TenantSource == TenantFromDomain || id.TenantSource == TenantFromHeader
	if id.localSubject || id.Method == MethodKey || fromRequest {
		return ""
	}
	return id.Tenant
}

// Claim returns the text of a claim that [Options].Claims names, or "" if the credential does not have it. The text may
// have any character.
func (id *Identity) Claim(name string) string {
	if id == nil {
		return ""
	}
	return id.claims[name]
}

// Claims returns all claims of a token as JSON has them, if [Options].AllClaims is set, or else nil. They must not be
// changed.
func (id *Identity) Claims() map[string]any {
	if id == nil {
		return nil
	}
	return id.all
}

// Withdrawn reports whether the issuer no longer lists the key that signed the token.
func (id *Identity) Withdrawn() bool {
	return id != nil && id.signer != nil && id.signer.retired.Load()
}

// Authenticated reports whether a credential proved the identity. It is false for a nil identity, and for one
// that only a trusted proxy or a domain named.
func (id *Identity) Authenticated() bool {
	return !id.Anonymous() && id.Method != MethodProxy
}

// Anonymous reports whether nobody has vouched for the caller, who may have the tenant of a domain all the same.
func (id *Identity) Anonymous() bool { return id == nil || id.Method == MethodAnonymous }

// Has reports whether the identity holds the permission.
func (id *Identity) Has(permission string) bool {
	return id != nil && slices.Contains(id.Permissions, permission)
}

// HasAll reports whether the identity has every one of the permissions. For an empty list it is true, even for
// a nil identity.
func (id *Identity) HasAll(permissions []string) bool {
	for _, p := range permissions {
		if !id.Has(p) {
			return false
		}
	}
	return true
}

// Maximum lengths of the texts in a credential, in bytes.
const (
	maxTenant     = 128
	maxTenantName = 200
	maxTier       = 64
	maxSubject    = 255
	maxPermission = 256
)

// ValidTenant reports whether name is a valid name of a tenant: 1 to 128 bytes of visible ASCII without " \ , ;
// < > { } and `.
//
// The name is used in request headers, log lines, metric labels and Redis keys. The excluded bytes end or split
// a value in one of these. The ids that issuers give to organizations contain none of them.
func ValidTenant(name string) bool { return validWord(name, maxTenant) }

func validWord(s string, limit int) bool {
	if s == "" || len(s) > limit {
		return false
	}
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c <= ' ' || c >= 0x7f:
			return false
		case c == '"', c == '\\', c == ',', c == ';', c == '<', c == '>', c == '{', c == '}', c == '`':
			return false
		}
	}
	return true
}
