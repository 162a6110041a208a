package caller

import (
	"cmp"
	"slices"
	"strings"

	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

// addNamedBy notes the places of an authorizer's credential. Without any, only the usual one is known.
func (r *Rules) addNamedBy(places []string) {
	if len(places) == 0 {
		places = []string{"header:Authorization"}
	}
	for _, place := range places {
		if !slices.Contains(r.namedBy, place) {
			r.namedBy = append(slices.Clip(r.namedBy), place) // earlier rules share the list
		}
	}
}

// namingCredential returns what an authorizer may take for the request's credential, or "".
func (x *Identification) namingCredential() (text string) {
	for _, place := range x.rules.namedBy {
		text += strings.Join(header.At(x.head.HTTP.Header, place), "")
	}
	return text
}

// Forget prepares a request for an authorizer that names the caller. That gets none of the gateway's own credentials,
// and no identity that it could echo. Forget returns the identification as it was.
func (x *Identification) Forget() (was Identification) {
	x.StripCredentials()
	was = *x
	x.Caller = Caller{Address: x.Address}
	x.Credential = auth.Credential{Text: x.namingCredential()} // for the detector, which counts guesses
	return was
}

// Name is Authenticate for the caller whom an authorizer has named, or for nil.
func (x *Identification) Name(id *auth.Identity) bool {
	x.kind, x.verifier = telemetry.AuthAuthorizer, nil
	id, mismatch := x.rules.Verifier.ResolveTenant(id, x.head.HTTP.Header, x.head.Origin.Trusted)
	x.Identity = id
	foreign := x.checkDomain()
	x.failure = cmp.Or(mismatch, foreign)
	x.standing = x.rules.setTenant(&x.Caller)
	return x.failure == nil
}

var unnamed = &reject.Rejection{
	Code: reject.Unauthenticated, Detail: "The route needs a caller, and its authorizer has named none.",
}
