package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// git, WebDAV and registry clients ask without their password first. That must lead to no ban, and must hide no guess.
func TestARepeatedRequestForAChallengeIsOneGuess(t *testing.T) {
	const basic = `Basic realm="git"`
	const registry = `Bearer realm="https://auth.example/token",service="registry.example"`
	const properties = `<?xml version="1.0"?><propfind xmlns="DAV:"><prop><getetag/></prop></propfind>`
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

		{registry, series{line: "GET /v2/"}, false},
		{`bearer scope="repository:a:pull,push", Realm = "http://auth:5001/t"`, series{line: "HEAD /v2/a/manifests/1"}, false},
		{`Bearer realm="api"`, series{line: "GET /v2/"}, true},
		{`Bearer realm="https://"`, series{line: "GET /v2/"}, true},
		{`Bearer error_uri="https://a.example", subrealm="https://a.example"`, series{line: "GET /v2/"}, true},
		{`Bearer error="a, realm=\"https://a.example\""`, series{line: "GET /v2/"}, true},
		{`Bearer, OAuth realm="https://a.example"`, series{line: "GET /v2/"}, true},
		{registry, series{line: "GET /v2/", header: "Authorization: Bearer abc"}, true},
		{registry, series{line: "GET /v2/?token=#"}, true},
		{registry, series{line: "GET /v2/token"}, true},
		{registry, series{line: "POST /v2/"}, true},

		{basic, series{line: "PROPFIND /files/"}, false},
		{basic, series{line: "PROPFIND /files/", header: "Depth: 1", body: properties}, false},
		{basic, series{line: "PROPFIND /files/", body: properties + "<!-- # -->"}, true},
		{basic, series{line: "PROPFIND /files/", body: strings.Repeat(" ", 4<<10) + "#"}, true},
		{basic, series{line: "PROPFIND /files/", body: "#", chunked: true}, true},
		{basic, series{line: "PROPFIND /files/", header: "Cookie: session=#", body: properties}, true},
		{basic, series{line: "PROPFIND /files/", header: "Authorization: Basic YTpi"}, true},
		{basic, series{line: "PROPFIND /login"}, true},
		{"Bearer", series{line: "PROPFIND /files/"}, true},
		{basic, series{line: "OPTIONS /files/"}, false},
		{basic, series{line: "OPTIONS /files/", body: "a"}, true},
		{basic, series{line: "OPTIONS /files/?token=#"}, true},
		{basic, series{line: "OPTIONS /files/", header: "Authorization: Basic YTpi"}, true},
	} {
		t.Run(fmt.Sprintf("%.120s", fmt.Sprint(c)), func(t *testing.T) {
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
				var body io.Reader = strings.NewReader(numbered(c.sent.body))
				if c.sent.chunked {
					body = io.MultiReader(body)
				}
				status = g.do(method, target, body, headers...).StatusCode
				g.awaitVerdicts()
			}
			if banned := status == http.StatusForbidden; banned != c.banned {
				t.Errorf("the last request gets %d; want banned = %v", status, c.banned)
			}
		})
	}
}
