package ui

import (
	"fmt"
	"path/filepath"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/browser"
	"sluice/test/internal/issuers"
)

// TestUIListsAHundredThousandTenants: the list has pages and a search, so its size does not matter.
func TestUIListsAHundredThousandTenants(t *testing.T) {
	long.Only(t, "large")
	t.Parallel()
	dir := t.TempDir()
	manyTenants(t, filepath.Join(dir, "sluice.db"))
	u := &ui{issuer: issuers.Start(t)}
	u.Gateway = testkit.StartGateway(t, uiConfig, map[string]any{
		"Dir": dir, "Upstream": "http://127.0.0.1:9", "Issuer": u.issuer.URL(),
	})
	u.readToken(t)
	u.Client(t).Get("/api/items", testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "acme"}))) // makes acme known; the status does not matter
	p := u.open(t, "/ui/tenants")
	p.Sees("100,001", "acme")
	if n := browser.Eval[int](p, `document.querySelectorAll("tbody tr").length`); n != 50 {
		t.Errorf("the page has %d rows", n)
	}
	p.Fill("ID or name", "Company 99999")
	p.Sees("tenant-099999")
	p.Gone("acme")
	p.Fill("ID or name", "")
	p.Sees("acme")
	p.Click("Tenant")
	p.Sees("tenant-000049")
	p.Click("Next")
	p.Sees("tenant-000099")
	p.Click("Previous")
	p.Sees("tenant-000049")

	// A tenant's page begins at its top, and the way back leads to the place in the list.
	at := browser.Eval[int](p, `scrollTo(0, 1e6), Math.round(scrollY)`)
	scrolled := func(want int) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			if y := browser.Eval[int](p, `Math.round(scrollY)`); max(y-want, want-y) > 100 {
				return fmt.Errorf("the page is scrolled by %d pixels, want %d", y, want)
			}
			return nil
		})
	}
	p.Click("Company 49")
	p.At("/ui/tenants/tenant-000049")
	scrolled(0)
	browser.Eval[any](p, `history.back(); 0`)
	p.At("/ui/tenants")
	scrolled(at)
}
