package caller

import (
	"cmp"

	"sluice/proxy/reject"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

// Forget prepares a request for an authorizer that names the caller. That gets none of the gateway's own credentials,
// and no identity that it could echo. Forget returns the identification as it was.
func (x *Identification) Forget() (was Identification) {
	x.StripCredentials()
	was = *x
	x.Caller = Caller{Address: x.Address}
	return was
}

// Name is Authenticate for the caller whom an authorizer has named, or for nil.
func (x *Identification) Name(id *auth.Identity) bool {
	x.kind, x.verifier = telemetry.AuthAuthorizer, nil
	id, mismatch := x.rules.Verifier.ResolveTenant(id, x.head.HTTP.Header, x.head.Origin.Trusted)
	var foreign error
	x.Identity, x.visitor, foreign = x.rules.admitAtDomain(x.head.Origin.Host, id)
	x.failure = cmp.Or(mismatch, foreign)
	x.standing = x.rules.setTenant(&x.Caller)
	return x.failure == nil
}

var unnamed = &reject.Rejection{
	Code: reject.Unauthenticated, Detail: "The route needs a caller, and its authorizer has named none.",
}
