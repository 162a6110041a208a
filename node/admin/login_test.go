package admin

import "testing"

// A provider that is down must not lock anybody out, because a token that cannot be verified is not a guess.
func TestTokensThatCannotBeVerifiedAreNotThrottled(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for range loginBurst + 5 {
		expect(t, ask(t, s, "GET", "/api/v1/status", "Bearer early"), 503)
	}
	expect(t, ask(t, s, "GET", "/api/v1/status", asViewer), 200)
}
