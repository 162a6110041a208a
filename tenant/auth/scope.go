package auth

import (
	"maps"
	"slices"
	"strings"
)

// scopeClaims have the scopes of a token: scope in RFC 9068 §2.2.3, and scp at Okta and Entra ID.
var scopeClaims = []string{"scope", "scp"}

// thirdPartyPrefix begins the ids of Auth0's third-party clients.
const thirdPartyPrefix = "tpc_"

// urlPrefix begins the ids of those that were registered from a Client ID Metadata Document. Keycloak's own clients can
// have such ids too, and their roles are never among the scopes.
const urlPrefix = "https://"

// holdToConsent removes the permissions that the user has not granted to a third-party client. It returns the claims
// without them.
func (id *Identity) holdToConsent(claims map[string]any, permissionClaims []string) map[string]any {
	switch {
	case clientHasPrefix(claims, thirdPartyPrefix):
		id.Permissions, id.outsideScope = splitByScope(id.Permissions, id.Scopes)
		return claimsWithinScope(claims, permissionClaims, id.Scopes)
	case clientHasPrefix(claims, urlPrefix):
		granted := claimsWithinScope(claims, nil, id.Scopes) // only Auth0's claim
		id.Permissions, id.outsideScope = splitByScope(id.Permissions, permissionsOf(granted, permissionClaims))
		return granted
	}
	return claims
}

func clientHasPrefix(claims map[string]any, prefix string) bool {
	party, _ := claims["azp"].(string)
	client, _ := claims["client_id"].(string)
	return strings.HasPrefix(party, prefix) || strings.HasPrefix(client, prefix)
}

// WithinScope returns the identity of a bearer token with only the permissions that are also among its scopes. Auth0
// lists all permissions of the user, whichever of them the user has granted to the client. Other credentials stay as
// they are.
func (v *Verifier) WithinScope(id *Identity) *Identity {
	if id == nil || id.Method != MethodJWT {
		return id
	}
	granted := *id
	granted.Permissions, granted.outsideScope = splitByScope(id.Permissions, id.Scopes)
	granted.outsideScope = append(granted.outsideScope, id.outsideScope...)
	granted.SuperAdmin = id.SuperAdmin && granted.Has(v.settings.superAdmin)
	return &granted
}

func splitByScope(permissions, scopes []string) (within, outside []string) {
	for _, permission := range permissions {
		if slices.Contains(scopes, permission) {
			within = append(within, permission)
		} else {
			outside = append(outside, permission)
		}
	}
	return within, outside
}

// claimsWithinScope returns a copy of the claims whose top-level permissions, in any form, are only those in the scopes.
// Rules, authorizers and the templates of headers can read these claims in place of an identity's permissions.
func claimsWithinScope(claims map[string]any, permissionClaims, scopes []string) map[string]any {
	isOutside := func(element any) bool {
		permission, _ := element.(string)
		return !slices.Contains(scopes, permission)
	}
	granted := maps.Clone(claims)
	for _, name := range append([]string{defaultPermissionsClaim}, permissionClaims...) {
		switch value := claims[name].(type) {
		case []any:
			granted[name] = slices.DeleteFunc(slices.Clone(value), isOutside)
		case string:
			within, _ := splitByScope(strings.Fields(value), scopes)
			granted[name] = strings.Join(within, " ")
		case map[string]any:
			within := maps.Clone(value)
			maps.DeleteFunc(within, func(permission string, _ any) bool { return isOutside(permission) })
			granted[name] = within
		}
	}
	return granted
}
