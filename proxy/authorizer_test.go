package proxy

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/proxy/authz"
)

// asking is a gateway with an authorizer. That answers with the status in X-Status, the headers in X-Answer, and the
// body in X-Body, which the client sends.
type asking struct {
	*fixture
	questions chan copied
}

func newAsking(t *testing.T, settings, routes string) *asking {
	g := &asking{questions: make(chan copied, 100)}
	decider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		g.questions <- copied{r, string(body)}
		for _, line := range r.Header["X-Answer"] {
			name, value, _ := strings.Cut(line, "=")
			w.Header().Add(name, value)
		}
		switch status, _ := strconv.Atoi(r.Header.Get("X-Status")); {
		case r.Header.Get("X-Status") == "none":
			<-r.Context().Done()
		case strings.HasPrefix(r.Header.Get("X-Forwarded-Uri"), "/admin/"):
			w.WriteHeader(http.StatusForbidden)
		case status != 0:
			w.WriteHeader(status)
		}
		io.WriteString(w, r.Header.Get("X-Body"))
	}))
	t.Cleanup(decider.Close)
	g.fixture = newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Header.Set("Seen-Body", string(body))
		r.Header.Set("Seen-Trailer", r.Trailer.Get("Remote-User"))
		http.SetCookie(w, &http.Cookie{Name: "app", Value: "1"})
		seen(w, r)
	}), fmt.Sprintf(`  decider: {upstreams: [%q]}
authorizers:
  sso: {service: decider, %s}
routes:
  - {path: /*, service: app, auth: optional, cost: 0, authorizer: sso}
%s`, decider.URL, settings, routes))
	return g
}

// asked returns the questions since the last call.
func (a *asking) asked() (all []copied) {
	for len(a.questions) > 0 {
		all = append(all, <-a.questions)
	}
	return all
}

func TestAnAuthorizerLearnsTheRequestFromTheGatewayAlone(t *testing.T) {
	for settings, want := range map[string]string{
		"path: '/check?a=1'":                  "GET /check?a=1 | PUT /b?q=1 | ",
		"keep_method: true, body: 1KiB":       "PUT / text| PUT /b?q=1 | ",
		"protocol: auth_request":              "GET / | PUT /b?q=1 | http://app.test/b?q=1",
		"protocol: ext_authz, path: /prefix/": "PUT /prefix/b?q=1 |   | ",
	} {
		g := newAsking(t, settings+`, set_headers: {X-Who: "{tenant} {url}"}`, "")
		a := g.do("PUT", "/a/../%62?q=1", strings.NewReader("text"), "Host: app.test", "Cookie: s=1",
			"Authorization: "+g.token(issuer.Claims{Tenant: "acme"}), "Proxy-Authorization: Basic eA==",
			"X-Forwarded-Uri: /forged", "X_Forwarded_Method: forged", "X-Original-URL: /forged", "X.Original.Uri: /forged",
			"X-Forwarded-For: forged", "X-Forwarded-Host: forged", "X-Auth-Subject: forged", "X_Who: forged")
		if h := a.seen(t); h.Get("Seen-Path") != "/b?q=1" || h.Get("Seen-Body") != "text" {
			t.Errorf("%s: the service got %v", settings, h)
		}
		q := g.asked()[0]
		h := q.Header
		got := fmt.Sprintf("%s %s %s| %s %s | %s", q.Method, q.RequestURI, q.body, h.Get("X-Forwarded-Method"),
			h.Get("X-Forwarded-Uri"), h.Get("X-Original-Url"))
		if got != want || strings.Contains(fmt.Sprint(h), "forged") || h.Get("Cookie") != "s=1" ||
			h.Get("X-Tenant-Id") != "acme" || h.Get("X-Who") != "acme http://app.test/b?q=1" ||
			h.Get("Proxy-Authorization") == "" || h.Get("X-Forwarded-For") != "127.0.0.1" {
			t.Errorf("%s: got %q with %v, want %q", settings, got, h, want)
		}
	}
}

func TestNeitherAnAuthorizerNorTheServiceGetsWhatConnectionNames(t *testing.T) {
	g := newAsking(t, "", "")
	for _, others := range []int{0, 30000} {
		a := g.get("/x", "X-Hop: 1", "X-End: 1", "Connection: "+strings.Repeat("x,", others)+"x-hop")
		for who, h := range map[string]http.Header{"service": a.seen(t), "authorizer": g.asked()[0].Header} {
			if h["X-Hop"] != nil || h["X-End"] == nil {
				t.Errorf("with %d other names, the %s got %v, want X-End without X-Hop", others, who, h)
			}
		}
	}
}

