package auth

import (
	"fmt"
	"strings"
	"time"
)

// Identify returns the identity in a token that a session holds. The token was verified when the issuer gave it, and
// is not verified again: the session decides how long the identity lasts.
func (v *Verifier) Identify(token string) (*Identity, error) {
	t, err := decodeToken(token)
	if err != nil {
		return nil, err
	}
	is, err := v.choose(t)
	if err != nil {
		return nil, err
	}
	id, err := v.identityOf(t.claims, is, time.Now())
	if err != nil {
		return nil, err
	}
	id.Method, id.Expires = MethodSession, time.Time{}
	return id, nil
}

// Logout names the sessions that an issuer has ended.
type Logout struct {
	Subject, Session string // sub and sid; one may be empty
	Issued           time.Time
}

const (
	logoutEvent = "http://schemas.openid.net/event/backchannel-logout"
	// maxLogoutAge limits logout tokens without exp, which the first edition of the specification allowed.
	maxLogoutAge = 5 * time.Minute
)

// VerifyLogout verifies a logout token (OpenID Connect Back-Channel Logout 1.0 §2.6).
func (v *Verifier) VerifyLogout(token string, now time.Time) (Logout, error) {
	t, authErr := decodeToken(token)
	if authErr != nil {
		return Logout{}, authErr
	}
	if typ, _ := t.header.typ.(string); strings.HasSuffix(strings.ToLower(typ), "logout+jwt") {
		t.header.typ = nil
	}
	issued, err := t.claims.GetIssuedAt()
	if err != nil || issued == nil {
		return Logout{}, malformed("The claim %q is not a date", "iat")
	}
	if t.claims["exp"] == nil {
		t.claims["exp"] = float64(issued.Add(maxLogoutAge).Unix())
	}
	if _, _, authErr := v.authenticate(t, now); authErr != nil {
		return Logout{}, authErr
	}
	l := Logout{Issued: issued.Time}
	l.Subject, _ = t.claims["sub"].(string)
	l.Session, _ = t.claims["sid"].(string)
	events, _ := t.claims["events"].(map[string]any)
	namesSessions := l.Subject != "" || l.Session != ""
	if events[logoutEvent] == nil || t.claims["nonce"] != nil || !namesSessions {
		return Logout{}, invalidToken(ReasonTokenType, "The token is not a logout token",
			fmt.Errorf("it needs the event %s, sub or sid, and no nonce", logoutEvent))
	}
	return l, nil
}

// UnverifiedClaims returns the claims of a token, or nil if it is no JSON Web Token.
func UnverifiedClaims(token string) map[string]any {
	if t, err := decodeToken(token); err == nil {
		return t.claims
	}
	return nil
}
