package ui

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/issuers"
)

// markup would make the page report an error if it were not shown as text.
const markup = `<img src=x onerror="console.error(1)">`

// emergency is an admin at the page of a gateway.
type emergency struct {
	*ui
	*browser.Page
}

// TestUIEmergencyJobs does each job in the browser, and checks its effect on real requests.
func TestUIEmergencyJobs(t *testing.T) {
	t.Parallel()
	config := strings.Replace(uiConfig, "routes:\n", `waf: {mode: block, tenants: {lab: {mode: detect}}}
routes:
  - {name: login, path: /login, service: items, waf: {mode: block}}
  - {name: import, path: /import, service: items, auth: none, waf: {mode: detect}}
  - {name: search, path: /search, service: items, limit: {requests: 1, per: 1h}}
`, 1)
	u := startUIWith(t, config)
	e := &emergency{u, u.open(t, "/ui/")}
	e.bypassLimits(t)
	e.switchTheFirewall(t)
	e.showTheModesInForce(t)
	e.excludeATag(t)
	e.captureAPayload(t)
	e.pickATenantByName(t)
}

func (e *emergency) pickATenantByName(t *testing.T) {
	e.call(t, "PUT", "/tenants/org_7?create=true", map[string]string{"name": "hooli"})
	visit(e.Page, "/ui/bypasses")
	e.Click("Start bypass")
	e.Fill("Reason", "their migration")
	e.Fill("Tenant", "hool")
	e.Sees("org_7")
	e.Accessible()
	e.Click("hooli org_7")
	e.Sees("This is hooli.")
	e.Click("Bypass")
	e.Sees("Rate limits are bypassed for the tenant hooli.")
}

// call calls the admin API.
func (e *emergency) call(t *testing.T, method, path string, body any, options ...testkit.Option) *testkit.Response {
	options = append(options, testkit.Bearer(e.token))
	if body != nil {
		options = append(options, testkit.JSON(body))
	}
	return testkit.NewClient(t, e.AdminURL).Do(method, "/api/v1"+path, options...)
}

// awaitStatus waits until a request of acme gets the status.
func (e *emergency) awaitStatus(t *testing.T, target string, status int) {
	t.Helper()
	acme := testkit.Bearer(issuers.Token(t, e.issuer, issuer.Claims{Tenant: "acme"}))
	testkit.Await(t, fmt.Sprint(target, " gets ", status), func() bool {
		return e.Client(t).Get(target, acme).Status == status
	})
}

// closeToasts closes the toasts of earlier steps, so that Undo is that of the next one. Later toasts stay open, however
// slow the machine is.
func (e *emergency) closeToasts() {
	browser.Eval[any](e.Page, `document.querySelectorAll(".toast [aria-label=Close]").forEach(b => b.click());
		window.later ??= setTimeout.bind(window);
		window.setTimeout = (f, ms) => ms === 15000 ? 0 : later(f, ms); 0`)
}

// The service has no /search, so a request that passes the limit gets 404.
func (e *emergency) bypassLimits(t *testing.T) {
	e.awaitStatus(t, "/search", 429)
	visit(e.Page, "/ui/tenants/acme")
	e.closeToasts()
	e.Click("Bypass limits")
	e.Choose("Route", "search")
	e.Fill("Reason", markup)
	e.Accessible()
	browser.Picture(t, e.Page, "bypass-start")
	e.Click("Bypass")
	e.Sees("Rate limits are bypassed for the tenant acme on the route search.", markup)
	e.awaitStatus(t, "/search", 404)
	e.Click("Undo")
	e.Gone("Rate limits are bypassed")
	e.awaitStatus(t, "/search", 429)

	visit(e.Page, "/ui/bypasses")
	e.Click("Start bypass")
	e.Fill("Reason", "limits misconfigured")
	e.Choose("Duration", "15 minutes")
	e.Click("Bypass for everybody")
	e.Sees("Rate limits are bypassed for all requests.", "Started by")
	e.awaitStatus(t, "/search", 404)
	e.closeToasts()
	browser.Picture(t, e.Page, "bypasses")
	e.Click("End")
	e.Click("End now")
	e.Sees("No bypasses", "Bypass ended")
	e.awaitStatus(t, "/search", 429)
	e.closeToasts()
}

var injection = "/public/info?q=" + url.QueryEscape("1' OR 1=1--")

