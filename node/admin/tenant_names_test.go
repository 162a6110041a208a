package admin

import (
	"strings"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/node/admin/api"
	"sluice/node/admin/tenantref"
)

func TestByNameWorksWhereverATenantIsAskedFor(t *testing.T) {
	s, _ := newServer(t, new(bool))
	expect(t, with(t, s, "PATCH", "/api/v1/tenants/org_Mu11", asAdmin, `{"name": "Müller & Söhne"}`), 201)
	for name, id := range map[string]string{"MÜLLER & söhne": "org_Mu11", "Initrode": "org_Gx3n"} {
		escaped := strings.NewReplacer(" ", "%20", "&", "%26", "Ü", "%C3%9C", "ö", "%C3%B6").Replace(name)
		for _, c := range []struct{ method, path, body string }{
			{"POST", "tenants/NAME/suspend", `{"reason": "unpaid"}`},
			{"POST", "tenants/NAME/resume", ""},
			{"POST", "tenants/NAME/raise", `{"limit": {"requests": 5}, "for": "1h", "reason": "launch"}`},
			{"PATCH", "tenants/NAME", `{"notes": "x"}`},
			{"GET", "tenants/NAME", ""},
			{"GET", "tenants/NAME/usage", ""},
			{"GET", "tenants/NAME/history", ""},
			{"GET", "cluster/quotas/NAME", ""},
			{"POST", "keys", `{"tenant": "NAME", "name": "export"}`},
			{"GET", "keys?tenant=NAME", ""},
			{"POST", "domains", `{"tenant": "NAME", "name": "` + strings.ToLower(id[4:]) + `.example.com"}`},
			{"GET", "domains?tenant=NAME", ""},
			{"POST", "bypasses", `{"tenant": "NAME", "for": "1h", "reason": "x"}`},
			{"POST", "captures", `{"name": "c", "tenant": "NAME", "for": "1h", "reason": "x"}`},
			{"POST", "silences", `{"labels": {"tenant": "NAME"}, "for": "1h", "reason": "x"}`},
			{"POST", "bans", `{"target": "path=/x and tenant=NAME", "for": "1h", "reason": "x"}`},
			{"POST", "bans", `{"target": "198.51.100.0/24", "except": ["tenant=NAME"], "for": "1h", "reason": "x"}`},
			{"GET", "allowances/tenant=NAME", ""},
			{"PUT", "security-rules/" + id, `{"tenant": "NAME", "mode": "detect", "reason": "x"}`},
			{"GET", "audit?kind=tenant&id=NAME", ""},
		} {
			path := "/api/v1/" + strings.ReplaceAll(c.path, "NAME", escaped)
			header := "Prefer: " + tenantref.PreferNames
			if !strings.HasPrefix(c.path, "audit") {
				header = "Prefer: none"
				path += map[bool]string{false: "?", true: "&"}[strings.Contains(path, "?")] + "by_name=true"
			}
			w := with(t, s, c.method, path, asAdmin, strings.ReplaceAll(c.body, "NAME", name), header)
			if w.Code >= 300 || !strings.Contains(w.Body.String(), id) {
				t.Errorf("%s %s: got %d without %s: %s", c.method, path, w.Code, id, w.Body)
			}
		}
	}
}

