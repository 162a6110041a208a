package caller

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"time"

	"sluice/conf"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/router"
	"sluice/proxy/weblogin"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/login"
)

// Identification finds the caller of one request. The zero value is an anonymous caller.
type Identification struct {
	Caller
	Credential auth.Credential // as the request brought it
	Login      *weblogin.State // nil: no route of the request accepts sessions

	rules *Rules
	head  *inbound.Head
	match *router.Match

	kind        string             // AuthJWT, AuthKey, AuthSession or AuthCertificate, also if the credential is wrong
	location    auth.TokenLocation // where the credential was, if not in the header
	subprotocol string             // the WebSocket subprotocol that was offered with it; "": none
	failure     error              // why the credential is wrong; nil: it is right, or there is none
	verifier    *auth.Verifier     // of the token, if routes differ in theirs
	visitor     *auth.Identity     // of a tenant's domain; nil: the host is none
	standing    *Standing          // of the tenant, or of the one whose domain a visitor is at; nil: none
	cookies     []string           // the Cookie field with the gateway's own cookies; nil: it had none
	route       *Route             // that has accepted the request; nil: none yet

	hasStrayKey bool // Credential is only text in the form of an API key, in a field such as Referer
	signed      bool // a trusted issuer has signed the token, which may be wrong in other ways

	loginStorage *weblogin.State
	assumed      *conf.TestCaller // of a dry run; nil: the request is real
}

// Open begins the identification of a request whose candidate routes will be in match. The state of a log-in is kept in
// storage. x must be zero.
func (x *Identification) Open(rules *Rules, head *inbound.Head, match *router.Match, storage *weblogin.State) {
	x.rules, x.head = rules, head
	x.match, x.loginStorage = match, storage
}

// Authenticate verifies the credential if a candidate route wants one, and finds tenant and tier. It returns false if
// the credential is wrong; Accept then rejects the request, unless its route ignores credentials.
func (x *Identification) Authenticate() bool {
	x.failure = nil
	if x.rules.wantsIdentity(x.match.Candidates()) {
		x.Identity, x.failure = x.verify()
	}
	foreign := x.checkDomain()
	x.failure = cmp.Or(x.failure, foreign)
	x.standing = x.rules.setTenant(&x.Caller)
	return x.failure == nil
}

// verify verifies the credential. A request without one is anonymous, which is not an error.
func (x *Identification) verify() (*auth.Identity, error) {
	var id *auth.Identity
	rules, head := x.rules, x.head
	c, err := x.findCredential()
	x.Credential = c
	x.kind = telemetry.AuthJWT
	switch {
	case x.assumed != nil && x.assumed.HasCredential():
		id, err = x.verifyToken("")
	case err != nil, x.assumed != nil:
	case c.Key:
		x.kind = telemetry.AuthKey
		var key *auth.Key
		key, err = rules.Keys.Verify(rules.keyPrefix, c.Text, head.Origin.Client, head.Start)
		if err == nil {
			id, x.Key = &key.Identity, key
		}
	case c.Text != "":
		id, err = x.verifyToken(c.Text)
		x.signed = err == nil || auth.IsSigned(err)
		id = rules.withClientsTenant(id)
	case rules.Logins != nil:
		x.kind = telemetry.AuthSession
		id, err = x.resumeSession()
	}
	if err == nil && head.CertificateFields != (auth.CertificateFields{}) {
		id, err = x.joinCertificate(id)
	}
	if err != nil {
		return nil, err
	}
	return rules.Verifier.ResolveTenant(id, head.HTTP.Header, head.Origin.Trusted)
}

// joinCertificate adds the identity in the client's certificate to that of the request's other credential.
func (x *Identification) joinCertificate(id *auth.Identity) (*auth.Identity, error) {
	certificate := x.head.ClientCertificate()
	if certificate == nil {
		return id, nil
	}
	if id == nil {
		x.kind = telemetry.AuthCertificate
	}
	proven, err := x.head.CertificateFields.Identify(certificate, x.head.Start)
	if err != nil {
		return nil, err
	}
	return id.Join(proven)
}

// Missing is the result of Accept and Authorize for a request that needs a credential and has none. The pipeline offers
// a log-in, or sends [Identification.ExplainMissing].
var Missing = rejectCredential(nil)

// Accept checks the credential against the selected route, and removes it from the request. rt is nil if a wrong
// credential has left no route. other is the route of another reading of the request, or nil.
func (x *Identification) Accept(rt, other *Route) *reject.Rejection {
	x.route = rt
	x.admitVisitor()
	if x.failure == nil && rt.Mode != Ignored {
		x.failure = cmp.Or(x.checkLocation(rt), x.checkAudience(rt))
		if x.failure == nil {
			x.failure = x.useSession(rt, other)
		}
	}
	x.StripCredentials()
	if x.failure == nil && rt.Mode != Ignored && x.hasUnverifiedToken() {
		if !x.Identity.Authenticated() {
			return Missing
		}
		x.failure = errSecondToken
	}
	switch {
	case rt != nil && rt.needsName && x.failure == nil && !x.Identity.Authenticated():
		return unnamed
	case rt != nil && rt.Mode == Ignored && !rt.ByAuthorizer:
		x.forget()
		x.admitVisitor()
		x.onOpenRoute = true
	case x.failure != nil:
		x.rules.metrics.AuthFailed(x.kind, auth.Reason(x.failure))
		if errors.Is(x.failure, login.ErrNotRenewed) {
			return x.rejectUnrenewed()
		}
		return rejectCredential(x.failure)
	case rt.Mode == Required && !x.Identity.Authenticated(): // a tenant header is not a credential
		return Missing
	case rt.requiresScope:
		x.Identity = x.rules.Verifier.WithinScope(x.Identity)
	}
	return nil
}

