package caller

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/proxy/cors"
	"sluice/proxy/inbound"
	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

// findCredential finds the credential of a request: in its header, or in a place that one of the candidate routes
// accepts.
func (x *Identification) findCredential() (c auth.Credential, err error) {
	rules, r := x.rules, x.head.HTTP
	c, err = auth.FindCredential(r.Header, rules.keyHeader, rules.keyPrefix, rules.hasIssuers)
	if err == nil && !c.Key {
		if key := rules.importedKeyIn(r.Header); key != "" {
			c = auth.Credential{Text: key, Key: true}
		}
	}
	if err != nil || c.Text != "" || c.Key {
		return c, err
	}
	for _, i := range x.match.Candidates() {
		rt := rules.Routes[i]
		if rt.Mode == Ignored {
			continue
		}
		c.Text, x.location = rt.locations.Find(r.Header, r.URL.RawQuery)
		if x.location == auth.LocationNone {
			continue
		}
		if x.location == auth.LocationCookie && x.isFromForeignPage(rt) {
			return auth.Credential{}, errForeignPage // it is not verified, so this is not a guess
		}
		c.Key = rules.containsKey(c.Text) || rules.isImportedKey(c.Text)
		return c, nil
	}
	return c, nil
}

// containsKey reports whether a text has an API key that this gateway may have made.
func (r *Rules) containsKey(text string) bool {
	return r.keyPrefix != "" && auth.ContainsKey(text, r.keyPrefix)
}

// isImportedKey reports whether a credential that has not the form of an API key is one that was imported. A text that
// looks like an issuer's token is not looked up.
func (r *Rules) isImportedKey(text string) bool {
	return r.acceptsImportedKeys() && (!r.hasIssuers || !auth.LooksLikeToken(text)) &&
		r.Keys.IsImported(text)
}

func (r *Rules) acceptsImportedKeys() bool {
	return r.keyPrefix != "" && r.Keys.HasImported()
}

// importedKeyIn returns the imported key in Authorization, after Bearer or alone as Tyk takes it, or "".
func (r *Rules) importedKeyIn(h http.Header) string {
	if !r.acceptsImportedKeys() {
		return ""
	}
	text, bearer, _ := auth.BearerToken(h) // with an error there is no text
	if !bearer {
		text = header.Single(h["Authorization"])
	}
	if strings.Contains(text, " ") || !r.isImportedKey(text) {
		return ""
	}
	return text
}

// checkLocation returns an error if the selected route does not accept a credential from where it was found.
func (x *Identification) checkLocation(rt *Route) error {
	if x.location == auth.LocationNone || x.Credential.Text == "" {
		return nil
	}
	// It may have been found by the settings of another candidate.
	text, _ := rt.locations.Find(x.head.HTTP.Header, x.head.HTTP.URL.RawQuery)
	switch {
	case text != x.Credential.Text:
		return errTokenLocation
	case x.location == auth.LocationCookie && x.isFromForeignPage(rt):
		return errForeignPage
	}
	return nil
}

// errTokenLocation rejects a credential from a place that the route does not accept.
var errTokenLocation = &auth.Error{
	Code: auth.CodeInvalidToken, Reason: auth.ReasonMalformed,
	Description: "The route does not accept a credential from there",
}

// errForeignPage rejects the cookie of a visitor whom the page may not act for.
var errForeignPage = &auth.Error{
	Code: auth.CodeInsufficientScope, Reason: reasonOrigin,
	Description: "A credential in a cookie counts only from pages of this host and of the origins that cors names",
}

// reasonOrigin is the reason of errForeignPage in metrics.
const reasonOrigin = "origin"

// isFromForeignPage reports whether the request comes from a page that may not use the visitor's cookies. Browsers
// send cookies whichever page asks, and CORS does not apply to WebSockets (RFC 6455 §10.2).
func (x *Identification) isFromForeignPage(rt *Route) bool {
	return x.head.IsFromOtherPage(rt.CORS.SharesCookiesWith)
}

// MayHaveCredential reports whether the request might have a credential. Only its routes tell for certain.
func (x *Identification) MayHaveCredential() bool {
	h := x.head.HTTP.Header
	if x.HadCredential() || len(h["Sec-Websocket-Protocol"]) > 0 {
		return true
	}
	hasCookies := len(h["Cookie"]) > 0
	maySession := (x.rules.Logins != nil || x.rules.HasNamingRoutes()) && hasCookies
	mayToken := x.rules.tokensInRequests && (hasCookies || x.head.HTTP.URL.RawQuery != "")
	return maySession || mayToken || x.namingCredential() != ""
}

// HadCredential reports whether a finished request had a credential, or something in its place.
func (x *Identification) HadCredential() bool {
	return x.Credential.Text != "" || len(x.head.Field("Authorization")) > 0 ||
		len(x.head.Field(x.rules.keyHeader)) > 0
}

