package proxy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// takeSpans returns the spans of n requests. They are written when a request has ended.
func (f *fixture) takeSpans(t *testing.T, n int) []string {
	t.Helper()
	var all []string
	testkit.Await(t, fmt.Sprintf("%d spans are written", n), func() bool {
		f.CatchUp()
		all = strings.Split(strings.TrimSuffix(f.spans.text(), "\n"), "\n")
		return len(all) >= n && all[0] != ""
	})
	return all
}

const explainRoutes = `
tiers: {standard: {requests: 2, per: 1h}}
limits: {default_tier: standard}
routes:
  - {path: /api/*, service: app}
`

func (f *fixture) remembered(t *testing.T, id string) (r *telemetry.Record, j *trace.Request) {
	t.Helper()
	testkit.Await(t, id+" is remembered", func() (ok bool) {
		f.CatchUp()
		r, j, ok = f.deps.Traces.Find(id)
		return ok
	})
	return r, j
}

func TestARequestIsRememberedWithItsLimitsAndTries(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), explainRoutes)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "ann"})
	for i := range 3 {
		g.get("/api/x", token, fmt.Sprint("X-Request-ID: r", i))
	}
	r, j := g.remembered(t, "r0")
	if r.Route != "/api/*" || r.Tenant != "acme" || len(j.Charges) != 1 || j.Charges[0].Limit != 2 || j.Charges[0].Remaining != 1 || j.Charges[0].Wait != 0 || !j.Charges[0].InHeaders {
		t.Errorf("admitted: %+v %+v", r, j)
	}
	if len(j.Tries) != 1 || j.Tries[0].Upstream != g.upstream.URL || j.Tries[0].Status != 200 || j.Tries[0].Duration <= 0 {
		t.Errorf("tries %+v", j.Tries)
	}
	r, j = g.remembered(t, "r2")
	if r.Status != 429 || j.Charges[0].Wait <= 0 || j.Charges[0].Remaining != 0 || len(j.Tries) != 0 {
		t.Errorf("refused: %d %+v", r.Status, j)
	}
}

func TestTheExplanationIsForOperatorsAlone(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Sluice-Explain", "the service's own")
		w.Header().Set("X-Asked", strings.Join(r.Header["X-Sluice-Explain"], ""))
	}), explainRoutes)
	admin := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "root", Permissions: []string{"platform:admin"}})
	tenant := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "ann"})
	a := g.get("/api/x", admin, "X-Sluice-Explain: 1")
	var x struct {
		Route, Tenant, Auth, Node string
		Result                    string `json:"limit_result"`
		Tries                     []trace.Attempt
	}
	if err := json.Unmarshal([]byte(a.Header.Get("X-Sluice-Explain")), &x); err != nil {
		t.Fatalf("%v: %v", err, a.Header)
	}
	if x.Node != "gw-1" || x.Route != "/api/*" || x.Tenant != "acme" || x.Auth != "jwt" || x.Result != "exempt" || len(x.Tries) != 1 || x.Tries[0].Status != 200 {
		t.Errorf("%+v", x)
	}
	if asked := a.Header.Get("X-Asked"); asked != "" {
		t.Errorf("the service was asked to explain: %q", asked)
	}
	for _, other := range [][]string{{tenant, "X-Sluice-Explain: 1"}, {admin}, {admin, "X-Sluice-Explain: 0"}, {"X-Sluice-Explain: 1"}} {
		if got := g.get("/api/x", other...).Header.Values("X-Sluice-Explain"); len(got) > 0 {
			t.Errorf("%q is told %q", other, got)
		}
	}
}

func TestTracesAreSampled(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Seen", r.Header.Get("Traceparent"))
		if r.URL.Path == "/api/fails" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}), apiRoutes)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "ann"})
	const trace = "0af7651916cd43dd8448eb211c80319c"
	unsampled := g.get("/api/x", token).Header.Get("X-Seen")
	sampled := g.get("/api/x", token, "Traceparent: 00-"+trace+"-b7ad6b7169203331-01").Header.Get("X-Seen")
	g.get("/api/x", token, "Traceparent: 00-1af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00")
	g.get("/api/fails", token)
	if !strings.HasSuffix(unsampled, "-02") || !strings.HasPrefix(sampled, "00-"+trace+"-") || !strings.HasSuffix(sampled, "-01") || strings.Contains(sampled, "b7ad6b7169203331") {
		t.Errorf("the service saw %q and %q", unsampled, sampled)
	}
	g.deps.Tracer.Sample(1)
	g.get("/nothing")
	lines := g.takeSpans(t, 3)
	if len(lines) != 3 {
		t.Fatalf("%d lines: %q", len(lines), lines)
	}
	for i, want := range [][]string{
		{trace, `"parentSpanId":"b7ad6b7169203331"`, `"name":"GET /api/*"`, `"name":"auth"`, `"name":"upstream"`, `"stringValue":"acme"`},
		{`"intValue":"500"`, `"name":"upstream"`, `"status":{"code":2`},
		{`"name":"route"`, `"intValue":"404"`},
	} {
		for _, w := range want {
			if !strings.Contains(lines[i], w) {
				t.Errorf("line %d lacks %s: %s", i, w, lines[i])
			}
		}
	}
	if strings.Contains(lines[1], `"name":"auth"`) || strings.Contains(lines[2], `"name":"auth"`) {
		t.Error("spans of stages that nobody timed, or that were not reached")
	}
}

func TestAnExplanationNamesWhatTheConfigurationDoesNotFindInAToken(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), explainRoutes)
	for id, c := range map[string]struct {
		claims issuer.Claims
		note   string // part of the only note; "": none
	}{
		"no-tenant":    {issuer.Claims{Subject: "ann"}, "tenant_claim"},
		"unknown-tier": {issuer.Claims{Tenant: "acme", Tier: "Gold"}, `"Gold"`},
		"known-tier":   {issuer.Claims{Tenant: "acme", Tier: "standard"}, ""},
		"no-tier":      {issuer.Claims{Tenant: "acme"}, ""},
	} {
		g.get("/api/x", "Authorization: "+g.token(c.claims), "X-Request-ID: "+id)
		r, j := g.remembered(t, id)
		notes := trace.Explain(r, j, nil).Notes
		if got := strings.Join(notes, "; "); (c.note == "") != (len(notes) == 0) || len(notes) > 1 || !strings.Contains(got, c.note) {
			t.Errorf("%s: %q, want %q", id, notes, c.note)
		}
	}
}

func TestARefusalForAMissingPermissionNamesThoseOfTheCaller(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), explainRoutes+"  - {path: /admin, service: app, require: [items:write]}\n")
	for id, c := range map[string]struct {
		permissions []string
		want        string
	}{"some": {[]string{"items:read", "openid"}, `["items:read","openid"]`}, "none": {nil, "no permissions"}} {
		a := g.get("/admin", "Authorization: "+g.token(issuer.Claims{Tenant: "acme", Permissions: c.permissions}), "X-Request-ID: "+id)
		r, _ := g.remembered(t, id)
		if a.StatusCode != http.StatusForbidden || !strings.Contains(r.Error, c.want) || strings.Contains(a.body, "openid") {
			t.Errorf("%s: %d %s, error %q; want 403 and %s in the error alone", id, a.StatusCode, a.body, r.Error, c.want)
		}
	}
}
