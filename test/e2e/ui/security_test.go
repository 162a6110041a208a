package ui

import (
	"net/url"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

// TestUISecurity does the work of a security officer: exclude a rule after a false positive, ban a network, and make
// an address list. Text from a client is never treated as HTML.
func TestUISecurity(t *testing.T) {
	t.Parallel()
	u := startUI(t)
	const agent = `<img src=x onerror=alert(1)>`
	const attack = "/public/info?q=1%27%20OR%201=1--"
	id := u.Client(t).Get(attack, testkit.Header("User-Agent", agent)).Want(200).Header.Get("X-Request-Id")
	p := u.open(t, "/ui/requests?kind=attack&range=15m")
	p.Sees("/public/info", "200")
	p.Accessible()

	visit(p, "/ui/requests/"+id)
	p.Sees("SQL Injection Attack Detected via libinjection", "Detected, not blocked", agent, "Returned by the service")
	p.Accessible()
	p.Click("Exclude this rule…")
	p.Sees("this rule matched 1 request in this scope")
	p.Fill("Reason", "a forum about SQL "+agent)
	p.Accessible()
	p.Click("Exclude")
	p.Sees("Rule 941100 excluded")
	visit(p, "/ui/security?tab=rules")
	p.Sees("Excluded 941100", "a forum about SQL "+agent, "Matched in the last 24 hours")
	p.Accessible()
	api := testkit.NewClient(t, u.AdminURL)
	testkit.Await(t, "the exclusion is in force", func() bool {
		dryRun := map[string]any{"url": attack, "headers": map[string]string{"User-Agent": agent}}
		found := string(api.Post("/api/v1/waf:test", testkit.JSON(dryRun), testkit.Bearer(u.token)).Want(200).Body)
		return strings.Contains(found, "942100") && !strings.Contains(found, "941100")
	})

	visit(p, "/ui/security?tab=bans")
	p.Click("New ban")
	p.Fill("Target", "203.0.113.9/33")
	p.Click("Next")
	p.Sees("is not an address")
	p.Fill("Target", "203.0.113.9/24")
	p.Click("Next")
	p.Sees("203.0.113.0/24", "unsuccessful requests")
	p.Fill("Reason", "a scan")
	p.Click("Ban")
	p.Sees("In force on 1 of 1 node")
	p.Click("Done")
	p.Sees("a scan", "Repeated violations")
	p.Accessible()

	// The dialog shows the ban that exists, and another address does not get its end.
	p.Click("New ban")
	p.Fill("Target", "203.0.113.0/24")
	p.Click("Next")
	p.Fill("Reason", "again")
	p.Click("Ban")
	p.Sees("is banned already", "Reason: “a scan”")
	p.Accessible()
	browser.Picture(t, p, "ban-exists")
	p.Click("Cancel")
	p.Click("New exception")
	p.Fill("Target", "127.0.0.0/8")
	p.Click("Next")
	p.Has("Exempt")
	if length := browser.Eval[string](p, `document.querySelector("[name=for]").value`); length != "24h" {
		t.Errorf("the duration is %q, want 24h", length)
	}
	p.Click("Exempt")
	p.Click("Done")
	p.Click("New ban")
	p.Fill("Target", "127.0.0.1")
	p.Click("Next")
	p.Sees("The ban exception for 127.0.0.0/8 overrides this ban.", "of exempt callers")
	p.Fill("Reason", "in vain")
	browser.Picture(t, p, "ban-no-effect")
	p.Click("Ban")
	p.Sees("Ban created", "No effect")
	p.Click("Done")
	p.Click("Lift")
	p.Accessible()
	browser.Picture(t, p, "ban-lift")
	p.Click("Cancel")

	visit(p, "/ui/security?tab=lists")
	p.Click("New address list")
	p.Fill("Name", "scanners")
	p.Fill("Networks", "198.51.100.7, 2001:db8::/32")
	p.Fill("Reason", "ticket 7")
	p.Click("Save")
	p.Sees("scanners", "Deny", "ticket 7")
	p.Accessible()
	visit(p, "/ui/security?tab=events&event=ban_made")
	p.Sees("Ban created", "203.0.113.0/24")
	p.Accessible()
}

// One action on the page excludes the several rules that match a request, and one takes that back.
func TestUIFalseAlarm(t *testing.T) {
	t.Parallel()
	u := startUI(t)
	const text = "1' UNION SELECT password FROM users-- <script>alert(1)</script>"
	target := "/public/info?q=" + url.QueryEscape(text)
	u.Client(t).Get(target).Want(200)
	id := u.Client(t).Get(target).Want(200).Header.Get("X-Request-Id")
	isAttack := func() bool {
		dryRun := testkit.NewClient(t, u.AdminURL).Post("/api/v1/waf:test", testkit.JSON(map[string]any{"url": target}), testkit.Bearer(u.token))
		return strings.Contains(string(dryRun.Want(200).Body), `"attack": true`)
	}
	p := u.open(t, "/ui/requests?kind=attack&range=15m")
	p.Sees("/public/info", "200")
	visit(p, "/ui/requests/"+id)
	p.Sees(text)
	browser.Picture(t, p, "request-firewall")
	p.Click("Exclude rules…")
	p.Sees("these rules will skip", "rule 941100", "This request passes with these exclusions", "1 other request would have passed")
	p.Fill("Reason", "a forum about attacks")
	p.Accessible()
	p.Click("Exclude")
	p.Sees("Rules excluded")
	testkit.Await(t, "the rules are excluded", func() bool { return !isAttack() })
	p.Click("Undo")
	testkit.Await(t, "it is an attack again", isAttack)

	id = u.Client(t).Get("/public/.htaccess").Header.Get("X-Request-Id")
	visit(p, "/ui/requests?kind=attack&range=15m")
	p.Sees("/public/.htaccess")
	visit(p, "/ui/requests/"+id)
	p.Click("Exclude rules…")
	p.Sees("files such as /.env", "a route of its own")
	p.Accessible()
	browser.Picture(t, p, "exclude-path")
}