func TestHeadersOfAnAuthorizerNeverComeFromTheClient(t *testing.T) {
	g := newAsking(t, "copy_headers: [Remote-User, Remote-Groups, X-Sso-*, X-Auth-*], cookies: [sso_*]", `
  - {path: /open/*, service: app, auth: none, cost: 0}
  - path: /renamed
    service: app
    auth: none
    authorizer: sso
    allow: request.headers["remote-user"] == "ann"
    request: {headers: {rename: {Remote-Groups: X-Groups}, set: {X-User: "{header.Remote-User}"}}}
`)
	forged := []string{"Remote-User: forged", "Remote_Groups: forged", "Remote.Groups: forged", "X-Sso-Role: forged",
		"X_Sso_Mail: forged"}
	for _, path := range []string{"/x", "/open/x"} {
		if h := g.get(path, forged...).seen(t); strings.Contains(fmt.Sprint(h), "forged") {
			t.Errorf("%s: the service got %v", path, h)
		}
	}
	a := g.get("/x", append(forged, "Connection: Remote-User", "X-Answer: Remote-User=ann", "X-Answer: X-Sso-Role=a",
		"X-Answer: X-Sso-Role=b", "X-Answer: X-Other=1", "X-Answer: X-Auth-Subject=root",
		"X-Answer: Set-Cookie=sso_0=new", "X-Answer: Set-Cookie=other=1")...)
	if h := a.seen(t); h.Get("Remote-User") != "ann" || !slices.Equal(h["X-Sso-Role"], []string{"a", "b"}) ||
		h["X-Other"] != nil || h["X-Auth-Subject"] != nil ||
		!slices.Equal(a.Header["Set-Cookie"], []string{"app=1", "sso_0=new"}) {
		t.Errorf("the service got %v, and the client %v", h, a.Header)
	}
	if a := g.get("/renamed", "Remote-User: ann"); a.StatusCode != 403 {
		t.Errorf("the rule believed the client: %d", a.StatusCode)
	}
	h := g.get("/renamed", "X-Answer: Remote-User=ann", "X-Groups: forged", "X-User: forged").seen(t)
	if h.Get("X-User") != "ann" || h["X-Groups"] != nil {
		t.Errorf("renamed: the service got %v", h)
	}
	r, _ := http.NewRequest("POST", g.server.URL+"/x", io.MultiReader(strings.NewReader("text")))
	r.Trailer = http.Header{"Remote-User": {"forged"}}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != 200 || strings.Contains(string(body), "forged") {
		t.Errorf("in the trailer: %d %s", resp.StatusCode, body)
	}
}

func TestEachProtocolRefusesInItsWay(t *testing.T) {
	const own = "text /login Basic c=1"
	for settings, answers := range map[string]map[int]string{
		"protocol: forward_auth": {204: "service", 302: "302 " + own, 401: "401 " + own, 429: "429 " + own, 500: "500 " + own},
		"protocol: ext_authz":    {200: "service", 202: "202 " + own, 302: "302 " + own, 500: "503 problem"},
		"protocol: auth_request": {202: "service", 401: "401 problem  Basic", 403: "403 problem", 302: "503 problem"},
		"protocol: auth_request, sign_in: location, cookies: ['*']": {401: "302  /login  c=1", 403: "403 problem   c=1"},
		"sign_in: '/start?rd={scheme}://{host}{uri}'": {
			401: "302  /start?rd=http://app.test%2Fx%3Fa%3D1%26b%3D2", 403: "403 " + own,
		},
	} {
		g := newAsking(t, settings, "")
		for status, want := range answers {
			a := g.get("/x?a=1&b=2", "Host: app.test", fmt.Sprint("X-Status: ", status), "X-Body: text",
				"X-Answer: Location=/login", "X-Answer: WWW-Authenticate=Basic", "X-Answer: Set-Cookie=c=1")
			if a.Header.Get("Content-Type") == "application/problem+json" {
				a.body = "problem"
			}
			got := strings.TrimSpace(fmt.Sprint(a.StatusCode, " ", a.body, " ", a.Header.Get("Location"), " ",
				a.Header.Get("WWW-Authenticate"), " ", strings.Join(a.Header["Set-Cookie"], ",")))
			if strings.Contains(a.body, "Seen-Path") {
				got = "service"
			}
			if got != want {
				t.Errorf("%s, answer %d: got %q, want %q", settings, status, got, want)
			}
		}
	}
}

