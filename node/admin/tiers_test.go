package admin

import (
	"encoding/json"
	"strings"
	"testing"
)

func tiersAreSeededByTheFile(t *testing.T, s *fixture) {
	if got := expect(t, ask(t, s, "GET", "/api/v1/tiers", asViewer), 200); strings.Count(got, `"source": "file"`) != 2 {
		t.Error(got)
	}
	expect(t, ask(t, s, "DELETE", "/api/v1/tiers/premium", asAdmin), 409)
	expect(t, ask(t, s, "DELETE", "/api/v1/tiers/gold", asAdmin), 404)
	expect(t, send(t, s, "PUT", "/api/v1/tiers/gold?dry_run=true", asAdmin, `{"requests":5}`), 200)
	expect(t, ask(t, s, "GET", "/api/v1/tiers/gold", asViewer), 404)
	expect(t, send(t, s, "PUT", "/api/v1/tiers/gold", asAdmin, `{"requests":9,"per":"1m","burst":{"rate":"5/s","size":9}}`), 201)
	w := ask(t, s, "GET", "/api/v1/tiers/gold", asViewer)
	if got := expect(t, w, 200); !strings.Contains(got, `"source": "api"`) {
		t.Error(got)
	}
	expect(t, with(t, s, "PUT", "/api/v1/tiers/gold", asAdmin, `{"requests":10}`, "If-Match: "+w.Header().Get("ETag")), 200)
	expect(t, with(t, s, "PUT", "/api/v1/tiers/gold", asAdmin, `{"requests":11}`, "If-Match: "+w.Header().Get("ETag")), 412)
	expect(t, send(t, s, "PUT", "/api/v1/tenants/acme", asOperator, `{"tier":"gold"}`), 201)
	if got := expect(t, ask(t, s, "DELETE", "/api/v1/tiers/gold", asAdmin), 409); !strings.Contains(got, "acme") {
		t.Error(got)
	}
	// The configuration has this tier, so its tenants keep it.
	expect(t, send(t, s, "PUT", "/api/v1/tiers/premium", asAdmin, `{"requests":9}`), 201)
	expect(t, send(t, s, "PATCH", "/api/v1/tenants/acme", asOperator, `{"tier":"premium"}`), 200)
	expect(t, ask(t, s, "DELETE", "/api/v1/tiers/premium", asAdmin), 204)
	expect(t, ask(t, s, "DELETE", "/api/v1/tiers/gold", asAdmin), 204)
}

func aFormReplacesOnlyTheTierOfTheFileThatItHasSeen(t *testing.T, s *fixture) {
	const path, body = "/api/v1/tiers/premium", `{"requests":5}`
	var seen struct{ ETag string }
	if err := json.Unmarshal([]byte(expect(t, ask(t, s, "GET", path, asViewer), 200)), &seen); err != nil {
		t.Fatal(err)
	}
	if got := expect(t, with(t, s, "PUT", path, asAdmin, body, "If-None-Match: *", "Prefer: new"), 412); !strings.Contains(got, "exists already") {
		t.Error(got)
	}
	expect(t, with(t, s, "PUT", path, asAdmin, body, `If-Match: "file-0"`), 412)
	expect(t, with(t, s, "PUT", path, asAdmin, body, "If-Match: "+seen.ETag), 201)
	expect(t, with(t, s, "PUT", path, asAdmin, body, "If-Match: "+seen.ETag), 412)
	if got := expect(t, ask(t, s, "DELETE", path+"?dry_run=true&effects=true", asAdmin), 200); !strings.Contains(got, `"source": "file"`) {
		t.Error(got)
	}
	expect(t, ask(t, s, "DELETE", path, asAdmin), 204)

	// As sluice tier set calls it.
	w := with(t, s, "PUT", path, asAdmin, body, "If-None-Match: *", "Prefer: handling=strict")
	expect(t, w, 201)
	if got := w.Header().Get("X-Sluice-Warning"); !strings.Contains(got, "whose quota is ") {
		t.Errorf("the warning is %q", got)
	}
	expect(t, ask(t, s, "DELETE", path, asAdmin), 204)
}

func aSideLimitBecomesAQuotaOnlyOnPurpose(t *testing.T, s *fixture) {
	const path, limits = "/api/v1/tiers/silver", `"limits":[{"requests":100},{"name":"user","requests":3,"per":"1m"`
	expect(t, send(t, s, "PUT", path, asAdmin, "{"+limits+`,"by":"subject"}]}`), 201)
	got := expect(t, send(t, s, "PUT", path, asAdmin, "{"+limits+"}]}"), 422)
	if !strings.Contains(got, "on the whole tenant") {
		t.Error(got)
	}
	expect(t, with(t, s, "PUT", path, asAdmin, "{"+limits+`}],"side_limits":[]}`, "If-Match: *"), 200)
	expect(t, ask(t, s, "DELETE", path, asAdmin), 204)
}

func aPreviewChecksItsTier(t *testing.T, s *fixture) {
	for _, c := range []struct {
		query, body string
		status      int
		want        string
	}{
		{"", `{"requests":5}`, 200, "because this node counts no usage"},
		{"?limit_name=tenat", `{"requests":5}`, 422, "is not in the tier"},
		{"", `{"requests":5,"per":"day","time_zone":"Mars"}`, 422, "There is no time zone"},
	} {
		w := send(t, s, "POST", "/api/v1/tiers/premium/preview"+c.query, asViewer, c.body)
		if got := expect(t, w, c.status); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", c.body, got, c.want)
		}
	}
}

func limitsAreCountedByTheCalendar(t *testing.T, s *fixture) {
	const plan = `{"requests":10000,"per":"month","time_zone":"Europe/Berlin"}`
	expect(t, send(t, s, "PUT", "/api/v1/tiers/plan", asAdmin, plan), 201)
	got := expect(t, ask(t, s, "GET", "/api/v1/tiers/plan", asViewer), 200)
	if !strings.Contains(got, `"per": "month"`) || !strings.Contains(got, `"time_zone": "Europe/Berlin"`) {
		t.Error(got)
	}
	const own = `{"limit":{"requests":5,"per":"week"},"routes":{"export":{"requests":1,"per":"day","window":"fixed"}}}`
	expect(t, send(t, s, "PUT", "/api/v1/tenants/acme", asOperator, own), 201)
	for body, want := range map[string]string{
		`{"requests":5,"per":"year"}`:                        "write a duration, such as 1m, 1h or 30d",
		`{"requests":5,"per":"1 month"}`:                     "write month for one of the calendar",
		`{"requests":5,"per":"month","time_zone":"Mars"}`:    `There is no time zone \"Mars\"`,
		`{"requests":5,"per":"1h","time_zone":"UTC"}`:        "A time zone is for per: day, week or month",
		`{"requests":5,"per":"month","window":"sliding"}`:    "A month of the calendar does not slide",
		`{"requests":5,"per":"month","time_zone":"../../x"}`: "There is no time zone",
	} {
		if got := expect(t, send(t, s, "PUT", "/api/v1/tiers/plan", asAdmin, body), 422); !strings.Contains(got, want) {
			t.Errorf("%s: %s", body, got)
		}
	}
}
