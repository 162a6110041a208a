package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"sluice/telemetry"
)

// ErrStaleToken marks a token that has expired.
var ErrStaleToken = errors.New("the token has expired")

// ErrNoKeys marks a token that cannot be verified because the provider's keys were never loaded.
var ErrNoKeys = errors.New("the identity provider's keys are not available")

// login identifies the caller by a bearer token or by the session of the admin UI. An error is an *APIError.
func (s *Server) login(c *call) (err error) {
	given := c.r.Header.Get("Authorization")
	if given == "" {
		return s.resumeSession(c)
	}
	scheme, token, _ := strings.Cut(given, " ")
	if token == "" || !strings.EqualFold(scheme, "Bearer") {
		return unauthenticated("An operator's bearer token is required.")
	}
	c.by, err = s.verifyToken(c, token)
	return err
}

// verifyToken returns the operator of a token. Its errors are *APIError.
//
// An address with many failures must wait even with a correct token. Otherwise it could continue to guess.
func (s *Server) verifyToken(c *call, token string) (Operator, error) {
	if wait := s.throttle.wait(c.from); wait > 0 {
		c.w.Header().Set("Retry-After", strconv.FormatInt(int64((wait+time.Second-1)/time.Second), 10))
		return Operator{}, tooManyFailures("Too many tokens from this address were wrong. Wait, then try again.")
	}
	by, err := s.operatorOf(c, token)
	switch {
	case err == nil:
		return by, nil
	case errors.Is(err, ErrStaleToken):
		return Operator{}, unauthenticated("The token has expired.")
	case errors.Is(err, ErrNoKeys):
		return Operator{}, unavailable("The identity provider of operators cannot be reached, " +
			"so that this token cannot be verified. The bootstrap token works.")
	}
	s.throttle.failed(c.from)
	s.loginFailed(c, err)
	return Operator{}, unauthenticated("The token is not one of an operator.")
}

// operatorOf first compares the token with the bootstrap token. Both are hashed, so that the comparison takes
// the same time for every length. Without a token it returns the operator of the session, while the session
// lasts.
func (s *Server) operatorOf(c *call, token string) (Operator, error) {
	if token == "" && c.session != nil {
		if !c.session.Record().Live(time.Now()) {
			return Operator{}, errors.New("the session has ended")
		}
		return c.session.Operator, nil
	}
	given := sha256.Sum256([]byte(token))
	if subtle.ConstantTimeCompare(given[:], s.token[:]) == 1 {
		return Operator{Name: "bootstrap", Role: RoleAdmin, Method: MethodToken}, nil
	}
	if strings.HasPrefix(token, terminalPrefix) {
		return s.operatorOfTerminal(c.r, token)
	}
	if s.deps.Operators == nil {
		return Operator{}, errors.New("not the bootstrap token")
	}
	return s.deps.Operators.Operator(c.r.Context(), token)
}

func (s *Server) loginFailed(c *call, err error) {
	s.failures.Add(1)
	s.deps.Log.Warn("admin login failed", telemetry.KeyClient, c.from.String(), telemetry.KeyError, err.Error())
}

func forbidden(by Operator, needed Role) *APIError {
	return roleMissing(fmt.Sprintf("This needs the role %s; %s has the role %s.", needed, by.Name, by.Role))
}

// stillAuthorized reports whether the operator who began a stream could begin it now, and otherwise logs why not. A
// token that cannot be verified because keys are missing was valid before, so it is accepted.
func (s *Server) stillAuthorized(c *call, message string) bool {
	_, token, _ := strings.Cut(c.r.Header.Get("Authorization"), " ")
	by, err := s.operatorOf(c, token)
	if err == nil && by.Role < c.by.Role {
		err = fmt.Errorf("%s has the role %s now, and not %s", by.Name, by.Role, c.by.Role)
	}
	if err == nil || errors.Is(err, ErrNoKeys) {
		return true
	}
	s.deps.Log.Info(message, "operator", c.by.Name, telemetry.KeyError, err.Error())
	return false
}
