package auth

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Codes of RFC 6750 §3.1, and one for a failure that is not the client's.
const (
	CodeInvalidRequest    = "invalid_request"
	CodeInvalidToken      = "invalid_token"
	CodeInsufficientScope = "insufficient_scope"
	CodeUnavailable       = "temporarily_unavailable" // as in RFC 6749 §4.1.2.1
)

// Reasons are the complete set of values for metrics and logs.
const (
	ReasonMalformed       = "malformed"        // not a token, or a claim of the wrong type or shape
	ReasonTooLarge        = "too_large"        // longer than MaxToken
	ReasonAlgorithm       = "algorithm"        // none, HS*, one not configured, or not the key's own
	ReasonCritical        = "critical_header"  // a crit header
	ReasonTokenType       = "token_type"       // typ is neither JWT nor at+jwt
	ReasonUnknownIssuer   = "unknown_issuer"   // iss is not configured
	ReasonUnknownKey      = "unknown_key"      // the issuer lists no such key
	ReasonKeysUnavailable = "keys_unavailable" // it is not known whether the issuer lists the key
	ReasonBadSignature    = "bad_signature"    //
	ReasonExpired         = "expired"          //
	ReasonNotYetValid     = "not_yet_valid"    // nbf is in the future
	ReasonWrongAudience   = "wrong_audience"   //
	ReasonManyCredentials = "many_credentials" // more than one Authorization header
	ReasonTenantMismatch  = "tenant_mismatch"  // the tenant header contradicts the credential
	ReasonForeignTenant   = "foreign_tenant"   // the issuer does not speak for the tenant
	ReasonBoundToken      = "bound_token"      // it has cnf, which its issuer's entry rejects
	ReasonUnknownAPIKey   = "unknown_api_key"  // no such API key, or it was revoked or rotated
	ReasonAddress         = "address"          // the API key is for other addresses
	ReasonRoute           = "route"            // the API key is for other routes
	ReasonMissingScope    = "missing_scope"    // the credential lacks a permission that the route requires
	ReasonUnknown         = "unknown"          // for errors that are not an *Error: see [Reason]
)

// Error says why a credential was refused. Code, Description and Scope are public. Reason and Cause are for
// metrics and logs.
type Error struct {
	Code        string   // one of the Code constants
	Description string   // a sentence for the client, without any content of the token
	Reason      string   // one of the Reason constants
	Scope       []string // the required permissions, with CodeInsufficientScope
	Cause       error    // what the token has and what was expected, for operators; may be nil

	ExpiredKey string // the id of the API key, if its text is right and it has expired
	Signed     bool   // the token has a valid signature of a trusted issuer
}

func (e *Error) Error() string {
	if e.Cause == nil {
		return "auth: " + e.Reason + ": " + e.Description
	}
	return "auth: " + e.Reason + ": " + e.Description + ": " + e.Cause.Error()
}

func (e *Error) Unwrap() error { return e.Cause }

// Status returns the HTTP status for the code (RFC 6750 §3.1): 400, 401 or 403. For CodeUnavailable it is 503,
// because clients that get a 401 discard a valid token and ask the failing issuer for another.
func (e *Error) Status() int {
	switch e.Code {
	case CodeInvalidRequest:
		return http.StatusBadRequest
	case CodeInsufficientScope:
		return http.StatusForbidden
	case CodeUnavailable:
		return http.StatusServiceUnavailable
	}
	return http.StatusUnauthorized
}

// Reason returns the reason of the *Error in err, or ReasonUnknown.
func Reason(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Reason
	}
	return ReasonUnknown
}

// IsSigned reports whether err rejects a token that has a valid signature of a trusted issuer.
func IsSigned(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Signed
}

func invalidToken(reason, description string, cause error) *Error {
	return &Error{Code: CodeInvalidToken, Description: description, Reason: reason, Cause: cause}
}

func invalidRequest(reason, description string) *Error {
	return &Error{Code: CodeInvalidRequest, Description: description, Reason: reason}
}

func forbidden(reason, description string) *Error {
	return &Error{Code: CodeInsufficientScope, Description: description, Reason: reason}
}

// Insufficient returns the error for an identity that lacks one of the permissions.
func Insufficient(required []string) *Error {
	e := forbidden(ReasonMissingScope, "The credential lacks a permission that this needs")
	e.Scope = required
	return e
}

// For returns the error for a caller. Its cause says which permissions the caller has.
func (e *Error) For(id *Identity) *Error {
	withCause := *e
	withCause.Cause = errors.New("it has no permissions")
	if len(id.Permissions) > 0 {
		withCause.Cause = fmt.Errorf("it has %s", shown(id.Permissions))
	}
	if len(id.outsideScope) > 0 {
		withCause.Cause = fmt.Errorf("%w, and %s outside its scope", withCause.Cause, shown(id.outsideScope))
	}
	return &withCause
}

const realm = `Bearer realm="sluice"`

// Challenge returns the WWW-Authenticate value for an error (RFC 6750 §3).
//
// If err is nil or contains no *Error, the value has only the realm: a request without a credential gets no
// error code. The same holds for CodeUnavailable, because nothing is wrong with the credential.
func Challenge(err error) string {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Code == CodeUnavailable {
		return realm
	}
	var b strings.Builder
	b.WriteString(realm)
	parameter(&b, "error", e.Code)
	parameter(&b, "error_description", e.Description)
	parameter(&b, "scope", strings.Join(e.Scope, " "))
	return b.String()
}

// parameter appends one quoted parameter. RFC 6750 §3 allows %x20-21, %x23-5B and %x5D-7E in it, none of which
// needs escaping. A quotation mark becomes an apostrophe, and other bytes '?'.
func parameter(b *strings.Builder, name, value string) {
	if value == "" {
		return
	}
	b.WriteString(", ")
	b.WriteString(name)
	b.WriteString(`="`)
	for i := 0; i < len(value); i++ {
		c := value[i]
		switch {
		case c == '"':
			c = '\''
		case c < 0x20, c > 0x7e, c == '\\':
			c = '?'
		}
		b.WriteByte(c)
	}
	b.WriteByte('"')
}