func TestAnAuthorizerDecidesAboutAllOfARequest(t *testing.T) {
	g := newAsking(t, "body: 16B", "")
	for target, want := range map[string]int{"/a%2Fb": 200, "/admin%2Fx": 403, "/admin;a/x": 403, "/%61dmin/x": 403} {
		if a := g.get(target); a.StatusCode != want {
			t.Errorf("%s: %d, want %d", target, a.StatusCode, want)
		}
	}
	g.asked()
	long := strings.Repeat("x", 17)
	for _, body := range []io.Reader{strings.NewReader(long), io.MultiReader(strings.NewReader(long))} {
		if a := g.do("POST", "/x", body); a.StatusCode != 413 || g.asked() != nil {
			t.Errorf("a longer body: %d", a.StatusCode)
		}
	}
}

func TestOPAGetsAPackedBodyUnpacked(t *testing.T) {
	g := newAsking(t, `protocol: opa, path: /v1/data/p, body: 1KiB, set_headers: {X-Body: '{{"result": true}'}`, "")
	for text, want := range map[string]int{`{"n":1}`: 200, strings.Repeat(" ", 2<<10) + "{}": 413} {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		io.WriteString(w, text)
		w.Close()
		a, asked := g.do("POST", "/", &packed, "Content-Encoding: gzip"), g.asked()
		if a.StatusCode != want || want == 200 && !strings.Contains(asked[0].body, `"parsed_body":`+text) {
			t.Errorf("%d bytes: got %d after %v, want %d", len(text), a.StatusCode, asked, want)
		}
	}
}

func TestAWebSocketGetsTheAuthorizersCookie(t *testing.T) {
	decider, _ := counting(t, func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Set("Set-Cookie", "s=1"); r.Header["Upgrade"] != nil {
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	g := newFixture(t, http.HandlerFunc(upgrading), fmt.Sprintf(`  decider: {upstreams: [%q]}
authorizers: {sso: {service: decider, cookies: [s]}}
routes: [{path: /*, service: app, auth: none, authorizer: sso}]
`, decider))
	if a := g.dial("/socket"); a.StatusCode != 101 || a.Header.Get("Set-Cookie") != "s=1" {
		t.Errorf("got %d with %v", a.StatusCode, a.Header)
	}
}

func TestAnswersAreKeptForOneVerifiedCaller(t *testing.T) {
	for settings, want := range map[string]string{
		"cache: 1h":                    "1 0 1 1 1 1 1 1 1 1 1 1 1 1 0",
		"cache: {for: 1h, by: caller}": "1 0 1 0 0 0 1 1 0 0 0 0 0 0 0",
	} {
		g := newAsking(t, settings+", copy_headers: [Remote-User]", "")
		ann := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "ann"})
		bob := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "bob"})
		const user = "X-Answer: Remote-User=ann"
		var counts []string
		for i, r := range [][]string{
			{"GET", "/a", ann, user}, {"GET", "/a", ann, user, "X-Request-ID: other"},
			{"GET", "/a", bob}, {"GET", "/b", ann, user}, {"PUT", "/a", ann, user}, {"GET", "/a", ann, user, "X-Org: 7"},
			{"GET", "/a"}, {"GET", "/a"},
			{"GET", "/a", ann, "X-Status: 500"}, {"GET", "/a", ann, "X-Status: 500"},
			{"GET", "/a", ann, "X-Answer: Set-Cookie=c=1"}, {"GET", "/a", ann, "X-Answer: Set-Cookie=c=1"},
			{"GET", "/a?q", ann, user}, {"GET", "/a", ann, "X-Status: 403"}, {"GET", "/a", ann, "X-Status: 403"},
		} {
			a := g.do(r[0], r[1], nil, r[2:]...)
			counts = append(counts, strconv.Itoa(len(g.asked())))
			if i < 3 && (a.seen(t).Get("Remote-User") == "ann") != (i < 2) {
				t.Errorf("%s: request %d: the service got %s", settings, i, a.body)
			}
		}
		if got := strings.Join(counts, " "); got != want {
			t.Errorf("%s: questions\n got %s\nwant %s", settings, got, want)
		}
	}
}

func TestASilentAuthorizerRefusesAndIsReported(t *testing.T) {
	g := newAsking(t, "timeout: 20ms", "")
	if err := g.AuthorizerTrouble(time.Now()); err != nil {
		t.Fatal(err)
	}
	admin := g.token(issuer.Claims{Tenant: "acme", Permissions: []string{"platform:admin"}})
	began := time.Now()
	a := g.get("/x", "X-Status: none", "Authorization: "+admin, "X-Sluice-Explain: 1")
	if p := a.problem(t); p.Status != 503 || !strings.HasSuffix(p.Type, "authorizer-unavailable") {
		t.Errorf("got %s", a.body)
	}
	g.apply(g.text)
	var metrics strings.Builder
	g.deps.Metrics.WriteTo(&metrics)
	for got, want := range map[string]string{
		a.Header.Get(explainHeader):            "the authorizer sso gave no answer",
		fmt.Sprint(g.AuthorizerTrouble(began)): "sso failed at",
		metrics.String():                       `sluice_authorizer_answers_total{authorizer="sso",result="failed",source="service"} 1`,
		fmt.Sprint(g.log.text()):               "an authorizer fails",
		fmt.Sprint(g.lines()[0]["error"]):      "the authorizer sso: http://127.0.0.1",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in %s", want, got)
		}
	}
	if err := g.AuthorizerTrouble(time.Now().Add(authz.TroubleTime)); err != nil {
		t.Errorf("later: %v", err)
	}
}

