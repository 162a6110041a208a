package ui

import (
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

// A ban of an address rejects a request before its tenant is known. The operator sees it at the tenant all the same.
func TestUIShowsThatATenantMeetsABan(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, "/api/*, service: items", "/api/*, service: items, strip: /api", 1))
	must := func(args ...string) string {
		t.Helper()
		out, code := cli.Combined(t, append(args, "-c", u.Config)...)
		if code != 0 {
			t.Fatalf("%v: exit %d: %s", args, code, out)
		}
		return out
	}
	acme := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "acme"}))
	u.Client(t).Get("/api/health", acme).Want(200)
	must("ban", "create", "198.51.100.7", "--for", "1h", "--reason", "a stranger")
	if out := must("tenant", "get", "acme"); strings.Contains(out, "ban") {
		t.Errorf("with the ban of a stranger:\n%s", out)
	}

	must("ban", "create", "127.0.0.1", "subject=auth0|demo", "--for", "1h", "--reason", "a mistake")
	u.Client(t).Get("/api/health", acme).Want(403)
	const want = "requests meet a ban: subject=auth0|demo, 127.0.0.1"
	if out := must("tenant", "get", "acme"); !strings.Contains(out, want) {
		t.Errorf("tenant get does not say %q:\n%s", want, out)
	}
	p := u.open(t, "/ui/tenants/acme")
	p.Sees("meets a ban", want)
	p.Accessible()
	browser.Picture(t, p, "tenant-banned")
	p.Resize(browser.Phone)
	p.Accessible()
}
