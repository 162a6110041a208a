package admin

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
)

func TestCapturesAreMadeAndEnd(t *testing.T) {
	s, _ := newServer(t, new(bool))
	w := send(t, s, http.MethodPost, "/api/v1/captures", "Bearer oidc-operator", `{"name":"acme","tenant":"acme","status":"5xx","for":"15m","reason":"ticket 7"}`)
	var made logapi.Capture
	if err := json.Unmarshal(w.Body.Bytes(), &made); err != nil || w.Code != http.StatusCreated {
		t.Fatal(w.Code, w.Body, err)
	}
	if left := time.Until(made.Until); left < 14*time.Minute || left > 15*time.Minute || made.Sample != 1 || made.Source != "api" || made.By == "" {
		t.Errorf("%+v", made)
	}
	if w := ask(t, s, http.MethodGet, "/api/v1/captures", "Bearer oidc-viewer"); w.Code != http.StatusOK {
		t.Error(w.Code)
	}
	for _, body := range []string{
		`{"name":"x","for":"169h","reason":"r"}`, `{"name":"x","for":"7d","reason":"r","route":"nowhere"}`, `{"name":"x","for":"soon","reason":"r"}`, `{"name":"x","for":"1h"}`,
		`{"name":"x","for":"1h","reason":"r","status":"bad"}`, `{"name":"","for":"1h","reason":"r"}`, `{"name":"x","for":"1h","reason":"r","sample":0}`,
		`{"name":"x","for":"1h","reason":"r","sample":1e-400}`, // it is decoded as 0
	} {
		if w := send(t, s, http.MethodPost, "/api/v1/captures", "Bearer oidc-operator", body); w.Code != http.StatusUnprocessableEntity {
			t.Errorf("%s: %d", body, w.Code)
		}
	}
	expect(t, send(t, s, http.MethodPost, "/api/v1/captures", asOperator, `{"name":"week","for":"7d","reason":"r","route":"export"}`), http.StatusCreated)
	if w := send(t, s, http.MethodPost, "/api/v1/captures", "Bearer oidc-viewer", `{}`); w.Code != http.StatusForbidden {
		t.Errorf("a viewer: %d", w.Code)
	}
	for _, want := range []int{http.StatusNoContent, http.StatusNotFound} {
		if w := ask(t, s, http.MethodDelete, "/api/v1/captures/acme", "Bearer oidc-operator"); w.Code != want {
			t.Errorf("delete: %d, want %d", w.Code, want)
		}
	}
}

func TestACaptureOrADrainSaysWhatItReplaces(t *testing.T) {
	s, _ := newServer(t, new(bool))
	audit, _ := s.deps.Audit.(*journal)
	for path, members := range map[string]string{
		"/api/v1/captures": `{"name":"acme","for":"1h"`, "/api/v1/drains": `{"service":"items","endpoint":"http://a"`,
	} {
		first, second := members+`,"reason":"the first"}`, members+`,"reason":"the second"}`
		w := with(t, s, "POST", path, asOperator, first, "If-None-Match: *")
		if expect(t, w, 201); w.Header().Get(api.WarningHeader) != "" {
			t.Errorf("%s: the first call gets %v", path, w.Header())
		}
		expect(t, with(t, s, "POST", path, asOperator, second, "If-None-Match: *"), 412)
		w = send(t, s, "POST", path, asOperator, second)
		expect(t, w, 201)
		if warning := w.Header().Get(api.WarningHeader); !strings.Contains(warning, "the operator started (the first)") {
			t.Errorf("%s: the warning is %q", path, warning)
		}
		if before := string(audit.last(t).Before); !strings.Contains(before, "the first") {
			t.Errorf("%s: the audit log has %q as the earlier state", path, before)
		}
	}
}
