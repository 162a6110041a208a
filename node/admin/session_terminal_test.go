package admin

import (
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/node/admin/api"
)

const terminalSecret = "0123456789ABCDEFGHIJKLMNOP"

func poll(terminal *browser, secret string) *httptest.ResponseRecorder {
	return terminal.call("POST", "/api/v1/session:token", `{"secret":"`+secret+`"}`)
}

// approve enters a code, runs meanwhile while the call waits, and returns its response.
func approve(b *browser, code string, meanwhile func()) *httptest.ResponseRecorder {
	done := make(chan *httptest.ResponseRecorder)
	go func() { done <- b.call("POST", "/api/v1/session:approve", `{"code":"`+code+`"}`) }()
	synctest.Wait()
	meanwhile()
	return <-done
}

// signedInTerminal returns the header of a command line that an operator has approved.
func signedInTerminal(t *testing.T, b *browser, secret string) []string {
	var got struct{ Token string }
	expect(t, approve(b, TerminalCode(secret), func() {
		_ = json.Unmarshal(poll(newBrowser(t, b.s), secret).Body.Bytes(), &got) // without a token, all calls fail
	}), 204)
	return []string{"Authorization", "Bearer " + got.Token}
}

// The SHA-256 of abc begins with BA 78 16 BF 8F 01 CF EA (FIPS 180-4).
func TestTheCodeIsTheDigestOfTheSecret(t *testing.T) {
	if got, want := TerminalCode("abc"), "Q9W1-DFWF-077Y"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestOnlyTheTerminalWithTheSecretIsSignedIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t, new(bool))
		b, terminal := newBrowser(t, s), newBrowser(t, s)
		code := TerminalCode(terminalSecret)
		name, _ := approvalName(code)
		expect(t, poll(terminal, terminalSecret), 204)
		expect(t, approve(b, code, func() {}), 401)
		expect(t, b.call("POST", "/api/v1/session:approve", `{"code":"`+code+`"}`, "Authorization", "Bearer "+token), 409)
		expect(t, b.call("POST", "/api/v1/session", `{"token":"oidc-viewer"}`), 200)
		expect(t, approve(b, "too short", func() {}), 422)
		expect(t, approve(b, "0000-0000-0000", func() { expect(t, poll(terminal, terminalSecret), 204) }), 422)

		expect(t, approve(b, strings.ToLower(strings.ReplaceAll(code, "-", " ")), func() {
			expect(t, poll(terminal, code+"              "), 204)
			expect(t, terminal.call("POST", "/api/v1/session", `{"link":"`+name+`"}`), 401)
			expect(t, poll(terminal, terminalSecret), 201)
			expect(t, poll(terminal, terminalSecret), 204)
		}), 204)
		expect(t, approve(b, code, func() { expect(t, poll(terminal, terminalSecret), 204) }), 422)
	})
}

func TestATerminalActsAsItsOperatorUntilItsSessionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t, new(bool))
		b, terminal := newBrowser(t, s), newBrowser(t, s)
		expect(t, b.call("POST", "/api/v1/session", `{"token":"oidc-viewer"}`), 200)
		who := b.session()
		time.Sleep(30 * time.Minute)
		first, second := signedInTerminal(t, b, terminalSecret), signedInTerminal(t, b, terminalSecret+"2")
		expect(t, terminal.call("GET", "/api/v1/status", "", first...), 200)
		expect(t, terminal.call("POST", "/api/v1/config:reload", "", first...), 403)
		if e := s.deps.Audit.(*journal).last(t); e.Operator != who.Operator.Name || e.Method != api.MethodOIDC {
			t.Errorf("in the audit log: %+v, want %s", e, who.Operator.Name)
		}

		expect(t, terminal.call("DELETE", "/api/v1/session", "", first...), 204)
		expect(t, terminal.call("GET", "/api/v1/status", "", first...), 401)
		expect(t, b.call("GET", "/api/v1/status", ""), 200)

		time.Sleep(time.Until(*who.Until) - time.Minute) // it does not end when idle
		var link struct{ Until time.Time }
		made := terminal.call("POST", "/api/v1/session:link", `{"for":"24h"}`, second...)
		if err := json.Unmarshal(made.Body.Bytes(), &link); err != nil || !link.Until.Equal(*who.Until) {
			t.Errorf("its link is %s, want one that ends at %v", made.Body, who.Until)
		}
		time.Sleep(time.Minute)
		expect(t, terminal.call("GET", "/api/v1/status", "", second...), 401)
	})
}
