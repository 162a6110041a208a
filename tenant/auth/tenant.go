package auth

import (
	"net/http"
	"slices"
)

// ResolveTenant determines the tenant of a request whose header may name one, as tenant_header of the
// configuration says. trusted says that the peer that sent the header is one of the listener's trusted proxies.
//
//   - Without the header, or if the configuration trusts no proxies: the result is id unchanged, even if nil.
//     The header has no meaning then, and is not forwarded.
//   - If the credential names a tenant, the header must name the same one, whoever sent it. Otherwise the
//     result is an *Error of CodeInsufficientScope.
//   - If the credential names none, the header counts when trusted is true, and is ignored otherwise. A client
//     can never choose its own tenant.
//
// An identity from a header alone has Method [MethodProxy], and is not [Identity.Authenticated]. id itself is
// never changed.
func (v *Verifier) ResolveTenant(id *Identity, h http.Header, trusted bool) (*Identity, error) {
	values := h[v.header]
	if len(values) == 0 || !v.trustHeader {
		return id, nil
	}
	if id != nil && id.Tenant != "" {
		if slices.ContainsFunc(values, func(value string) bool { return value != id.Tenant }) {
			return nil, forbidden(ReasonTenantMismatch,
				"The credential belongs to another tenant than the tenant header names")
		}
		return id, nil
	}
	if !trusted {
		return id, nil
	}
	if len(values) > 1 || !ValidTenant(values[0]) {
		return nil, invalidRequest(ReasonMalformed, "The tenant header does not name one tenant")
	}
	named := Identity{Method: MethodProxy}
	if id != nil {
		named = *id
	}
	named.Tenant, named.TenantSource = values[0], TenantFromHeader
	return &named, nil
}
