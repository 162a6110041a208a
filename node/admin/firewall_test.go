package admin

import (
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"sluice/node/admin/firewallapi"
)

// oneRule is a firewall with two rules and the route /api/*.
type oneRule struct{}

func (oneRule) DryRun(t firewallapi.Request) (firewallapi.Verdict, error) {
	if !strings.HasPrefix(t.URL, "/api/") {
		return firewallapi.Verdict{}, errors.New("no route matches this method and URL")
	}
	v := firewallapi.Verdict{Route: "/api/*", Mode: "block", Paranoia: 1, Threshold: 5, Findings: []firewallapi.Finding{}}
	if strings.Contains(t.URL+t.Body, "attack") {
		v.Score, v.Attack, v.Refused = 5, true, true
		v.Findings = append(v.Findings, firewallapi.Finding{Rule: 942100, Family: "sqli", Severity: "critical", Message: t.Method, Part: "ARGS:q", Match: "aaa"})
	}
	return v, nil
}

func (oneRule) Rules() []firewallapi.Rule {
	return []firewallapi.Rule{
		{ID: 770850, Message: "The path of a file that holds secrets of a system", Family: "lfi", Severity: "critical", Paranoia: 1, Tags: []string{"attack-lfi"}},
		{ID: 942100, Message: "SQL Injection Attack Detected via libinjection", Family: "sqli", Severity: "critical", Paranoia: 1, Tags: []string{"attack-sqli"}},
	}
}

func TestRulesAreFoundByTheirText(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for query, want := range map[string]string{"": "770850 942100", "?q=sql": "942100", "?q=7708": "770850", "?family=sqli": "942100", "?q=attack-lfi": "770850", "?q=nothing": "", "?limit=1": "770850"} {
		var page struct{ Items []firewallapi.Rule }
		w := ask(t, s, http.MethodGet, "/api/v1/firewall-rules"+query, "Bearer oidc-viewer")
		if err := json.Unmarshal(w.Body.Bytes(), &page); err != nil || w.Code != http.StatusOK {
			t.Fatal(w.Code, w.Body)
		}
		var ids []string
		for _, r := range page.Items {
			ids = append(ids, strconv.Itoa(r.ID))
		}
		if got := strings.Join(ids, " "); got != want {
			t.Errorf("%q: rules %s, want %s", query, got, want)
		}
	}
}

func TestTheFirewallsDryRun(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, c := range []struct {
		body   string
		status int
		method string // of a request that is refused
	}{
		{`{"url":"/api/items?q=chair"}`, 200, ""},
		{`{"url":"/api/items?q=attack"}`, 200, "GET"},
		{`{"url":"/api/items","body":"an attack","headers":{"Content-Type":"text/plain"}}`, 200, "POST"},
		{`{"url":"/api/items","body":"YW4gYXR0YWNr","base64":true,"method":"PUT"}`, 200, "PUT"},
		{`{"url":"/api/items","body":"%","base64":true}`, 422, ""},
		{`{"url":"/nowhere"}`, 422, ""},
		{`{"url":"https://example.com/"}`, 422, ""},
		{`{"url":"/api/items","tenant":"a b"}`, 422, ""},
	} {
		w := send(t, s, http.MethodPost, "/api/v1/waf:test", "Bearer oidc-operator", c.body)
		var v firewallapi.Verdict
		if w.Code != c.status {
			t.Errorf("%s: %d, want %d: %s", c.body, w.Code, c.status, w.Body)
			continue
		} else if c.status != 200 {
			continue
		}
		if err := json.Unmarshal(w.Body.Bytes(), &v); err != nil || v.Refused != (c.method != "") || v.Refused && v.Findings[0].Message != c.method {
			t.Errorf("%s: %+v, %v", c.body, v, err)
		}
	}
	if w := send(t, s, http.MethodPost, "/api/v1/waf:test", "Bearer oidc-viewer", `{"url":"/api/items"}`); w.Code != http.StatusForbidden {
		t.Errorf("a viewer: %d", w.Code)
	}
	if e := s.deps.Audit.(*journal).last(t); strings.Contains(e.ID, "attack") {
		t.Errorf("the audit quotes the request: %+v", e)
	}
}
