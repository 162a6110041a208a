package admin

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"sluice/node/admin/api"
	"sluice/telemetry"
)

// ErrStaleToken marks a token that has expired.
var ErrStaleToken = errors.New("the token has expired")

// ErrNoKeys marks a token that cannot be verified because the provider's keys were never loaded.
var ErrNoKeys = errors.New("the identity provider's keys are not available")

// login identifies the caller by a bearer token or by the session of the admin UI. An error is an *Error.
func (s *Server) login(c *api.Call) (err error) {
	given := c.R.Header.Get("Authorization")
	if given == "" {
		return s.resumeSession(c)
	}
	scheme, token, _ := strings.Cut(given, " ")
	if token == "" || !strings.EqualFold(scheme, "Bearer") {
		return api.Unauthenticated("An operator's bearer token is required.")
	}
	c.By, err = s.verifyToken(c, token)
	return err
}

// verifyToken returns the operator of a token. Its errors are *Error.
//
// An address with many failures must wait even with a correct token. Otherwise it could continue to guess.
func (s *Server) verifyToken(c *api.Call, token string) (api.Operator, error) {
	if wait := s.throttle.wait(c.From); wait > 0 {
		c.W.Header().Set("Retry-After", strconv.FormatInt(int64((wait+time.Second-1)/time.Second), 10))
		return api.Operator{}, api.TooManyFailures("Too many tokens from this address were wrong. " +
			"Wait, then try again.")
	}
	by, err := s.operatorOf(c, token)
	switch {
	case err == nil:
		return by, nil
	case errors.Is(err, ErrStaleToken):
		return api.Operator{}, api.Unauthenticated("The token has expired.")
	case errors.Is(err, ErrNoKeys):
		return api.Operator{}, api.Unavailable("The identity provider of operators cannot be reached, " +
			"so that this token cannot be verified. The bootstrap token works.")
	}
	s.throttle.failed(c.From)
	s.loginFailed(c, err)
	return api.Operator{}, api.Unauthenticated("The token is not one of an operator.")
}

// operatorOf first compares the token with the bootstrap token. Both are hashed, so that the comparison takes
// the same time for every length. Without a token it returns the operator of the session, while the session
// lasts.
func (s *Server) operatorOf(c *api.Call, token string) (api.Operator, error) {
	if token == "" && c.Session != nil {
		if !c.Session.Record().Live(time.Now()) {
			return api.Operator{}, errors.New("the session has ended")
		}
		return c.By, nil
	}
	given := sha256.Sum256([]byte(token))
	if subtle.ConstantTimeCompare(given[:], s.token[:]) == 1 {
		return api.Operator{Name: "bootstrap", Role: api.RoleAdmin, Method: api.MethodToken}, nil
	}
	if strings.HasPrefix(token, terminalPrefix) {
		return s.operatorOfTerminal(c.R, token)
	}
	if s.deps.Operators == nil {
		return api.Operator{}, errors.New("not the bootstrap token")
	}
	return s.deps.Operators.Operator(c.R.Context(), token)
}

func (s *Server) loginFailed(c *api.Call, err error) {
	s.failures.Add(1)
	s.deps.Log.Warn("admin login failed", telemetry.KeyClient, c.From.String(), telemetry.KeyError, err.Error())
}

// stillAuthorized reports whether the operator who began a stream could begin it now, and otherwise logs why not. A
// token that cannot be verified because keys are missing was valid before, so it is accepted.
func (s *Server) stillAuthorized(c *api.Call, message string) bool {
	_, token, _ := strings.Cut(c.R.Header.Get("Authorization"), " ")
	by, err := s.operatorOf(c, token)
	if err == nil && by.Role < c.By.Role {
		err = fmt.Errorf("%s has the role %s now, and not %s", by.Name, by.Role, c.By.Role)
	}
	if err == nil || errors.Is(err, ErrNoKeys) {
		return true
	}
	s.deps.Log.Info(message, "operator", c.By.Name, telemetry.KeyError, err.Error())
	return false
}

// Operators authenticates the operators of an identity provider. Operator is called for every token except the
// bootstrap token and the session tokens of the CLI. It may wait for the provider's keys until ctx ends. The login
// throttle does not count two kinds of errors: one that wraps ErrStaleToken, because the token was valid before, and
// one that wraps ErrNoKeys, because the token cannot be verified.
type Operators interface {
	Operator(ctx context.Context, token string) (api.Operator, error)
}