// setMode fills in the dialog, and does not submit it.
func (e *emergency) setMode(mode, reason string) {
	e.closeToasts()
	e.Click("Change mode")
	e.Choose("Mode", mode)
	e.Fill("Reason", reason)
}

func (e *emergency) switchTheFirewall(t *testing.T) {
	const off, detect = "Off: inspect nothing", "Detect: only report attacks"
	// Rules of one scope apply in the order of their names, so a new rule would lose against this one.
	before := object{"mode": "block", "threshold": 4, "reason": "strict"}
	e.call(t, "PUT", "/security-rules/zz", before).Want(201)
	isAsBefore := func() bool {
		var now struct {
			Items []struct {
				Name, Mode, Reason string
				Threshold          int
			}
		}
		e.call(t, "GET", "/security-rules", nil).JSON(&now)
		return fmt.Sprint(now.Items) == "[{zz block strict 4}]"
	}
	e.awaitStatus(t, injection, 403)

	visit(e.Page, "/ui/security?tab=rules")
	e.setMode(off, markup)
	e.Sees("Changes from block to off", "Stays block, because another setting takes precedence: login",
		"Tenants with their own mode keep it: lab", "Security rules do not expire.")
	e.Accessible()
	browser.Picture(t, e.Page, "firewall-mode")
	e.Click("Apply")
	e.Sees("The firewall is off for all routes", "does not expire", markup, "Mode off, threshold 4")
	e.awaitStatus(t, injection, 200)
	browser.Picture(t, e.Page, "firewall-rules")
	e.Click("Undo")
	e.Gone("The firewall is off")
	testkit.Await(t, "the rule is as before", isAsBefore)
	e.awaitStatus(t, injection, 403)

	// The banner is on other pages, too, and restores the rule after several changes and a reload of the page.
	e.setMode(detect, "false positives")
	e.Click("Apply")
	e.Sees("The firewall only reports attacks for all routes")
	e.setMode(off, "still slow")
	e.Click("Apply")
	e.Sees("The firewall is off for all routes")
	e.Go("/ui/routes")
	e.Sees("The firewall is off for all routes", "off, by the rule zz")
	e.closeToasts()
	e.Click("Restore mode")
	e.Sees("goes back to block")
	browser.Picture(t, e.Page, "firewall-restore")
	e.Click("Restore")
	e.Gone("The firewall is off")
	testkit.Await(t, "the rule is as before", isAsBefore)

	// It does not bring back a threshold that was changed meanwhile.
	for _, rule := range []object{
		{"mode": "block", "threshold": 100, "reason": "strict"},
		{"mode": "off", "threshold": 4, "reason": "slow"},
	} {
		e.call(t, "PUT", "/security-rules/zz", rule, testkit.Header("If-Match", "*")).Want(200)
	}
	e.Go("/ui/routes")
	e.Sees("The firewall is off for all routes")
	e.closeToasts()
	e.Click("Restore mode")
	e.Click("Restore")
	e.Gone("The firewall is off")
	testkit.Await(t, "the mode is as before, with the new threshold", isAsBefore)

	if audit := string(e.call(t, "GET", "/audit?limit=1", nil).Body); !strings.Contains(audit, "Restored the mode") {
		t.Errorf("the audit log lacks the reason: %s", audit)
	}
	e.call(t, "DELETE", "/security-rules/zz", nil).Want(204)
}

