package login

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/url"
	"strings"
	"time"

	"sluice/tenant/login/oidc"
	"sluice/tenant/login/session"
)

const (
	// attemptTime is enough to accept an invitation, choose a password and find the second factor.
	attemptTime = 30 * time.Minute
	// BrowserTime is how long a browser keeps its key. It outlasts attempts, so that a log-in that took too long can be
	// told from one without cookies.
	BrowserTime = 24 * time.Hour

	statePurpose = "state of "
	// noncePrefix marks the ID tokens of log-ins at the gateway.
	noncePrefix = "sluice."
)

// Attempt is a log-in that has begun. It travels sealed in the parameter state, so neither a node nor a cookie keeps
// it. All attempts of a browser share one cookie, with the browser's key.
type Attempt struct {
	ID         string     `json:"id"`
	Browser    string     `json:"browser"` // derived from the browser's key
	Until      int64      `json:"until"`   // Unix seconds
	To         string     `json:"to,omitempty"`
	Long       string     `json:"long,omitempty"` // derived from the whole of To, which is in a cookie
	Parameters url.Values `json:"with,omitempty"` // that the browser has asked for
	Again      bool       `json:"again,omitempty"`
	Replaces   bool       `json:"replaces,omitempty"` // the browser's session, even without Parameters
	Consent    bool       `json:"consent,omitempty"`  // it asks for one, to get a refresh token
	Since      int64      `json:"since,omitempty"`    // Unix seconds; it asks for an authentication from after this
}

// followUp returns an attempt that asks the provider for more, after the person has logged in there.
func (a *Attempt) followUp() *Attempt {
	next := *a
	next.Replaces = true
	next.Parameters = copyOf(a.Parameters)
	for _, done := range []string{"invitation", "screen_hint", "prompt"} {
		next.Parameters.Del(done)
	}
	return &next
}

// Errors of [ResumeAttempt].
var (
	ErrNoAttempt    = errors.New("the state is not one of this gateway")
	ErrOtherBrowser = errors.New("the log-in was begun with another cookie")
	ErrTooLate      = errors.New("the log-in was begun too long ago")
)

// BrowserKey returns the value of a browser's cookie if that is a key, and otherwise a new key.
func BrowserKey(cookie string) string {
	if len(cookie) == 26 && strings.Trim(cookie, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == "" {
		return cookie
	}
	return rand.Text()
}

// derive returns a value of the attempt that only the browser's key gives.
func (a *Attempt) derive(key, purpose string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(a.ID + " " + purpose))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// Begin binds the attempt to a browser, and returns its request to the provider.
func (a *Attempt) Begin(ctx context.Context, store *session.Store, app, key, redirect string) *oidc.Request {
	a.ID = rand.Text()[:16]
	a.Until = time.Now().Add(attemptTime).Unix()
	a.Browser = a.derive(key, "browser")[:22]
	r := a.Request(key, redirect)
	r.State = store.Seal(ctx, statePurpose+app, a)
	return r
}

// Request returns the attempt's request to the provider, without the state.
func (a *Attempt) Request(key, redirect string) *oidc.Request {
	return &oidc.Request{
		Nonce: noncePrefix + a.derive(key, "nonce"), Verifier: a.derive(key, "verifier"), Redirect: redirect,
	}
}

// ResumeAttempt returns the attempt with which the provider has sent a browser back. Only with [ErrNoAttempt] is it
// empty.
func ResumeAttempt(ctx context.Context, store *session.Store, app, key, state string) (*Attempt, error) {
	a := new(Attempt)
	switch {
	case !store.Open(ctx, statePurpose+app, state, a):
		return a, ErrNoAttempt
	case time.Now().Unix() > a.Until:
		return a, ErrTooLate
	case !hmac.Equal([]byte(a.Browser), []byte(a.derive(key, "browser")[:22])):
		return a, ErrOtherBrowser
	}
	return a, nil
}

// FromLogin reports whether claims are those of a token from a log-in at a gateway. Its ID token passes the browser's
// address bar and history at the log-out, so it must not count as a bearer token.
func FromLogin(claims map[string]any) bool {
	nonce, _ := claims["nonce"].(string)
	return strings.HasPrefix(nonce, noncePrefix)
}