func TestAQuestionGoesToAnotherEndpoint(t *testing.T) {
	broken, _ := counting(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == "POST" {
			panic(http.ErrAbortHandler)
		}
	})
	good, _ := counting(t, func(http.ResponseWriter, *http.Request) {})
	g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`  decider: {upstreams: [%q, %q], balance: round_robin}
authorizers: {sso: {service: decider, keep_method: true, body: 1KiB}}
routes: [{path: /*, service: app, auth: none, authorizer: sso}]
`, broken, good))
	for range 20 { // they pay for the retries
		g.get("/")
	}
	for range 2 {
		if a := g.do("POST", "/", strings.NewReader("text")); a.StatusCode != 200 {
			t.Errorf("got %d %s", a.StatusCode, a.body)
		}
	}
}

func TestOPAGetsTheRequestAndItsResultCounts(t *testing.T) {
	for result, want := range map[string]string{
		`{"result": true}`: "200 ", `{"result": false}`: "403 ", `{}`: "403 ",
		`{"result": {"allowed": true, "headers": {"x-role": ["editor"], "x-other": "1"}}}`: "200 editor",
		`{"result": {"allowed": false, "http_status": 402, "body": "pay"}}`:                "402 pay",
		`{"result": {"allow": true}}`:                                       "503 ",
		`{"result": {"allowed": true, "headers": {"x-role": "a\r\nb: c"}}}`: "503 ",
		`{"result": "true"}`:                                                "503 ", `{"result": null}`: "503 ", `<html>`: "503 ",
	} {
		g := newAsking(t, "protocol: opa, path: /v1/data/p, body: 1KiB, copy_headers: [X-Role], set_headers: {X-Body: '"+
			strings.ReplaceAll(result, "{", "{{")+"'}", "")
		a := g.do("POST", "/orgs/a%20b?q=1;2", strings.NewReader(`{"n": 1}`),
			"Authorization: "+g.token(issuer.Claims{Tenant: "acme"}))
		got := fmt.Sprint(a.StatusCode, " ")
		if a.StatusCode == 200 {
			got += a.seen(t).Get("X-Role") + a.seen(t).Get("X-Other")
		} else if a.StatusCode == 402 {
			got += a.body
		}
		var q struct {
			Input struct {
				Path   []string            `json:"parsed_path"`
				Query  map[string][]string `json:"parsed_query"`
				Body   struct{ N int }     `json:"parsed_body"`
				Caller struct {
					Claims struct {
						Org string `json:"org_id"`
					}
				}
			}
		}
		err := json.Unmarshal([]byte(g.asked()[0].body), &q)
		if got != want || err != nil || fmt.Sprint(q.Input) != "{[orgs a b] map[q:[1;2]] {1} {{acme}}}" {
			t.Errorf("%s: got %q for %v (%v), want %q", result, got, q.Input, err, want)
		}
	}
}

func TestAnAuthorizerWithoutAUsableResponseLetsNobodyPass(t *testing.T) {
	talkative, _ := counting(t, func(w http.ResponseWriter, _ *http.Request) { w.Write(make([]byte, 1<<20+1)) })
	malformed, _ := rawService(t, "HTTP/1.1 200 OK\r\nno colon\r\n\r\n")
	for cause, url := range map[string]string{"refused": refusing(t), "larger": talkative, "malformed": malformed} {
		g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`  decider: {upstreams: [%q]}
authorizers: {sso: {service: decider}}
routes: [{path: /*, service: app, auth: none, authorizer: sso}]
`, url))
		if a := g.get("/"); a.StatusCode != 503 || !strings.HasSuffix(a.problem(t).Type, "/authorizer-unavailable") {
			t.Errorf("%s: got %d %.100s", cause, a.StatusCode, a.body)
		}
		var metrics strings.Builder
		g.deps.Metrics.WriteTo(&metrics)
		hasText(t, metrics.String(), `sluice_authorizer_seconds_total{authorizer="sso"} `)
		line := g.lines()[0]
		if line["origin"] != "authorizer-unavailable" || !strings.Contains(fmt.Sprint(line["error"]), cause) {
			t.Errorf("%s: the access log has %v", cause, line)
		}
	}
}