func TestAValidIDIsThatID(t *testing.T) {
	long.Test(t)
	const (
		reason, notes = `{"reason": "unpaid"}`, `{"notes": "x"}`
		isAName       = "It is the name of org_Gx3n"
		chosen        = "taken as the name of the tenant org_"
	)
	for _, c := range []struct {
		method, path, body, prefer string
		status                     int
		says, warns                string
	}{
		// Another tenant has this name.
		{"PATCH", "tenants/initrode", notes, "", 201, `"id": "initrode"`, isAName},
		{"PUT", "tenants/initrode", notes, "", 201, `"id": "initrode"`, isAName},
		{"PATCH", "tenants/initrode?create=true", notes, tenantref.PreferStrict, 201, `"id": "initrode"`, ""},
		{"PATCH", "tenants/initrode", notes, tenantref.PreferStrict, 409, "--create", ""},
		{"DELETE", "tenants/initrode", "", "", 404, isAName, isAName},
		{"POST", "keys", `{"tenant": "initrode", "name": "x"}`, "", 201, `"tenant": "initrode"`, isAName},
		{"POST", "allowances", `{"target": "tenant=initrode", "for": "1h", "reason": "x"}`, "", 201, "tenant=initrode", isAName},
		{"POST", "bans", `{"target": "path=/x", "except": ["tenant=initrode"], "for": "1h", "reason": "x"}`, "", 201, "tenant=initrode", isAName},
		{"GET", "tenants/initrode/usage", "", "", 200, `"tenant": "initrode"`, isAName},
		{"GET", "tenants/initrode/usage", "", tenantref.PreferNames, 200, `"tenant": "org_Gx3n"`, chosen},
		{"PATCH", "tenants/initrode", notes, tenantref.PreferNames, 201, `"id": "initrode"`, isAName},
		{"POST", "tenants/initrode/suspend", reason, "", 201, `"id": "org_Gx3n"`, chosen},
		{"POST", "tenants/initrode/suspend?create=true", reason, "", 201, `"id": "initrode"`, ""},
		{"POST", "bans", `{"target": "tenant=initrode", "for": "1h", "reason": "x"}`, "", 201, "tenant=org_Gx3n", chosen},
		{"POST", "tenants/twin/suspend", reason, "", 409, "org_7Yq1, org_8Zr2", ""},
		{"PATCH", "tenants/acme?by_name=true", notes, "", 404, "No tenant has the name", ""},
		{"PATCH", "tenants/initrode?by_name=true&create=true", notes, "", 422, "by_name", ""},

		// This text cannot be an id.
		{"PATCH", "tenants/Acme%20Inc", notes, "", 200, `"id": "org_Ac7e"`, chosen},
		{"PATCH", "tenants/Acme%20Inc", `{"clients": ["c"]}`, "", 422, "--by-name", chosen},
		{"PATCH", "tenants/Acme%20Inc?by_name=true", `{"clients": ["c"]}`, "", 200, `"id": "org_Ac7e"`, chosen},
		{"POST", "keys", `{"tenant": "Acme Inc", "name": "x"}`, "", 422, "org_Ac7e", ""},
		{"POST", "domains", `{"tenant": "Acme Inc", "name": "a.example.com"}`, "", 422, "org_Ac7e", ""},
		{"POST", "tenants/Init%20rodee/suspend", reason, "", 404, "did you mean", ""},

		// An unknown id is a new tenant.
		{"POST", "tenants/umbrella/suspend", reason, tenantref.PreferStrict, 201, "umbrella", ""},
		{"POST", "bypasses", `{"tenant": "umbrella", "for": "1h", "reason": "x"}`, "", 201, "umbrella", ""},
		{"POST", "sessions:end", `{"tenant": "umbrella"}`, "", 200, "ended", ""},
		{"GET", "tenants/umbrella/usage", "", "", 200, `"unknown": "There is no tenant`, ""},
		{"PATCH", "tenants/customer-18", notes, "", 201, "customer-18", ""},
		{"PATCH", "tenants/team-b", notes, "", 201, "team-b", ""},
		{"PATCH", "tenants/gamna", notes, tenantref.PreferStrict, 201, "gamna", ""}, // another node knows it
		{"PATCH", "tenants/ACME", notes, "", 201, "ACME", "resembles the tenant acme"},
		{"PATCH", "tenants/amce", notes, tenantref.PreferStrict, 409, "resembles the tenant acme", ""},
		{"POST", "keys", `{"tenant": "intirode", "name": "x"}`, "", 201, "intirode", "resembles the tenant org_Gx3n"},
		{"GET", "keys?tenant=intirode", "", "", 200, "[]", "resembles the tenant org_Gx3n"},
	} {
		s, _ := newServer(t, new(bool))
		expect(t, with(t, s, "PATCH", "/api/v1/tenants/org_Ac7e", asAdmin, `{"name": "Acme Inc"}`), 201)
		w := with(t, s, c.method, "/api/v1/"+c.path, asAdmin, c.body, "Prefer: "+c.prefer)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.says) {
			t.Errorf("%s %s: got %d, want %d with %s: %s", c.method, c.path, w.Code, c.status, c.says, w.Body)
		}
		if got := w.Header().Get(api.WarningHeader); (got == "") != (c.warns == "") || !strings.Contains(got, c.warns) {
			t.Errorf("%s %s: the warning is %q, want %q", c.method, c.path, got, c.warns)
		}
	}
}