// showTheModesInForce compares the page with the gateway, for rules that override the file and each other.
func (e *emergency) showTheModesInForce(t *testing.T) {
	rules := map[string]object{
		"all":         {"mode": "detect"},
		"a-by-name":   {"mode": "off", "route": "search"},
		"b-by-path":   {"mode": "block", "route": "/search"},
		"as-the-file": {"mode": "detect", "route": "import"},
		"lab":         {"mode": "detect", "tenant": "lab"},
		"acme-login":  {"mode": "off", "tenant": "acme", "route": "login"},
	}
	for name, rule := range rules {
		rule["reason"] = "because of " + name
		e.call(t, "PUT", "/security-rules/"+name+"?create=true", rule).Want(201)
	}
	modeOf := func(path, tenant string) string {
		var verdict struct{ Mode string }
		e.call(t, "POST", "/waf:test", object{"url": path, "tenant": tenant}).Want(200).JSON(&verdict)
		return verdict.Mode
	}
	e.Go("/ui/security?tab=rules")
	e.Sees("The firewall only reports attacks for all routes",
		"The firewall is off for the tenant acme on the route login.", "mode applies nowhere")
	banner := browser.Eval[string](e.Page, `document.querySelector(".emergencies").innerText`)
	if strings.Count(banner, "because of") != 2 {
		t.Errorf("the banner has rules that lower nothing: %s", banner)
	}
	browser.Picture(t, e.Page, "firewall-many")
	visit(e.Page, "/ui/routes")
	e.Sees("block, by the rule b-by-path")
	for _, path := range []string{"/login", "/import", "/search", "/api/*"} {
		testkit.Eventually(t, testkit.Timeout, func() error {
			cell := browser.Eval[string](e.Page, fmt.Sprintf(`[...document.querySelectorAll("tr")]
				.find(r => r.querySelector("a")?.innerText === %q).cells[7].innerText`, path))
			if want := modeOf(path, ""); !strings.HasPrefix(cell, want) {
				return fmt.Errorf("the page says %q for %s, and the gateway %s", cell, path, want)
			}
			return nil
		})
	}
	testkit.Await(t, "the gateway agrees with the banner", func() bool { return modeOf("/login", "acme") == "off" })
	for name := range rules {
		e.call(t, "DELETE", "/security-rules/"+name, nil).Want(204)
	}
}

func (e *emergency) excludeATag(t *testing.T) {
	e.awaitStatus(t, injection, 403)
	e.Go("/ui/security?tab=rules")
	e.closeToasts()
	e.Click("New exclusion")
	e.Fill("Rule ID or tag", "attack-sql")
	e.Fill("Argument", "other")
	e.Fill("Reason", "a forum about SQL")
	e.Click("Exclude")
	e.Sees("No rule of the firewall has the tag attack-sql.")
	browser.Picture(t, e.Page, "firewall-exclusion")
	e.Fill("Rule ID or tag", "attack-sqli")
	e.Click("Exclude")
	e.Sees("Excluded attack-sqli in other for all requests")
	e.closeToasts()
	e.Click("Edit")
	e.Fill("Argument", "q")
	e.Click("Exclude")
	e.Sees("Excluded attack-sqli in q for all requests")
	e.awaitStatus(t, injection, 200)
	e.Click("Undo")
	e.Sees("Excluded attack-sqli in other for all requests")
	e.awaitStatus(t, injection, 403)
}

func (e *emergency) captureAPayload(t *testing.T) {
	visit(e.Page, "/ui/captures")
	e.Click("Start capture")
	e.Choose("Route", "import")
	e.Fill("Status", "four hundred")
	e.Fill("Reason", "ticket 4711")
	e.Click("Capture")
	e.Sees(`“Status” is "four hundred"`)
	browser.Picture(t, e.Page, "capture-start")
	e.Fill("Status", "4xx")
	e.Click("Capture")
	e.Sees("Logging the payloads of the route import with status 4xx. Ends in ")
	e.closeToasts()

	const secret = "correct horse battery"
	body := testkit.Body("application/json", []byte(`{"note":"<script>console.error(1)</script>","password":"`+secret+`"}`))
	testkit.Await(t, "a request is captured", func() bool {
		e.Client(t).Post("/import?page=2", body, testkit.Header("X-Note", markup)).Want(404)
		return strings.Contains(string(e.call(t, "GET", "/logs/payload", nil).Body), "/import")
	})
	visit(e.Page, "/ui/tiers")
	visit(e.Page, "/ui/captures")
	browser.Picture(t, e.Page, "captures")
	e.Click("POST /import")
	sent := []string{"POST /import?page=2", "X-Note: " + markup, "<script>console.error(1)</script>", `{"detail":"Not Found"}`}
	e.Sees(sent...)
	if strings.Contains(e.Text(), secret) {
		t.Error("the page shows a password")
	}
	e.Accessible()
	browser.Picture(t, e.Page, "capture-payload")
	e.Resize(browser.Phone)
	if browser.Eval[bool](e.Page, `document.documentElement.scrollWidth > innerWidth`) {
		t.Error("the payload is wider than a phone")
	}
	e.Resize(browser.Desktop)
	e.Click("Explain this request")
	e.Sees(append(sent, "The node gw-1 handled this request.")...)
	browser.Picture(t, e.Page, "request-payload")

	visit(e.Page, "/ui/captures")
	e.Click("End")
	e.Click("End capture")
	e.Sees("No capture is running")
}
