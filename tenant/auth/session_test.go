package auth

import (
	"testing"
	"time"

	"sluice/internal/issuer"
)

// Anybody can send a token to the endpoint for log-outs. What that accepts must not change what others accept.
func TestALogoutTokenIsNoAccessTokenAfterItsUse(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{}, nil)
	token := w.token(t, issuer.Claims{
		Header: map[string]any{"typ": "logout+jwt"},
		Extra:  map[string]any{"sid": "a-session", "events": map[string]any{logoutEvent: map[string]any{}}},
	})
	if l, err := w.VerifyLogout(token, time.Now()); err != nil || l.Session != "a-session" {
		t.Fatalf("got %+v, %v; want the end of a-session", l, err)
	}
	refused(t, w.Verifier, token, time.Now(), ReasonTokenType)
}
