package proxy

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// git asks without its password first, at each fetch. That must lead to no ban, and must hide no guess.
func TestARepeatedRequestForAChallengeIsOneGuess(t *testing.T) {
	const basic = `Basic realm="git"`
	for _, c := range []struct {
		challenge string
		sent      series
		banned    bool
	}{
		{basic, series{line: "GET /shop.git/info/refs?service=git-upload-pack"}, false},
		{`digest realm="files", nonce="1"`, series{line: "HEAD /report"}, false},
		{"Negotiate", series{line: "GET /report"}, false},
		{`Bearer realm="x", Basic realm="x"`, series{line: "GET /report"}, false},
		{`Bearer realm="a\", basic plan", digest = 1`, series{line: "GET /report"}, true},
		{basic, series{line: "GET /acme/login.git/info/refs?service=git-upload-pack"}, false},
		{basic, series{line: "GET /other/login.git/info/refs?service=git-upload-pack"}, true},
		{"", series{line: "GET /report"}, true},
		{"Bearer", series{line: "GET /report"}, true},
		{basic, series{line: "GET /report", header: "Authorization: Basic YTpi"}, true},
		{basic, series{line: "GET /report", header: "Cookie: session=#"}, true},
		{basic, series{line: "GET /report?token=#"}, true},
		{basic, series{line: "GET /report", body: "token=#"}, true},
		{basic, series{line: "GET /otp?code=1"}, true},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("WWW-Authenticate", c.challenge)
				w.WriteHeader(http.StatusUnauthorized)
			}), `
routes: [{path: /*, service: app, auth: none, cost: 0}]
waf: {mode: "off", detector: {mode: enforce, logins: {/acme/login.git/info/refs: []}}}
`)
			status := 0
			for attempt := range 30 {
				numbered := strings.NewReplacer("#", strconv.Itoa(attempt)).Replace
				var headers []string
				if c.sent.header != "" {
					headers = append(headers, numbered(c.sent.header))
				}
				method, target, _ := strings.Cut(numbered(c.sent.line), " ")
				status = g.do(method, target, strings.NewReader(numbered(c.sent.body)), headers...).StatusCode
				g.awaitVerdicts()
			}
			if banned := status == http.StatusForbidden; banned != c.banned {
				t.Errorf("the last request gets %d; want banned = %v", status, c.banned)
			}
		})
	}
}
