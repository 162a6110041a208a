package ui

import (
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

// TestUIOffersWhatEachRoleMayDo checks that a page offers a change only to roles that may make it. The tests of the
// admin API check that the gateway refuses it to others.
func TestUIOffersWhatEachRoleMayDo(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, `admin: {address: "{{.Admin}}"}`,
		`admin: {address: "{{.Admin}}", oidc: {issuer: "{{.Issuer}}", client_id: sluice-ui, audience: https://sluice.example/admin}}`, 1))
	lowered := testkit.JSON(object{"mode": "off", "reason": "an incident"})
	testkit.NewClient(t, u.AdminURL).Do("PUT", "/api/v1/security-rules/off", lowered, testkit.Bearer(u.token)).Want(201)
	roles := []string{"viewer", "operator", "admin"}
	offers := []struct{ path, button, role string }{
		{"/ui/tenants", "New tenant", "operator"},
		{"/ui/tenants/acme", "Change limits", "operator"},
		{"/ui/tenants/acme", "Raise temporarily", "operator"},
		{"/ui/tenants/acme", "Edit details", "operator"},
		{"/ui/tenants/acme", "Bypass limits", "operator"},
		{"/ui/tenants/acme", "Suspend", "operator"},
		{"/ui/tenants/acme?tab=keys", "New key", "admin"},
		{"/ui/tiers", "New tier", "admin"},
		{"/ui/keys", "New key", "admin"},
		{"/ui/routes", "Drain", "operator"},
		{"/ui/bypasses", "Start bypass", "operator"},
		{"/ui/captures", "Start capture", "operator"},
		{"/ui/security?tab=rules", "Change mode", "admin"},
		{"/ui/security?tab=rules", "New exclusion", "admin"},
		{"/ui/security?tab=rules", "Restore mode", "admin"},
		{"/ui/security?tab=bans", "New ban", "operator"},
		{"/ui/security?tab=lists", "New address list", "admin"},
		{"/ui/alerts?tab=silences", "New silence", "operator"},
		{"/ui/alerts?tab=rules", "New rule", "admin"},
	}
	for i, person := range []string{"vera", "otto", "ada"} {
		p := browser.Open(t, u.AdminURL+"/ui/")
		p.Allow(u.issuer.URL())
		p.Click("Continue with 127.0.0.1")
		browser.Follow(p, person)
		p.Has("Sign out")
		p.Sees("The firewall is off for all routes")
		for n, o := range offers {
			if n == 0 || o.path != offers[n-1].path {
				visit(p, o.path)
			}
			buttons := browser.Eval[[]string](p, `[...document.querySelectorAll("main button")].map(b => b.innerText.trim())`)
			want := slices.Index(roles, o.role) <= i
			if got := slices.Contains(buttons, o.button); got != want {
				t.Errorf("%s, %s: button %q is shown: %t, want %t; the buttons are %q", roles[i], o.path, o.button, got, want, buttons)
			}
		}
	}
}
