package ui

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// TestUISignsInByEachWay signs in with an identity provider, with the token and with a link, and checks what a role
// may do.
func TestUISignsInByEachWay(t *testing.T) {
	t.Parallel()
	issuer := issuers.Start(t)
	g := testkit.StartGateway(t, gateways.SignInConfig, map[string]any{"Issuer": issuer.URL()})

	// With the identity provider, which returns to the requested page.
	p := browser.Open(t, g.AdminURL+"/ui/alerts?tab=rules")
	p.Allow(issuer.URL())
	p.Accessible()
	p.Click("Continue with 127.0.0.1")
	browser.Follow(p, "vera")
	p.Sees("vera@sluice.example", "redis_down", "built in")
	if at := p.Address(); !strings.HasPrefix(at, "/ui/alerts?tab=rules") {
		t.Errorf("it returns to %s", at)
	}
	if strings.Contains(p.Text(), "New rule") {
		t.Error("a viewer is offered a change")
	}
	if status := browser.Eval[int](p, `fetch("/api/v1/config:reload", {method: "POST"}).then(r => r.status)`); status != 403 {
		t.Errorf("a viewer's change gets status %d", status)
	}
	p.Go("/ui/audit") // loads the page again
	p.Sees("vera@sluice.example", "Sign in")
	p.Click("Sign out")
	p.Has("Token")
	p.Sees("You are still signed in at 127.0.0.1")
	browser.Follow(p, "Sign out there")
	p.Sees("You have logged out of the demo's issuer")

	// As a person without a role.
	p.Go("/ui/")
	p.Click("Continue with 127.0.0.1")
	browser.Follow(p, "nick")
	p.Sees("nick@sluice.example is known to the provider, but has none of the roles", "You are still signed in at 127.0.0.1")

	// With the token.
	text, err := os.ReadFile(filepath.Join(g.Dir, "data/admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	p.Fill("Token", "wrong")
	p.Click("Sign in")
	p.Sees("The token is not one of an operator.")
	p.Fill("Token", strings.TrimSpace(string(text)))
	p.Press("\r")
	p.Sees("bootstrap (admin)")
	p.Click("Alerts")
	p.Click("Rules")
	p.Has("New rule")

	// With a link, which works once.
	link, code := cli.Combined(t, "ui", "-c", g.Config)
	if code != 0 {
		t.Fatalf("exit %d: %s", code, link)
	}
	browser.Open(t, strings.TrimSpace(link)).Sees("bootstrap (admin)")
	browser.Open(t, strings.TrimSpace(link)).Sees("This link has been used")

	// A sign-in that fails in another tab leaves the form of an ended session as it is.
	p.Go("/ui/bypasses")
	p.Click("Start bypass")
	p.Fill("Reason", "Incident 7")
	browser.Eval[int](p, `fetch("/api/v1/session", {method: "DELETE"}).then(r => r.status)`)
	p.Sees("Your session has ended")
	browser.Eval[any](p, `void (window.tab = open("/ui/signin?state=x&error=temporarily_unavailable"))`)
	testkit.Await(t, "the other tab has failed", func() bool {
		return browser.Eval[bool](p, `!!tab.document.body?.textContent.includes("temporarily_unavailable")`)
	})
	browser.Eval[any](p, `tab.close()`)
	p.Fill("Token", strings.TrimSpace(string(text)))
	p.Click("Sign in")
	p.Click("Bypass for everybody")
	p.Sees("Reason: “Incident 7”")
}
