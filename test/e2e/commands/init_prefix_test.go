package commands

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/testkit"
	"sluice/test/internal/expect"
)

func TestAFurtherServiceIsReachedBelowItsPrefix(t *testing.T) {
	t.Parallel()
	apps := filepath.Join(testkit.Root(t), "test/testdata")
	for _, rootPath := range []string{"", "/billing"} {
		f := newInitFolder(t)
		f.must("", "init", f.service, "--issuer", f.provider.URL(), "--audience", f.provider.Audience())
		billing := testkit.StartASGI(t, apps, "prefixes:billing", "--root-path", rootPath).URL
		if rootPath != "" {
			said, _ := f.run("", "init", billing, "--prefix", "/other")
			expect.Parts(t, said, "write --prefix /billing")
		}
		said := f.must("", "init", billing, "--prefix", "/billing")
		if strings.Contains(said, "--root-path") != (rootPath == "") || strings.Contains(said, "Warning") {
			t.Errorf("with the root path %q, init says: %s", rootPath, said)
		}
		f.edit("api-billing.yaml", `# (validate|capacity):`, "$1:")
		g := f.serve("ADMIN_ORG=ours")
		awaitMetricLine(t, g, `sluice_openapi_operations{service="billing"} 6`)
		client := g.Client(t)
		token := func(tenant string) testkit.Option {
			claims := issuer.Claims{Tenant: tenant, Permissions: []string{"platform:admin"}}
			return testkit.Bearer(issuertest.Token(t, f.provider, claims))
		}
		customer := token("acme")

		client.Get("/items", customer).Want(http.StatusOK)
		r := client.Get("/billing/invoices/", customer).Want(http.StatusOK)
		if left := r.Header.Get("X-RateLimit-Remaining"); left != "998" {
			t.Errorf("after a request to each service, the tenant has %s left", left)
		}
		client.Get("/billing/health").Want(http.StatusOK)
		for _, path := range []string{"/billing/invoices/", "/billing/docs", "/billing/openapi.json"} {
			client.Get(path).Want(http.StatusUnauthorized)
			client.Get(path, customer).Want(http.StatusOK)
		}
		for _, path := range []string{"/billing/admin/refund", "/billing/ADMIN/refund"} {
			client.Get(path, customer).Want(http.StatusForbidden)
		}
		client.Get("/billing/billing/admin/refund", customer).Want(http.StatusBadRequest)
		client.Get("/billing/admin/refund", token("ours")).Want(http.StatusOK)
		invalid := client.Get("/billing/number?n=x", customer).Want(http.StatusUnprocessableEntity)
		expect.Parts(t, string(invalid.Body), "request_id") // the gateway has rejected it
		form := testkit.Body("multipart/form-data; boundary=b", []byte("--b\r\nContent-Disposition: form-data; "+
			"name=\"file\"; filename=\"a.txt\"\r\n\r\n"+strings.Repeat("a", 2<<20)+"\r\n--b--\r\n"))
		client.Do(http.MethodPut, "/billing/blob/2027/a.txt", customer, form).Want(http.StatusOK)

		expect.Parts(t, client.Get("/billing/invoices", customer).Header.Get("Location"), "/billing/invoices/")
		if rootPath != "" {
			expect.Parts(t, client.Get("/billing/latest", customer).Header.Get("Location"), "/billing/number")
			expect.Parts(t, string(client.Get("/billing/docs", customer).Body), "/billing/openapi.json")
		}
	}
}
