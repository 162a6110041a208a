package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/firewallapi"
	"sluice/telemetry/trace"
)

func explain(_ context.Context, id string, _ time.Time) (*trace.Explanation, []string, error) {
	if id == "frozen" {
		return nil, []string{"gw-3"}, nil
	}
	if id != "one" {
		return nil, nil, nil
	}
	return &trace.Explanation{
		Node: "gw-2", Source: "memory", Request: json.RawMessage(`{"request_id":"one"}`),
		Limits: []trace.Limit{{Policy: "tenant", Limit: 10, Refused: true, Wait: 3, InHeaders: true}},
		Tries:  []trace.Attempt{{Upstream: "http://a", Took: 3, Status: 200}}, Firewall: &trace.Firewall{Action: "detect", Findings: []trace.Finding{{Rule: 942100}}},
	}, []string{"gw-3"}, nil
}

func TestARequestIsExplained(t *testing.T) {
	s, _ := newServer(t, new(bool))
	w := ask(t, s, http.MethodGet, "/api/v1/requests/one", "Bearer oidc-viewer")
	for _, want := range []string{`"gw-2"`, `"gw-3"`, `"policy": "tenant"`, `"upstream": "http://a"`, `942100`} {
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%d, lacks %s: %s", w.Code, want, w.Body)
		}
	}
	if w := ask(t, s, http.MethodGet, "/api/v1/requests/two", "Bearer oidc-viewer"); w.Code != http.StatusNotFound {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w := ask(t, s, http.MethodGet, "/api/v1/requests/one", ""); w.Code != http.StatusUnauthorized {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestANodeThatDoesNotRespondMayHaveTheRequest(t *testing.T) {
	s, _ := newServer(t, new(bool))
	w := ask(t, s, http.MethodGet, "/api/v1/requests/frozen", "Bearer oidc-viewer")
	if w.Code != http.StatusNotFound || !strings.Contains(w.Body.String(), "gw-3 did not respond, and may have") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// replay knows the request "one".
func replay(_ context.Context, id string, _ time.Time) *firewallapi.Replay {
	if id != "one" {
		return nil
	}
	return &firewallapi.Replay{
		Route: "/api/*", Findings: []trace.Finding{{Rule: 942100, Match: "a' aa 9=9", Text: "x' or 1=1"}},
		Needed: []firewallapi.Exclusion{{Rule: 942100, Argument: "q"}}, Passes: true,
	}
}

func TestOnlyOperatorsSeeTheTextThatMatched(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for role, sees := range map[string]bool{"viewer": false, "operator": true} {
		if w := ask(t, s, http.MethodGet, "/api/v1/requests/one", "Bearer oidc-"+role); strings.Contains(w.Body.String(), "or 1=1") != sees {
			t.Errorf("%s: %d %s", role, w.Code, w.Body)
		}
	}
}
