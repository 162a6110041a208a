package admin

import (
	"strings"
	"testing"

	"sluice/node/admin/api"
)

func TestADeletionNamesTheExceptionsThatStay(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, id := range []string{"acme", "globex"} {
		expect(t, send(t, s, "PUT", "/api/v1/tenants/"+id, asOperator, `{"name":"A customer"}`), 201)
		rule := `{"tenant":"` + id + `","mode":"detect","reason":"they test"}`
		expect(t, send(t, s, "PUT", "/api/v1/security-rules/lab-"+id, asAdmin, rule), 201)
		allowance := `{"target":"tenant=` + id + `","for":"1h","reason":"a load test"}`
		expect(t, send(t, s, "POST", "/api/v1/allowances", asOperator, allowance), 201)
	}
	w := ask(t, s, "DELETE", "/api/v1/tenants/acme", asAdmin)
	expect(t, w, 204)
	got := strings.Join(w.Header()[api.WarningHeader], " ")
	if !strings.Contains(got, "lab-acme") || !strings.Contains(got, "tenant=acme") || strings.Contains(got, "globex") {
		t.Errorf("the warnings are %q", got)
	}
}
