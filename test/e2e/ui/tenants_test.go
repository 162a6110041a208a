package ui

import (
	"database/sql"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/tenant/store"
	"sluice/test/internal/browser"
	"sluice/test/internal/issuers"
)

func TestUIChangesATenant(t *testing.T) {
	t.Parallel()
	u := startUI(t)
	acme := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "acme"}))
	p := u.open(t, "/ui/tenants")
	p.Sees("acme")
	// User input is shown as text. If the page interpreted it, the browser would report an error or a request to
	// another host.
	const odd = `<img src=//example.com/x onerror=alert(1)>`
	p.Click("New tenant")
	p.Fill("ID", "globex")
	p.Fill("Name", odd)
	p.Click("Create")
	p.Sees(odd, "none since the nodes started")
	visit(p, "/ui/tenants")
	p.Sees("acme", "globex", odd)
	p.Accessible()
	p.Fill("ID or name", "acm")
	p.Gone("globex")
	p.Click("acme")
	p.Sees("active")
	p.Click("Traffic")
	p.Sees("/api/items")
	p.Click("Limits")
	p.Sees("No changes yet")
	p.Accessible()
	p.Click("All tenants")
	p.Click("New tenant")
	p.Fill("ID", "acme") // it has no settings, but sends requests
	p.Click("Create")
	p.Sees("exists already")
	p.Click("View or change this tenant")

	p.Click("Change limits")
	p.Fill("Requests", "5")
	p.Sees("New requests will be rejected until usage drops below 5.")
	p.Click("Save")
	p.Sees("Limits updated for acme", "Change tenant", "Limit › Requests 5", "quota used up")
	u.answers(t, acme, 429)
	p.Click("All tenants") // the list says the same
	p.Sees("globex", "quota used up")
	p.Click("acme")
	p.Click("Raise temporarily")
	p.Fill("Requests", "2.000") // as people write it in many countries
	p.Fill("Reason", "Import of orders")
	p.Click("Raise")
	p.Sees("2,000 per hour", "Import of orders")
	u.answers(t, acme, served)

	// The raise covers a lower quota. What is typed stays while the page follows another operator's change.
	p.Click("Change limits")
	p.Fill("Requests", "4")
	p.Sees("The quota will be 2,000 per hour while it is raised", "and then 4 per hour")
	p.Gone("will be rejected")
	browser.Picture(t, p, "tenant-preview")
	u.command(t, "tenant set acme --notes Late")
	p.Sees("Late", "and then 4 per hour")
	p.Click("Save")
	p.Sees("Somebody has changed this since you opened it")
	p.Click("Cancel")
	p.Click("Change limits")
	p.Fill("Requests", "4")
	p.Click("Save")
	p.Gone("while it is raised")

	// The session ends while a form is filled in. After the next sign-in, the form is sent.
	p.Click("Suspend")
	p.Has("Reason") // the field has the focus
	p.Press("Unpaid")
	browser.Eval[any](p, `fetch("/api/v1/session", {method: "DELETE"}).then(() => document.querySelector("dialog form").requestSubmit()); 0`)
	p.Sees("Your session has ended")
	p.Accessible()
	p.Fill("Token", u.token)
	p.Click("Sign in")
	p.Sees("Reason: Unpaid", "acme suspended")
	if !browser.Eval[bool](p, `document.querySelector(".toasts").getBoundingClientRect().right <= document.querySelector("main").getBoundingClientRect().left`) {
		t.Error("the notice covers a part of the page")
	}
	u.answers(t, acme, 403)
	p.Click("Resume")
	p.Sees("acme resumed")
	u.answers(t, acme, served)

	// Details have a dialog of their own, which leaves the limits alone.
	p.Click("Edit details")
	p.Fill("Name", "Acme Robotics")
	p.Fill("Notes", "Pays yearly")
	browser.Picture(t, p, "tenant-details")
	p.Click("Save")
	p.Sees("Details updated", "Acme Robotics", "Pays yearly", "custom quota")
}

