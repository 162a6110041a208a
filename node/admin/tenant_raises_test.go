package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/tenantapi"
	"sluice/node/admin/usageapi"
	"sluice/tenant/plan"
)

const mustRaise = "Prefer: " + api.PreferEffective

func raiseBody(limit, lasts string) string {
	return fmt.Sprintf(`{"limit": {%s}, "for": %q, "reason": "launch"}`, limit, lasts)
}

func TestOnlyAFormRefusesARaiseThatRaisesNothing(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const bounded = `"requests": 5000, "burst": {"rate": "10/s"}, "concurrent": 8`
	for i, c := range []struct{ earlier, limit, lasts, fault string }{
		{"", `"requests": 1001`, "1h", ""},
		{"", `"requests": 1000`, "1h", "#/limit/requests"},
		{"", `"requests": 500`, "1h", "#/limit/requests"},
		{"", `"requests": 5000, "per": "24h"`, "1h", "#/limit/requests"},
		{"", `"requests": 25000, "per": "24h"`, "1h", ""},
		{"", `"requests": 200, "per": "1m"`, "1h", "#/limit/requests"},
		{`"requests": 5000`, `"requests": 500`, "30d", "#/limit/requests"},
		{`"requests": 5000`, `"requests": 2000`, "30d", "#/limit/requests"},
		{`"requests": 5000`, `"requests": 5000`, "1h", "#/limit/requests"},
		{`"requests": 5000`, `"requests": 5000`, "30d", ""},
		{bounded, `"requests": 5000, "burst": {"rate": "20/s"}, "concurrent": 8`, "1h", ""},
		{bounded, `"requests": 5000, "burst": {"rate": "10/s"}, "concurrent": 9`, "1h", ""},
		{bounded, `"requests": 9000, "burst": {"rate": "5/s"}, "concurrent": 8`, "1h", "#/limit/burst"},
		{bounded, `"requests": 9000, "burst": {"rate": "10/s"}, "concurrent": 7`, "1h", "#/limit/concurrent"},
	} {
		tenant := fmt.Sprint("org_", i)
		var key struct{ ID string }
		made := with(t, s, "POST", "/api/v1/keys?create=true", asAdmin,
			`{"tenant": "`+tenant+`", "name": "x", "limit": {"requests": 1000, "per": "1h"}}`)
		if err := json.Unmarshal([]byte(expect(t, made, 201)), &key); err != nil {
			t.Fatal(err)
		}
		expect(t, with(t, s, "PUT", "/api/v1/tenants/"+tenant, asAdmin, `{}`), 201)
		for _, path := range []string{"/api/v1/tenants/" + tenant + "/raise", "/api/v1/keys/" + key.ID + "/raise"} {
			if c.earlier != "" {
				expect(t, with(t, s, "POST", path, asAdmin, raiseBody(c.earlier, "7d")), 200)
			}
			body := raiseBody(c.limit, c.lasts)
			w := with(t, s, "POST", path, asAdmin, body, mustRaise)
			if c.fault == "" {
				expect(t, w, 200)
				continue
			}
			if got := faults(t, w); got != c.fault {
				t.Errorf("%s %s after %s: the fault is at %s, want %s", path, body, c.earlier, got, c.fault)
			}
			expect(t, with(t, s, "POST", path, asAdmin, body, mustRaise, `If-Match: "99999"`), 412)

			w = with(t, s, "POST", path, asAdmin, body)
			expect(t, w, 200)
			warnings := strings.Join(w.Header()[api.WarningHeader], " ")
			if says := strings.Contains(warnings, "replaces the raise to 5000 per 1h until"); says != (c.earlier != "") {
				t.Errorf("%s %s after %s: the warnings are %q", path, body, c.earlier, warnings)
			}
		}
	}
}

func TestADryRunSaysWhetherRequestsWillBeRejected(t *testing.T) {
	s, _ := newServer(t, new(bool))
	s.tenants.Limits = func(context.Context, string, string) []usageapi.Usage {
		return []usageapi.Usage{{Used: 20, Period: conf.Period(time.Hour), Plan: &plan.Limit{Count: conf.QuotaName}}}
	}
	const five = `{"limit": {"requests": 5}}`
	for i, c := range []struct{ path, body, patch, want string }{
		{"", "", five, "tenant 5 then 5, used 20, rejects"},
		{"", "", `{"limit": {"requests": 21}}`, "tenant 21 then 21, used 20"},
		{"", "", `{"limit": {"requests": 5, "per": "day"}}`, "tenant 5 then 5"},
		{"", "", `{"tier": "premium"}`, "tenant 5000 then 5000, used 20"},
		{"", "", `{"notes": "x"}`, ""},
		{"tenants/ID/raise", raiseBody(`"requests": 2000`, "1h"), five, "tenant 2000 then 5, used 20"},
		{"tenants/ID/credits", `{"amount": 9, "reason": "x"}`, five, "tenant 5 then 5, used 20"},
		{"bypasses", `{"tenant": "ID", "for": "1h", "reason": "x"}`, five, "tenant 5 then 5, used 20"},
	} {
		withID := strings.NewReplacer("ID", fmt.Sprint("org_", i)).Replace
		if c.path != "" {
			expect(t, with(t, s, "POST", withID("/api/v1/"+c.path), asAdmin, withID(c.body)), 201)
		}
		w := with(t, s, "PATCH", withID("/api/v1/tenants/ID?dry_run=true&effects=true"), asAdmin, c.patch)
		var response struct{ Effects []tenantapi.Effect }
		if err := json.Unmarshal([]byte(expect(t, w, 200)), &response); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, e := range response.Effects {
			got += fmt.Sprint(e.Name, " ", e.Present.Requests, " then ", e.Usual.Requests)
			if e.Used != nil {
				got += fmt.Sprint(", used ", *e.Used)
			}
			if e.Rejects {
				got += ", rejects"
			}
		}
		if got != c.want {
			t.Errorf("%s after %s: got %q, want %q", c.patch, c.path, got, c.want)
		}
	}
}

func TestAFormDoesNotCreateATenantThatOnlyItsRequestsHaveMadeKnown(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const onlyNew, isNew = "If-None-Match: *", "Prefer: " + api.PreferNew
	expect(t, with(t, s, "PUT", "/api/v1/tenants/acme", asAdmin, `{}`, onlyNew, isNew), 412)
	expect(t, with(t, s, "PUT", "/api/v1/tenants/acme", asAdmin, `{}`, onlyNew), 201)
	expect(t, with(t, s, "PUT", "/api/v1/tenants/org_new", asAdmin, `{}`, onlyNew, isNew), 201)
}
