package admin

import (
	"net/url"
	"strings"
	"testing"

	"sluice/node/admin/api"
	"sluice/tenant/store"
)

func TestAForbiddenCallIsAuditedWithItsTarget(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, c := range []struct{ call, body, want string }{
		{"DELETE tiers/gold", "", "tier gold"},
		{"POST tenants/acme/suspend", `{"reason":"x"}`, "tenant acme"},
		{"POST tenants/acme/credits", `{}`, "account acme"},
		{"POST bans", `{"target":"192.0.2.0/24"}`, "ban 192.0.2.0/24"},
		{"DELETE allowances/192.0.2.7", "", "allowance 192.0.2.7"},
		{"PUT security-rules/all", `{}`, "security-rule all"},
		{"POST bypasses", `{"tenant":"acme"}`, "bypass acme"},
		{"POST keys", `{"name":"ci","tenant":"acme"}`, "key "},
		{"DELETE keys/slc_live_" + strings.Repeat("aB3xY", 10), "", "key "},
		{"POST cluster/keys:install", `{"secret":"canary"}`, "gossip-key "},
	} {
		method, path, _ := strings.Cut(c.call, " ")
		expect(t, send(t, s, method, "/api/v1/"+path, asViewer, c.body), 403)
		if e := s.deps.Audit.(*journal).last(t); e.Kind+" "+e.ID != c.want {
			t.Errorf("%s is audited for %q %q, want %q", c.call, e.Kind, e.ID, c.want)
		}
	}
}

func TestTheAuditLogIsSearchedByAPartOfAnIDOrAName(t *testing.T) {
	s, _ := newServer(t, new(bool))
	expect(t, send(t, s, "PUT", "/api/v1/tenants/org_4711?create=true", "Bearer "+token, `{"name":"Wayne Enterprises"}`), 201)
	for text, want := range map[string]int{"g_47": 1, "ORG": 1, "wayne ent": 1, "o_g": 0, "%": 0, "name": 0} {
		if got := get[api.List[store.Entry]](t, s, "/api/v1/audit?q="+url.QueryEscape(text)); len(got.Items) != want {
			t.Errorf("%q finds %+v, want %d", text, got.Items, want)
		}
	}
}
