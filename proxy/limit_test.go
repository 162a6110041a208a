package proxy

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/testkit/midnight"
)

// Every answer to which a limit applies says what is left of it, and saying so costs nothing.
func TestRefusalsSayWhatIsLeft(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
tiers: {standard: {requests: 5, per: 1h}}
limits: {anonymous: {requests: 7}, address: {requests: 50}}
routes:
  - {path: /api/*, service: app}
  - {path: /small, service: app, max_body: 4B, limit: {requests: 3, per: 1m}}
  - {path: /typed, service: app, accept: {content_types: [application/json]}}
  - {path: /guarded, service: app, require: ["items:write"]}
  - {path: /free, service: app, cost: 0, require: ["items:write"]}
`)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	if a := g.get("/api/x", token); a.Header.Get("X-RateLimit-Remaining") != "4" {
		t.Fatalf("%d %v", a.StatusCode, a.Header)
	}
	const nobody = `"anonymous";q=7;w=3600, "address";q=50;w=3600`
	for range 2 { // the second time shows that the first was free
		for _, c := range []struct {
			what, path, header, body string
			status                   int
			limit, remaining         string
			limits                   string
		}{
			{"no token", "/api/x", "X-Any: 1", "", 401, "50", "", nobody},
			{"a wrong token", "/api/x", "Authorization: Bearer nonsense", "", 401, "50", "", nobody},
			{"no permission", "/guarded", token, "", 403, "5", "4", `"tenant";q=5;w=3600`},
			{"a large body", "/small", token, "larger", 413, "5", "4", `"tenant";q=5;w=3600, "route:/small";q=3;w=60`},
			{"a type that is not accepted", "/typed", token, "x", 415, "5", "4", `"tenant";q=5;w=3600`},
			{"a free route", "/free", token, "", 403, "", "", ""},
			{"no route", "/nowhere", token, "", 404, "", "", ""},
		} {
			a := g.do("POST", c.path, strings.NewReader(c.body), c.header)
			h := a.Header
			// Every request charges the limit by address, so what is left of it differs.
			same := h.Get("X-RateLimit-Remaining") == c.remaining
			if c.limit == "50" {
				same = strings.HasPrefix(h.Get("RateLimit"), `"anonymous";r=7;t=0, "address";r=4`)
			}
			if a.StatusCode != c.status || !same || h.Get("X-RateLimit-Limit") != c.limit ||
				h.Get("RateLimit-Policy") != c.limits {
				t.Errorf("%s: %d %v", c.what, a.StatusCode, h)
			}
			if c.limit != "" && (h.Get("X-RateLimit-Reset") == "" || h.Get("RateLimit") == "") {
				t.Errorf("%s: %v", c.what, h)
			}
		}
	}
}

// A 429 is about one limit. All parts of the response have its name and numbers.
func TestRefusalNamesTheLimitThatRefused(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
tiers: {standard: {requests: 100, per: 1h}}
limits: {anonymous: {requests: 100}}
routes:
  - {name: export, path: /export, service: app, limit: {requests: 1, per: 1m}}
  - {name: mine, path: /mine, service: app, limit: {requests: 1, per: 1m, by: subject}}
  - {name: login, path: /login, service: app, auth: none, limit: {requests: 1, per: 1m, by: address}}
  - {name: legacy, path: /legacy, service: app, limit: {requests: 1, per: 1m, by: route}}
  - {name: steady, path: /steady, service: app, limit: {requests: 10, per: 1m, burst: {rate: 1/m, size: 1}}}
`)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "u1"})
	for name, detail := range map[string]string{
		"export": "The limit of the route export, 1 request per minute for each tenant, is used up; ",
		"mine":   "The limit of the route mine, 1 request per minute for each user, is used up; ",
		"login":  "The limit of the route login, 1 request per minute for each address, is used up; ",
		"legacy": "The limit of the route legacy, 1 request per minute for all callers together, is used up; ",
		"steady": "Requests come faster than the limit of the route steady allows; ",
	} {
		g.get("/"+name, token)
		a := g.get("/"+name, token)
		if a.StatusCode != 429 || a.Header.Get("X-RateLimit-Limit") != "1" || a.Header.Get("X-RateLimit-Remaining") != "0" {
			t.Errorf("%s: %d %v", name, a.StatusCode, a.Header)
		}
		if !strings.Contains(a.body, `"violated-policies":["route:`+name) || !strings.Contains(a.body, detail) {
			t.Errorf("%s: %s", name, a.body)
		}
	}
	for _, line := range g.lines() {
		if line["status"] == 429.0 && line["limit"] != "route:"+line["route"].(string) {
			t.Errorf("the log says %v", line)
		}
	}
}

// RFC 9651 §4.2.5: a String has only printable ASCII, and a field that cannot be parsed is ignored as a whole.
func TestRateLimitFieldsHoldAnyName(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes: [{name: größe, path: /*, service: app, auth: none, limit: {requests: 9, per: 1s}}]
`)
	a := g.get("/x")
	item := regexp.MustCompile(`^"anonymous";r=99;t=3600, "route:gr%C3%B6%C3%9Fe";r=8;t=1$`)
	if got := a.Header.Get("RateLimit"); !item.MatchString(got) {
		t.Errorf("RateLimit: %s", got)
	}
}

// Versions of an API that differ only in a header have the same name by default.
func TestRoutesOfOneNameHaveCountsOfTheirOwn(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /api, service: app, auth: none, limit: {requests: 3, per: 1h}}
  - {path: /api, service: app, auth: none, headers: {X-Version: "1"}, limit: {requests: 3, per: 1h}}
  - {path: /api, service: app, auth: none, headers: {X-Version: "2"}, limit: {requests: 3, per: 1h, by: route}}
`)
	for _, version := range []string{"0", "1", "2"} {
		for _, left := range []string{"2", "1", "0"} {
			a := g.get("/api", "X-Version: "+version)
			if a.StatusCode != 200 || a.Header.Get("X-RateLimit-Remaining") != left {
				t.Errorf("version %s, %s left: %d %v", version, left, a.StatusCode, a.Header)
			}
		}
		a := g.get("/api", "X-Version: "+version)
		if a.StatusCode != 429 || !strings.Contains(a.body, `"violated-policies":["route:/api"]`) {
			t.Errorf("version %s: %d %s", version, a.StatusCode, a.body)
		}
	}
}

func TestAMonthlyQuota(t *testing.T) {
	tokyo := time.FixedZone("JST", 9*3600)
	midnight.Avoid(t, time.Minute, tokyo)
	g := newFixture(t, http.HandlerFunc(seen), `
tiers: {standard: {requests: 2, per: month, time_zone: Asia/Tokyo, burst: {rate: 10/s}}}
routes: [{path: /api, service: app}]
`)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	begins, ends := conf.CalendarMonth.Bounds(time.Now(), tokyo)
	g.get("/api", token)
	g.get("/api", token)
	a := g.get("/api", token)
	wait, err := strconv.Atoi(a.Header.Get("Retry-After"))
	at := time.Now().Add(time.Duration(wait) * time.Second)
	if err != nil || a.StatusCode != 429 || at.Before(ends) || at.After(ends.Add(time.Minute)) {
		t.Errorf("%d, come back after %d s, want %v", a.StatusCode, wait, ends)
	}
	if got, want := a.Header.Get("X-RateLimit-Reset"), strconv.FormatInt(ends.Unix(), 10); got != want {
		t.Errorf("reset at %s, want %s", got, want)
	}
	want := fmt.Sprintf(`"tenant";q=2;w=%.0f, "tenant-burst";q=10;w=1`, ends.Sub(begins).Seconds())
	if got := a.Header.Get("RateLimit-Policy"); got != want {
		t.Errorf("RateLimit-Policy %s, want %s", got, want)
	}
	next := ends.UTC().Format(time.RFC3339)
	if !strings.Contains(a.body, "The tenant acme has used its 2 requests per month; the next month begins at "+next+".") {
		t.Error(a.body)
	}
}
