package ui

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

// startUIWithSideLimits starts a gateway to which one user of acme has sent 20 requests.
func startUIWithSideLimits(t *testing.T) *ui {
	return startUIWith(t, strings.NewReplacer(
		"standard: {requests: 1000, per: 1h}", `standard:
    limits:
      - {requests: 1000, per: 1h}
      - {name: trial, requests: 7, per: 1h, mode: shadow}
      - {name: user, by: subject, requests: 20, per: 1h, concurrent: 9}`,
		"{path: /api/*, service: items}", "{name: api, path: /api/*, service: items, limit: {requests: 3, mode: shadow}}",
	).Replace(uiConfig))
}

func TestUIPreviewsAndTriesALimit(t *testing.T) {
	t.Parallel()
	u := startUIWithSideLimits(t)
	cli.Says(t, 0, nil, "tenant", "set", "acme", "--name", "Acme Inc", "-c", u.Config)
	p := u.open(t, "/ui/tiers")
	p.Sees("Shadow limits would have rejected", "Acme Inc", "7 requests per hour, tier standard", "route api")
	p.Accessible()
	browser.Picture(t, p, "tiers-shadow")

	p.Click("Edit standard")
	p.Sees("Usage cannot tell whom 1000 an hour would hit")
	p.Fill("Requests", "9")
	p.Sees("9 an hour would have hit at least 1 tenant")
	p.Accessible()
	browser.Picture(t, p, "tiers-preview")
	p.Choose("Window", "per minute")
	p.Sees("Usage cannot tell whom 9 per 1m would hit")
	p.Click("Save")
	p.Sees("9 per minute")

	p.Click("Edit trial of standard")
	p.Fill("Requests", "8")
	p.Sees("8 an hour would have hit at least 1 tenant")
	p.Accessible()
	browser.Picture(t, p, "tiers-shadow-dialog")
	p.Click("Save")
	p.Sees("8 per hour")

	p.Click("Edit user of standard")
	p.Fill("Requests", "21")
	p.Sees("it is not kept for each user")
	p.Click("Save")
	p.Sees("21 per hour, 9 concurrent, for each user")
	cli.Says(t, 0, []string{`"mode": "shadow"`}, "tier", "get", "standard", "-o", "json", "-c", u.Config)

	p.Click("Add limit to premium")
	p.Fill("Name", "each")
	p.Choose("Counts", "Each user and API key")
	p.Choose("Mode", "Shadow")
	p.Fill("Requests", "55")
	p.Click("Save")
	p.Sees("55 per hour, for each user")
	cli.Says(t, 0, []string{`"mode": "shadow"`}, "tier", "get", "premium", "-o", "json", "-c", u.Config)

	p.Click("Edit each of premium")
	p.Choose("Mode", "Enforce")
	p.Fill("Requests", "56")
	p.Click("Save")
	p.Sees("56 per hour, for each user")
	if out, _ := cli.Combined(t, "tier", "get", "premium", "-c", u.Config); strings.Contains(out, "shadow") {
		t.Errorf("the limit is not enforced: %s", out)
	}

	other := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "other"}))
	id := u.Client(t).Get("/api/items", other).Header.Get("X-Request-Id")
	testkit.Await(t, "the shadow limits have judged the request", func() bool {
		out, _ := cli.Combined(t, "explain", id, "-c", u.Config)
		return strings.Contains(out, "would have admitted it")
	})
	visit(p, "/ui/requests/"+id)
	p.Sees("would have admitted it")

	visit(p, "/ui/routes/api")
	p.Sees("3 per hour in shadow mode", "Shadow limits would have rejected", "Acme Inc")
}

