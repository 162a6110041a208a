package auth

import "slices"

// scopeClaims have the scopes of a token: scope in RFC 9068 §2.2.3, and scp at Okta and Entra ID.
var scopeClaims = []string{"scope", "scp"}

// WithinScope returns the identity of a bearer token with only the permissions that are also among its scopes. Auth0
// lists all permissions of the user, whichever of them the user has granted to the client. Other credentials stay as
// they are.
func (v *Verifier) WithinScope(id *Identity) *Identity {
	if id == nil || id.Method != MethodJWT {
		return id
	}
	granted := *id
	granted.Permissions = nil
	for _, permission := range id.Permissions {
		if slices.Contains(id.Scopes, permission) {
			granted.Permissions = append(granted.Permissions, permission)
		} else {
			granted.outsideScope = append(granted.outsideScope, permission)
		}
	}
	granted.SuperAdmin = id.SuperAdmin && granted.Has(v.settings.superAdmin)
	return &granted
}