func TestOnAMonthlyTierARaiseNeverLowersAndAnHourlyLimitWarns(t *testing.T) {
	s, _ := newServer(t, new(bool))
	expect(t, with(t, s, "PUT", "/api/v1/tiers/monthly", asAdmin, `{"requests": 10000, "per": "month"}`), 201)
	expect(t, with(t, s, "PUT", "/api/v1/tenants/acme", asAdmin, `{"tier": "monthly"}`), 201)
	for _, c := range []struct{ method, path, body, says, warns string }{
		{"POST", "acme/raise", `{"limit": {"requests": 2000}, "for": "1h", "reason": "x"}`, `"requests": 10000`, "never lowers"},
		{"POST", "acme/raise", `{"limit": {"requests": 5, "per": "1h"}, "for": "1h", "reason": "x"}`, `"per": "month"`, "never lowers"},
		{"POST", "acme/raise", `{"limit": {"requests": 2000, "per": "1h"}, "for": "1h", "reason": "x"}`, `"requests": 2000`, "This replaces"},
		{"POST", "acme/raise", `{"limit": {"requests": 20000}, "for": "1h", "reason": "x"}`, `"requests": 20000`, "This replaces"},
		{"PUT", "beta", `{"tier": "monthly", "limit": {"requests": 7}}`, `"requests": 7`, "so it is hourly"},
		{"PUT", "gamma", `{"tier": "monthly", "limit": {"requests": 7, "per": "1h"}}`, `"requests": 7`, ""},
		{"PUT", "zeta", `{"tier": "premium", "limit": {"requests": 7}}`, `"requests": 7`, ""},
	} {
		w := with(t, s, c.method, "/api/v1/tenants/"+c.path, asAdmin, c.body)
		warning := w.Header().Get(api.WarningHeader)
		if !strings.Contains(w.Body.String(), c.says) || (warning == "") != (c.warns == "") || !strings.Contains(warning, c.warns) {
			t.Errorf("%s: got the warning %q, want %q and %s: %s", c.body, warning, c.warns, c.says, w.Body)
		}
	}
}

func TestAClientHasOneTenant(t *testing.T) {
	s, _ := newServer(t, new(bool))
	expect(t, with(t, s, "PATCH", "/api/v1/tenants/acme", asAdmin, `{"clients": ["Qm3v"]}`), 201)
	expect(t, with(t, s, "PATCH", "/api/v1/tenants/acme", asAdmin, `{"notes": "x"}`), 200)
	if got := faults(t, with(t, s, "PATCH", "/api/v1/tenants/beta", asAdmin, `{"clients": ["a", "Qm3v"]}`)); got != "#/clients/1" {
		t.Errorf("faults at %s", got)
	}
	twice := `{"items": [{"id": "beta", "tenant": {"clients": ["b"]}}, {"id": "zeta", "tenant": {"clients": ["b"]}}]}`
	expect(t, with(t, s, "POST", "/api/v1/tenants:change", asAdmin, twice), 422)
}

func TestASettingThatHasBecomeWrongDoesNotPreventASuspension(t *testing.T) {
	s, _ := newServer(t, new(bool))
	expect(t, with(t, s, "PATCH", "/api/v1/tenants/acme", asAdmin, `{"tier": "premium"}`), 201)
	delete(s.doc.Tiers, "premium")
	body := expect(t, with(t, s, "POST", "/api/v1/tenants/acme/suspend", asAdmin, `{"reason": "unpaid"}`), 200)
	if !strings.Contains(body, "premium") {
		t.Errorf("the tier is lost: %s", body)
	}
	expect(t, with(t, s, "PATCH", "/api/v1/tenants/acme", asAdmin, `{"tier": "gold"}`), 422)
}