func TestAPreviewNamesATenantWithCredits(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, "requests: 1000,", "requests: 20,", 1))
	cli.Says(t, 0, nil, "tenant", "credit", "create", "acme", "--limit", "tenant", "--amount", "1", "--reason", "gift",
		"-c", u.Config)
	set := []string{"tier", "set", "standard", "--requests", "9", "--dry-run", "-c", u.Config}
	cli.Says(t, 0, []string{"only tenants with a raise or credits", "acme, which has credits for now"}, set...)
	out, code := cli.Combined(t, append(set, "--limit", "trial", "--mode", "shadow")...)
	if code != 0 || strings.Contains(out, "used up") {
		t.Errorf("a shadow limit should limit nobody: exit %d: %s", code, out)
	}
	p := u.open(t, "/ui/tiers")
	p.Click("Edit standard")
	p.Fill("Requests", "9")
	p.Sees("has credits for now")
}

func TestUIKeepsALimitThatAReloadHasAdded(t *testing.T) {
	t.Parallel()
	u := startUIWithSideLimits(t)
	cli.Says(t, 0, nil, "tenant", "set", "acme", "--requests", "900", "-c", u.Config)
	p := u.open(t, "/ui/tiers")
	p.Click("Edit standard")
	p.Fill("Requests", "9")
	p.Sees("affects 1 active tenant", "leaves out 1 tenant")
	out, _ := cli.Combined(t, "tier", "set", "standard", "--requests", "9", "--dry-run", "-c", u.Config)
	if both := out + p.Text(); strings.Contains(both, "used up") {
		t.Errorf("a tenant with its own quota counts as limited: %s", both)
	}

	const added = "- {name: lower, by: subject, requests: 5, per: 1h, mode: shadow}\n      - {name: user"
	text := string(must.Get(os.ReadFile(u.Config)))
	testkit.WriteTemplate(t, u.Config, strings.Replace(text, "- {name: user", added, 1), nil)
	cli.Says(t, 0, nil, "reload", "-c", u.Config)
	p.Click("Save")
	p.Sees("has changed since you opened it")
	p.Click("Cancel")
	p.Sees("5 per hour, for each user")

	visit(p, "/ui/tenants/acme")
	p.Has("Edit user")
	if browser.Eval[bool](p, `document.querySelector('[aria-label="Edit lower"]') !== null`) {
		t.Error("the page offers a size for the trial of an enforced limit")
	}
}

func TestUINamesAndFreesAUserWhoHitsTheLimit(t *testing.T) {
	t.Parallel()
	u := startUIWithSideLimits(t)
	user := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "acme"}))
	send := func() *testkit.Response { return u.Client(t).Get("/api/items", user) }
	wantPolicy := func(want string) {
		t.Helper()
		if got := send().Header.Get("RateLimit-Policy"); got != want+`"tenant";q=1000;w=3600` {
			t.Errorf("got the limits %s, want %sthe quota", got, want)
		}
	}
	id := send().Want(http.StatusTooManyRequests).Header.Get("X-Request-Id")

	p := u.open(t, "/ui/requests/"+id)
	p.Sees("One user of acme exceeded the limit for each user", "0 of 20 remaining for this user")
	browser.Picture(t, p, "request-user-limit")
	p.Click("Raise limit…")
	p.Fill("Reason", "an import")
	p.Click("Raise")
	p.Sees("The limit is now raised to 40 per hour")
	wantPolicy(`"user";q=40;w=3600, `)
	p.Click("End raise")
	p.Click("End now")
	p.Sees("The limit is now 20 per hour")

	visit(p, "/ui/tenants/acme")
	p.Sees("rejected by the limit for each user", "Users who hit their limit", "auth0|demo", "7 requests per hour")
	p.Accessible()
	browser.Picture(t, p, "tenant-users")

	p.Click("Edit user")
	p.Choose("Each user gets", "A custom limit")
	p.Fill("Requests per hour", "77")
	p.Accessible()
	p.Click("Save")
	p.Sees("77 per hour", "custom limit")
	wantPolicy(`"user";q=77;w=3600, `)

	p.Click("Edit user")
	p.Choose("Each user gets", "No limit")
	p.Click("Save")
	p.Sees("no limit for each user")
	wantPolicy("")

	p.Click("Edit user")
	p.Choose("Each user gets", "The tier's limit")
	p.Click("Save")
	p.Sees("20 per hour, 9 concurrent for each user")
	wantPolicy(`"user";q=20;w=3600, `)
}