// HadGenuineToken reports whether the route of a finished request has looked at a token that a trusted issuer has
// signed, whether or not it has accepted it.
func (x *Identification) HadGenuineToken() bool {
	return x.signed && x.kind == telemetry.AuthJWT && !x.onOpenRoute
}

// IsVerified reports whether the gateway itself has verified a credential that names the caller, and that nobody can
// guess: a token with a subject, a session, or an API key of the gateway's own form.
func (x *Identification) IsVerified() bool {
	if x.failure != nil || x.Subject() == "" {
		return false
	}
	if x.Key != nil {
		return auth.ParseKey(x.rules.keyPrefix, x.Credential.Text) == x.Key.ID
	}
	return x.kind == telemetry.AuthJWT || x.kind == telemetry.AuthSession
}

// HasExpiredToken reports whether the credential is a token that a trusted issuer has signed, and that has expired.
func (x *Identification) HasExpiredToken() bool {
	return x.HadGenuineToken() && auth.Reason(x.failure) == auth.ReasonExpired
}

// HadCurrentCredential reports whether a finished request had a credential, right or wrong, that had not expired by its
// end. The gateway accepts a token a little longer than a service may.
func (x *Identification) HadCurrentCredential(end time.Time) bool {
	if id := x.Identity; id.Authenticated() {
		return id.Expires.IsZero() || end.Before(id.Expires)
	}
	return x.HadCredential() && !x.HasExpiredToken() && x.ExpiredKeyID() == ""
}

// MayBeForged reports whether a page of another site has sent the request, and has needed no secret of the visitor for
// its credential. A session that is rejected for its origin is exempt, because that also shows a wrong list of origins.
// rt is the request's route, or nil.
func (x *Identification) MayBeForged(rt *Route) bool {
	var policy *cors.Policy
	if rt != nil {
		policy = rt.CORS
	}
	tenant, _ := x.Proven()
	isWrittenByPage := x.location == auth.LocationQuery || x.location == auth.LocationSubprotocol ||
		x.subprotocol != "" || x.hasStrayKey
	needsNoSecret := x.isAddedByBrowser(rt) || (isWrittenByPage && tenant == "")
	return needsNoSecret && !errors.Is(x.failure, errForeignPage) && x.isFromOtherSite(policy.SharesCookiesWith)
}

// isAddedByBrowser reports whether the credential is a session, a client certificate or an authorizer's cookie.
func (x *Identification) isAddedByBrowser(rt *Route) bool {
	if x.HasSession() || (x.Identity.Authenticated() && !x.HadCredential()) {
		return true
	}
	hasField := func(place string) bool {
		name, isField := strings.CutPrefix(place, "header:")
		return isField && !strings.EqualFold(name, "Cookie") && len(header.At(x.head.HTTP.Header, place)) > 0
	}
	return rt != nil && rt.ByAuthorizer && !slices.ContainsFunc(x.rules.namedBy, hasField)
}

// HadFailure reports whether the gateway has found fault with the credential of a finished request.
func (x *Identification) HadFailure() bool { return x.failure != nil }

// FailureReason returns the [auth.Reason] of that fault, or "" if there is none or the route has ignored it.
func (x *Identification) FailureReason() string {
	if x.failure == nil || x.onOpenRoute {
		return ""
	}
	return auth.Reason(x.failure)
}

// HadMalformedCredential reports whether the route of a finished request has rejected its credential with 400.
func (x *Identification) HadMalformedCredential() bool {
	failed, ok := x.failure.(*auth.Error)
	return ok && failed.Code == auth.CodeInvalidRequest && !x.onOpenRoute
}

// Presented returns all that a finished request has presented as a credential. The fields are there besides the
// verified text, because they are searched for imported keys before another place counts.
func (x *Identification) Presented() []string {
	return slices.Concat([]string{x.Credential.Text}, x.head.Field("Authorization"), x.head.Field(x.rules.keyHeader))
}

// PublicTarget returns a path with the request's query, without credentials.
func (x *Identification) PublicTarget(path string) string {
	return inbound.WithQuery(path, x.rules.PublicQuery(x.head.HTTP.URL.RawQuery))
}

// AcceptSubprotocol accepts the subprotocol that came with the token, if the service chose no other offer of the
// client. The service did not see this offer, but browsers close a connection on which none of their offers is
// accepted.
func (x *Identification) AcceptSubprotocol(h http.Header) {
	if x.subprotocol == "" {
		return
	}
	chosen := header.Single(h["Sec-Websocket-Protocol"])
	for _, line := range x.head.Field("Sec-Websocket-Protocol") {
		for offer := range h1.Tokens(line) {
			if offer == chosen {
				return
			}
		}
	}
	h["Sec-Websocket-Protocol"] = []string{x.subprotocol}
}
