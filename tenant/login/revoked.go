package login

import (
	"errors"
	"time"

	"sluice/tenant/login/oidc"
)

// When an operator ends a session, the browser still has the provider's cookie, with which it would log in again
// without a question. So the person's next log-ins count only with an authentication from after that moment. This is
// decided at the callback, because whoever has the browser can delete its cookies and change its URLs.

var errOldAuthentication = errors.New("an operator has ended the person's session, and the provider has not " +
	"authenticated the person since")

// revocation says that an operator has ended sessions of a person.
type revocation struct {
	at          time.Time // of the last one; zero: there is none
	sameSession bool      // one of them came from the same session at the provider as the new one
}

// revocationOf looks at all applications of the provider, because its cookie opens them all.
func (a *App) revocationOf(s *newSession) (found revocation) {
	for _, app := range a.sameIssuer {
		for _, r := range a.service.Store.OfPerson(app, s.record.Subject) {
			at := r.RevokedAt()
			if at.IsZero() {
				continue
			}
			if at.After(found.at) {
				found.at = at
			}
			if r.IssuerSession != "" && r.IssuerSession == s.record.IssuerSession {
				found.sameSession = true
			}
		}
	}
	return found
}

// demandAuthentication returns nil if the log-in counts. Otherwise it sends the browser to the provider once more, with
// max_age, which obliges the provider to say in auth_time when it has authenticated the person (OpenID Connect Core 1.0
// §3.1.2.1).
func (a *App) demandAuthentication(r *Request, at *Attempt, s *newSession) *Reply {
	revoked := a.revocationOf(s)
	if revoked.at.IsZero() {
		return nil
	}
	since := revoked.at.Unix()
	asked := at.Since >= since
	authTime, known := s.claims["auth_time"].(float64)
	var isOld bool
	switch {
	case !known:
		isOld = revoked.sameSession
	case asked:
		isOld = int64(authTime) < since
	default:
		isOld = int64(authTime) <= since // within one second, the order is not known
	}
	switch {
	case !isOld && (known || asked):
		return nil
	case asked:
		reply := a.fail(at, "Your session was ended. Log out, and then log in again.", errOldAuthentication)
		reply.URL, reply.LinkText = a.WayOut(), "Log out"
		return reply
	}
	next := at.followUp()
	next.Since = since
	if isOld {
		next.Parameters.Set("prompt", oidc.PromptLogin)
	}
	return a.begin(r, next)
}
