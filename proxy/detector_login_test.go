package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

func TestGuessingIsStoppedWhateverTheLogInReturns(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		status, _ := strconv.Atoi(r.Header.Get("X-Status"))
		w.WriteHeader(status)
	}), `
routes: [{path: /*, service: app, auth: none, cost: 0}]
waf:
  mode: "off"
  detector: {mode: enforce, brute_force: {count: 3}, logins: {/door/: [200], /chat/sessions: []}}
`, "trusted_proxies: [127.0.0.1]")
	g.get("/", "X-Status: 200", "X-Forwarded-For: 192.0.2.1")
	const guess = "username=ann&password=guess"
	const poll = "grant_type=urn:ietf:params:oauth:grant-type:device_code&device_code=d&client_id=tv"
	for i, c := range []struct {
		method, path, body string
		status             int
		banned             bool
	}{
		{"POST", "/api/v1/login/access-token", guess, 400, true}, {"POST", "/oauth/token", guess, 403, true},
		{"POST", "/users/sign_in.json", guess, 422, true}, {"POST", "/api/auth/local", guess, 400, true},
		{"POST", "/v1/accounts:signInWithPassword", guess, 400, true}, {"POST", "/Door", guess, 200, true},
		{"POST", "/oauth/token", poll + "&" + guess, 400, true},
		{"POST", "/oauth/token", poll, 400, false}, {"POST", "/items", guess, 400, false},
		{"POST", "/auth/register", guess, 400, false}, {"POST", "/chat/sessions", guess, 422, false},
		{"POST", "/designing", guess, 400, false}, {"POST", "/login", guess, 200, false}, {"GET", "/login", "", 400, false},
	} {
		blocked := false
		for range 8 {
			a := g.do(c.method, c.path, strings.NewReader(c.body), fmt.Sprint("X-Status: ", c.status),
				fmt.Sprint("X-Forwarded-For: 198.51.100.", i+1), "Content-Type: application/x-www-form-urlencoded")
			blocked = a.body != ""
		}
		if blocked != c.banned {
			t.Errorf("%+v: blocked is %v", c, blocked)
		}
	}
}