// AcceptPreflight is Accept for a CORS preflight, which stays anonymous.
func (x *Identification) AcceptPreflight(rt *Route) {
	x.route = rt
	x.StripCredentials()
}

// forget makes the caller anonymous.
func (x *Identification) forget() {
	x.Identity, x.Key = nil, nil
	x.standing = x.rules.setTenant(&x.Caller)
}

// otherAudience rejects a caller who is not among the tenants or tiers of a rule.
var otherAudience = &reject.Rejection{Code: reject.Forbidden, Detail: "This route is for other tenants or tiers."}

// errKeyRoute rejects a key that is only for other routes.
var errKeyRoute = &auth.Error{
	Code: auth.CodeInsufficientScope, Reason: auth.ReasonRoute,
	Description: "The API key may not be used for this route",
}

// Authorize checks that the caller may use the route that has accepted its credential. other is as for Accept.
func (x *Identification) Authorize(other *Route) *reject.Rejection {
	rt := x.route
	permitted, admitted := x.Identity.HasAll(rt.require), rt.admits(x.Proven())
	otherWantsCredential := other != nil && other.Mode != Ignored
	switch {
	case x.Identity.Anonymous() && (!permitted || !admitted):
		return Missing
	case !permitted:
		return rejectCredential(rt.insufficient.For(x.Identity))
	case !admitted:
		return otherAudience
	case x.Key != nil && !x.Key.AllowsRoute(rt.name, rt.path):
		x.rules.metrics.AuthFailed(telemetry.AuthKey, auth.ReasonRoute)
		return rejectCredential(errKeyRoute)
	case x.standing != nil && x.standing.suspended != nil:
		return x.standing.suspended
	case x.Key != nil && otherWantsCredential && !x.Key.AllowsRoute(other.name, other.path):
		return reject.Ambiguous
	case rt.ByAuthorizer && otherWantsCredential:
		return reject.Ambiguous
	}
	return nil
}

// ExplainMissing completes the rejection of a request without a credential. It helps clients that have sent one in a
// form or place where it does not count. offered is the rejection that offers a log-in, or nil.
func (x *Identification) ExplainMissing(offered *reject.Rejection) *reject.Rejection {
	if offered != nil && (offered.Code != reject.Unauthenticated || x.isFromBrowser()) {
		return offered
	}
	rej := *cmp.Or(offered, Missing)
	rej.Detail = "" // a program has no window to log in; it needs a token
	switch {
	case hasScheme(x.head.HTTP.Header.Get("Authorization"), dpop):
		rej.Detail = "The gateway does not verify DPoP proofs, and does not accept the scheme DPoP. " +
			"Ask the issuer for a bearer token."
	case len(x.head.Field("Authorization")) > 0:
		rej.Detail = "The Authorization header has no bearer token. " +
			"It must have the word Bearer, a space and the token."
	case strings.Contains(x.head.HTTP.URL.RawQuery, "access_token="):
		rej.Detail = "This route does not accept a token in the address. It must be in the Authorization header."
	}
	return &rej
}

// isFromBrowser reports whether a browser has sent the request. They send Sec-Fetch-Site only over TLS and to loopback.
func (x *Identification) isFromBrowser() bool {
	return x.head.Field("Sec-Fetch-Site") != nil || strings.HasPrefix(x.head.HTTP.UserAgent(), "Mozilla/") ||
		x.Login.Request.Page
}

// rejectCredential returns the rejection for a wrong credential, or for a missing one if err is nil.
func rejectCredential(err error) *reject.Rejection {
	rej := &reject.Rejection{Code: reject.Unauthenticated, Challenge: auth.Challenge(err), Cause: err}
	if failed, ok := errors.AsType[*auth.Error](err); ok {
		rej.Detail = failed.Description + "."
		switch failed.Status() {
		case http.StatusBadRequest:
			rej.Code = reject.BadRequest
		case http.StatusForbidden:
			rej.Code = reject.Forbidden
			if failed.Reason == auth.ReasonTenantMismatch {
				rej.Code = reject.TenantMismatch
			}
		case http.StatusServiceUnavailable:
			rej.Code, rej.Retry = reject.AuthUnavailable, 5*time.Second
		}
	}
	return rej
}

// ExpiredKeyID returns the id of the request's API key if that has expired, or "".
func (x *Identification) ExpiredKeyID() string {
	if failed, ok := x.failure.(*auth.Error); ok {
		return failed.ExpiredKey
	}
	return ""
}

// RejectedKeyID returns the unverified id in an API key that was not accepted. It is "" unless the key has sluice's
// format and checksum, because any part of another text may be secret.
func (x *Identification) RejectedKeyID() string {
	if x.failure == nil || x.onOpenRoute {
		return ""
	}
	return auth.ParseKey(x.rules.keyPrefix, x.Credential.Text)
}

// Makers returns who stands behind the caller's API key. It is zero for any other credential.
func (x *Identification) Makers() auth.Makers {
	if x.Key == nil {
		return auth.Makers{}
	}
	return x.rules.Keys.MakersOf(x.Key)
}

// PersonOfKey is [auth.Keyring.PersonOf] for the caller's API key. It is "" for any other credential.
func (x *Identification) PersonOfKey() string {
	if x.Key == nil {
		return ""
	}
	return x.rules.Keys.PersonOf(x.Key)
}