func TestUIGivesKeysAndTiers(t *testing.T) {
	t.Parallel()
	u := startUI(t)
	p := u.open(t, "/ui/keys")
	p.Sees("No API keys yet")
	p.Click("New key")
	p.Fill("Tenant", "acme")
	p.Fill("Name", "Nightly export")
	p.Click("Create key")
	p.Sees("You cannot view it again")
	text := func() string {
		return browser.Eval[string](p, `document.querySelector("dialog .command code").textContent`)
	}
	first := text()
	u.answers(t, testkit.Bearer(first), served)
	p.Click("Done")
	p.Sees("You have not copied the key")
	p.Click("Done")
	p.Click("Nightly export")
	p.Sees("Recent requests", "active")
	p.Accessible()

	p.Click("Rotate")
	p.Choose("Current key expires", "in 1 hour")
	p.Click("Rotate")
	p.Sees("You cannot view it again")
	second := text()
	u.answers(t, testkit.Bearer(first), served)
	u.answers(t, testkit.Bearer(second), served)
	p.Click("Copy key")
	p.Click("Done")
	p.Sees("old key valid until")
	p.Click("Revoke")
	p.Click("Revoke")
	p.Sees("No API keys yet")
	u.answers(t, testkit.Bearer(second), 401)

	visit(p, "/ui/tiers")
	p.Sees("premium", "5,000 per hour", "configuration file")
	p.Accessible()
	p.Click("New tier")
	p.Fill("Name", "premium")
	p.Fill("Requests", "5")
	p.Click("Create")
	p.Sees("exists already", "premium has 5,000 per hour")
	p.Click("Edit this tier")
	p.Sees("Edit premium")
	p.Click("Cancel")
	p.Click("New tier")
	p.Fill("Name", "trial")
	p.Fill("Requests", "10")
	p.Fill("Burst rate", "2/s")
	browser.Picture(t, p, "tier-new")
	p.Click("Create")
	p.Sees("trial", "10 per hour, burst 2/s", "set by bootstrap")
	for typed, rate := range map[string]string{"1.000": "1000/s", "1.024/s": "1024/s", "2,5": "150/m"} {
		p.Click("Edit trial")
		p.Fill("Burst rate", typed)
		p.Click("Save")
		p.Sees("burst " + rate)
	}
	u.command(t, "tier set trial --burst 1.667/s")
	p.Sees("burst 1.667/s")
	p.Click("Edit trial")
	p.Fill("Requests", "11")
	p.Click("Save")
	p.Sees("11 per hour, burst 1.667/s")
	u.command(t, "tenant set acme --tier trial")
	p.Click("Remove trial")
	p.Sees("It cannot be removed. The tenant acme has this tier.")
	p.Press("\x1b")
	u.command(t, "tenant set acme --tier premium")
	p.Click("Remove trial")
	p.Click("Remove")
	p.Sees("trial removed")
}

// readToken reads the bootstrap token.
func (u *ui) readToken(t *testing.T) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(filepath.Dir(u.Config), "data/admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	u.token = strings.TrimSpace(string(text))
}

// served is the status of the service, which does not have the path.
const served = http.StatusNotFound

// answers waits until a request with the credential gets this status.
func (u *ui) answers(t *testing.T, credential testkit.Option, status int) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		r, err := u.Client(t).Try("GET", "/api/items", credential)
		if err == nil && r.Status != status {
			err = fmt.Errorf("the answer is %d, want %d", r.Status, status)
		}
		return err
	})
}

// manyTenants creates a database with 100,000 tenants.
func manyTenants(t *testing.T, file string) {
	t.Helper()
	s, err := store.Open(store.Options{URL: "sqlite://" + file})
	if err != nil {
		t.Fatal(err)
	}
	err = s.Record(t.Context(), store.Entry{Time: time.Now()}) // creates the tables
	s.Close()
	if err != nil {
		t.Fatal(err)
	}
	db, err := sql.Open("sqlite", file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec(`WITH RECURSIVE many(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM many WHERE n < 100000)
		INSERT INTO objects (kind, id, revision, body, updated_ms, updated_by, expires_ms)
		SELECT 'tenant', printf('tenant-%06d', n), n + 10, json_object('name', 'Company ' || n, 'tier', 'premium'),
			1790000000000, 'test', 0 FROM many;
		UPDATE sequence SET n = 200000`); err != nil {
		t.Fatal(err)
	}
}
