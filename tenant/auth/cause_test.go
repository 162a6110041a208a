package auth

import (
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
)

// The cause of a refusal names the value in the token and the expected one, so that an operator finds the mistake
// without decoding tokens.
func TestARefusal_TellsOperatorsWhatTheTokenHas(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{}, nil)
	extra := func(name string, value any) string {
		return w.token(t, issuer.Claims{Extra: map[string]any{name: value}})
	}
	header := func(name string, value any) string {
		return w.token(t, issuer.Claims{Header: map[string]any{name: value}})
	}
	now := time.Now()
	foreign := extra("aud", "00000003-0000-0000-c000-000000000000")
	for name, c := range map[string]struct {
		token string
		want  []string
	}{
		"trailing slash":        {extra("iss", strings.TrimSuffix(w.issuer.URL(), "/")), []string{w.issuer.URL(), "trailing slash"}},
		"other issuer":          {extra("iss", "https://sts.windows.net/9188040d/"), []string{"https://sts.windows.net/9188040d/"}},
		"no issuer":             {extra("iss", nil), []string{"null"}},
		"audience, text":        {extra("aud", "api://1?a&b"), []string{"api://1?a&b", w.issuer.Audience()}},
		"audience, list":        {extra("aud", []string{"account", "x"}), []string{`["account","x"]`, w.issuer.Audience()}},
		"no audience":           {w.token(t, issuer.Claims{Extra: map[string]any{"aud": nil, "client_id": "spa"}}), []string{"client_id", `"spa"`, w.issuer.Audience()}},
		"signature for another": {foreign[:len(foreign)-8] + "AAAAAAAA", []string{"00000003-0000-0000-c000-000000000000"}},
		"key":                   {header("kid", "other"), []string{`"other"`, w.issuer.URL()}},
		"type":                  {header("typ", "logout+jwt"), []string{"logout+jwt"}},
		"expired":               {extra("exp", now.Add(-45*time.Second).Unix()), []string{"45s ago", "clock"}},
		"not valid yet":         {extra("nbf", now.Add(90*time.Second).Unix()), []string{"in 1m", "clock"}},
		"a long claim":          {extra("aud", strings.Repeat("é", 5000)), []string{w.issuer.Audience(), "é…"}},
	} {
		_, err := w.Verify(c.token, now)
		if err == nil {
			t.Errorf("%s: accepted", name)
			continue
		}
		logged := err.Error()[:min(len(err.Error()), 224)] // as in the access log
		for _, want := range c.want {
			if !strings.Contains(logged, want) {
				t.Errorf("%s: %s\nlacks %q", name, logged, want)
			}
		}
	}
}

// Auth0 issues opaque or encrypted tokens to clients that name no audience.
func TestAnOpaqueOrEncryptedToken_IsCalledThat(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{}, nil)
	for _, token := range []string{"ya29.a0AfH6SMBx", "v2local", "eyJhbGciOiJkaXIifQ..aXY.dGV4dA.dGFn"} {
		if e := refused(t, w.Verifier, token, time.Now(), ReasonMalformed); !strings.Contains(e.Description, "opaque or encrypted") {
			t.Errorf("%s: %v", token, e)
		}
	}
}
