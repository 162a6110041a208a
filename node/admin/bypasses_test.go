package admin

import (
	"encoding/json"
	"strings"
	"testing"

	"sluice/node/admin/tenantapi"
)

func TestBypassesAreMadeOnceAndEnded(t *testing.T) {
	s, _ := newServer(t, new(bool))
	var made tenantapi.Bypass
	if err := json.Unmarshal([]byte(expect(t, send(t, s, "POST", "/api/v1/bypasses", asOperator, `{"tenant":"acme","for":"15m","reason":"incident 7"}`), 201)), &made); err != nil {
		t.Fatal(err)
	}
	if e := s.deps.Audit.(*journal).last(t); e.Kind != "bypass" || e.ID != made.ID || e.Reason != "incident 7" {
		t.Errorf("%+v", e)
	}
	if got := expect(t, ask(t, s, "GET", "/api/v1/bypasses", asViewer), 200); !strings.Contains(got, made.ID) {
		t.Error(got)
	}
	expect(t, ask(t, s, "DELETE", "/api/v1/bypasses/"+made.ID, asOperator), 204)
	expect(t, ask(t, s, "DELETE", "/api/v1/bypasses/"+made.ID, asOperator), 404)

	if got := faults(t, send(t, s, "POST", "/api/v1/bypasses", asOperator, `{"tenant":"acme","for":"15m","reason":" "}`)); got != "#/reason" {
		t.Errorf("a blank reason: %q", got)
	}

	again := func(who, path, body string, status int) (x struct{ ID string }) {
		t.Helper()
		w := with(t, s, "POST", path, who, body, "Idempotency-Key: once")
		if err := json.Unmarshal([]byte(expect(t, w, status)), &x); err != nil {
			t.Error(err)
		}
		return x
	}
	const bypass, silence = `{"tenant":"acme","for":"15m","reason":"incident 8"}`, `{"rule":"disk","for":"1h","reason":"x"}`
	first := again(asOperator, "/api/v1/bypasses", bypass, 201)
	if second := again(asOperator, "/api/v1/bypasses", bypass, 200); second != first || len(s.tenants.Bypasses.List()) != 1 {
		t.Errorf("the same call makes %v after %v", second, first)
	}
	if other := again(asAdmin, "/api/v1/bypasses", bypass, 201); other == first {
		t.Error("another operator's call is taken for the same")
	}
	again(asOperator, "/api/v1/bypasses", `{"tenant":"globex","for":"15m","reason":"incident 8"}`, 409)
	first = again(asOperator, "/api/v1/silences", silence, 201)
	again(asOperator, "/api/v1/silences", `{"rule":"disk","labels":{"node":"gw-1"},"for":"1h","reason":"x"}`, 409)
	if second := again(asOperator, "/api/v1/silences", silence, 200); second != first {
		t.Errorf("the same call makes %v after %v", second, first)
	}
}
