package auth

import (
	"bytes"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// test/generated/access plays generated lives. These tests have what its model leaves out: limits, bills,
// commands and releases.

// command runs a command on the first node, and returns all that it prints.
func (p *portal) command(wantCode int, input string, args ...string) string {
	p.t.Helper()
	cmd := exec.Command(testkit.Sluice(p.t), append(args, "-c", p.nodes[0].Config)...)
	cmd.Stdin = strings.NewReader(input)
	output, _ := cmd.CombinedOutput()
	if code := cmd.ProcessState.ExitCode(); code != wantCode {
		p.t.Fatalf("sluice %v: exit code %d, want %d: %s", args, code, wantCode, output)
	}
	return string(output)
}

func wantParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

func TestARotatedKeyCountsAsItsHoldersAndKeepsItsOwnCount(t *testing.T) {
	t.Parallel()
	p := startPortal(t, 1, 10_000)
	ann, bob := p.user("acme", "ann", mayAll...), p.user("acme", "bob", mayAll...)
	key := p.makeKey(ann, object{"name": "app", "limit": object{"requests": 3, "per": "30d"}})
	p.client.Get("/search", key.sent()).Want(200)
	key = p.awaitKey(keyIn(p.call("POST", "/keys/"+key.ID+"/rotate", object{}, bob).Want(200)))
	wantParts(t, string(p.call("GET", "/keys", nil, ann).Body), `"created_by": "ann"`, `"rotated_by": "bob"`)

	// Each person may search twice.
	p.client.Get("/search", bob).Want(200)
	p.client.Get("/search", key.sent()).Want(200)
	p.client.Get("/search", key.sent()).Want(429)
	p.client.Get("/search", ann).Want(200)

	p.client.Get("/items/1", key.sent()).Want(200)
	request := p.client.Get("/items/1", key.sent()).Want(429).Header.Get("X-Request-Id")
	wantParts(t, p.command(0, "", "explain", request, "-o", "json"), `"key:`+key.ID+`"`)
}

func TestCommandsNameTheKeysThatAKeyHasMade(t *testing.T) {
	t.Parallel()
	p := startPortal(t, 1, 10_000)
	maker := p.makeKey(p.user("acme", "ann", mayAll...), object{"name": "leaked", "permissions": mayAll})
	child := p.makeKey(maker.sent(), object{"name": "of the finder"})
	wantParts(t, p.command(0, "", "ban", "create", "subject=ann", "--for", "1h", "--reason", "left"), maker.ID, child.ID)
	wantParts(t, p.command(0, "", "key", "get", child.ID), "banned. A ban of subject=ann applies until")
	p.command(0, "", "ban", "delete", "subject=ann")
	wantParts(t, p.command(0, "", "key", "rotate", maker.ID), "stay valid: "+child.ID, "--revoke-made")
	if said := p.command(0, "", "key", "rotate", maker.ID, "--revoke-made"); strings.Contains(said, "still accepted") {
		t.Errorf("the old text could make another key:\n%s", said)
	}
	testkit.Await(t, "the child is revoked", func() bool { return p.client.Get("/items/1", child.sent()).Status == 401 })
}

func TestCommandsKnowAMakerAsTenantAndSubject(t *testing.T) {
	t.Parallel()
	p := startPortalOn(t, "", 1, 10_000, "acme", "globex", "readers")
	maker := p.makeKey(p.user("acme", "ann", mayAll...), object{"name": "app", "permissions": mayAll})
	child := p.makeKey(maker.sent(), object{"name": "job"})
	rotated := p.makeKey(p.user("acme", "bob", mayAll...), object{"name": "taken over"})
	p.call("POST", "/keys/"+rotated.ID+"/rotate", object{}, p.user("acme", "ann", mayAll...)).Want(200)
	foreign := p.makeKey(p.user("globex", "ann", mayAll...), object{"name": "of a namesake"})

	said := p.command(0, "", "ban", "create", "subject=acme/ann", "--for", "1h", "--reason", "left")
	if strings.Contains(said, foreign.ID) {
		t.Errorf("the ban names the key of another tenant:\n%s", said)
	}
	for _, key := range []madeKey{maker, child, rotated} {
		wantParts(t, said, key.ID)
		wantParts(t, p.command(0, "", "key", "get", key.ID), "banned. A ban of subject=acme/ann applies until")
	}
	p.client.Get("/items/1", child.sent()).Want(403)
	p.client.Get("/items/1", foreign.sent()).Want(200)
}

func TestEndedKeysNeitherFillTheListNorPileUp(t *testing.T) {
	t.Parallel()
	const most = 8
	p := startPortal(t, 1, 10_000)
	ann := p.user("acme", "ann", mayAll...)
	maker := p.makeKey(ann, object{"name": "maker", "permissions": mayAll})
	// Each round makes keys with a permission that the maker then loses.
	for _, kept := range [][]string{mayAll[:3], mayAll[:2]} {
		for range most - 1 {
			p.call("POST", "/keys", object{"name": "child", "permissions": mayAll[len(kept):][:1]}, maker.sent()).Want(201)
		}
		p.call("POST", "/keys", object{"name": "one too many"}, ann).Want(409)
		p.call("PATCH", "/keys/"+maker.ID, object{"permissions": kept}, ann).Want(200)
	}
	p.call("POST", "/keys", object{"name": "new"}, ann).Want(201)
	list := p.call("GET", "/keys", nil, ann).Body
	if disabled := bytes.Count(list, []byte(`"state": "disabled"`)); disabled != most {
		t.Errorf("%d keys are disabled, want the last %d: %s", disabled, most, list)
	}
}

func TestNoKeyPreventsItsOwnRevocation(t *testing.T) {
	t.Parallel()
	const calls = 20
	p := startPortal(t, 1, calls)
	ann := p.user("acme", "ann", mayAll...)
	await := func(made *testkit.Response) madeKey { return p.awaitKey(keyIn(made.Want(201))) }
	poll := func(k madeKey) {
		for range calls {
			p.client.Get("/account/api/v1/limits", k.sent())
		}
		p.call("GET", "/limits", nil, k.sent()).Want(429)
	}
	maker := await(p.call("POST", "/keys", object{"name": "maker", "permissions": mayAll}, ann))
	child := await(p.call("POST", "/keys", object{"name": "child", "permissions": mayAll}, maker.sent()))
	poll(child)
	p.call("DELETE", "/keys/"+child.ID, nil, maker.sent()).Want(204)
	poll(maker)
	p.call("DELETE", "/keys/"+maker.ID, nil, ann).Want(204)
}

func TestADeletionRefillsNoQuotaAndEndsTheBill(t *testing.T) {
	t.Parallel()
	p := startPortal(t, 1, 10_000)
	ann := p.user("acme", "ann", mayAll...)
	day := (time.Now().UTC().Day()+13)%26 + 2 // not the 1st, and far from today
	p.operate("PATCH", "/tenants/acme?create=true", object{"name": "Clinics", "billing_id": "cus_1", "billing_day": day})
	hasDay := func() bool {
		return bytes.Contains(p.operate("GET", "/tenants/acme/usage", nil).Body, fmt.Appendf(nil, `"billing_day": %d`, day))
	}
	testkit.Await(t, "the billing day applies", hasDay)
	key := p.makeKey(ann, object{"name": "app"})
	for range 3 {
		p.client.Get("/items/former", key.sent()).Want(200)
	}
	rejected := p.client.Get("/ruled", key.sent()).Want(403).Header.Get("X-Request-Id")
	p.operate("POST", "/tenants/acme/credits", object{"id": "order-7", "limit": "tenant", "amount": 50, "reason": "paid"})
	testkit.Await(t, "the requests are counted", func() bool {
		return strings.Contains(p.command(0, "", "usage", "--from", since(), "-o", "invoice"), ",served,,requests,3,")
	})

	said := p.command(1, "tenants: {}", "config", "apply", "-f", "-", "--prune", "--force", "--dry-run")
	wantParts(t, said, "billing_id: cus_1", "API key "+key.ID, "credit order-7: what is left of 50")
	p.command(0, "tenants: {}", "config", "apply", "-f", "-", "--prune", "--force")
	deleted := time.Now()
	testkit.Await(t, "the deletion applies, and its second has passed", func() bool {
		return time.Now().Unix() > deleted.Unix() && p.client.Get("/account/nothing", key.sent()).Status == 401
	})

	if left := p.client.Get("/items/next", ann).Want(200).Header.Get("X-RateLimit-Remaining"); left != "996" {
		t.Errorf("after 4 requests of 1000 and a deletion, %s are left", left)
	}
	p.call("GET", "/requests/"+rejected, nil, ann).Want(404)
	for _, path := range []string{"/requests", "/usage?by=key"} {
		if r := p.call("GET", path, nil, ann).Want(200); bytes.Contains(r.Body, []byte(key.ID)) {
			t.Errorf("%s shows what the former customer did: %s", path, r.Body)
		}
	}
	p.operate("PATCH", "/tenants/acme", object{"name": "Rockets"})
	testkit.Eventually(t, testkit.Timeout, func() error {
		invoice := p.command(0, "", "usage", "--from", since(), "-o", "invoice")
		former := strings.Contains(invoice, ",acme,Clinics,cus_1,,,,,served,,requests,3,")
		if !former || !strings.Contains(invoice, ",acme,Rockets,,,,,,served,,requests,1,") {
			return fmt.Errorf("the invoice is:\n%s", invoice)
		}
		return nil
	})
}

func TestAReleasedNodeEndsWhatThisOneHasEnded(t *testing.T) {
	t.Parallel()
	binary := testkit.Released(t, testkit.LastRelease)
	p := startPortal(t, 1, 10_000)
	released := testkit.StartGatewayWith(t, testkit.Command{Path: binary}, `
node: {data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: the-operator-of-this-test}
store: {url: "sqlite://{{.Shared}}/sluice.db"}
auth: {api_keys: {}, issuers: [{issuer: "{{.Issuer}}", audience: api}]}
routes: [{path: /*, respond: ok, auth: required}]
`, map[string]any{"Shared": p.shared, "Issuer": p.provider.URL()})
	gets := func(status int, who testkit.Option, after string) {
		t.Helper()
		testkit.Await(t, after, func() bool { return released.Client(t).Get("/", who).Status == status })
	}
	ann := p.user("acme", "ann", mayAll...)
	maker := p.makeKey(ann, object{"name": "maker", "permissions": mayAll})
	child := p.makeKey(maker.sent(), object{"name": "child"})
	admin := testkit.NewClient(t, released.AdminURL)
	admin.Do("DELETE", "/api/v1/keys/"+maker.ID, testkit.Bearer("the-operator-of-this-test")).Want(204)
	p.call("POST", "/keys/"+child.ID+"/rotate", object{}, ann).Want(404) // the release has revoked it with its maker

	key := p.makeKey(ann, object{"name": "app"})
	p.call("POST", "/domains", object{"name": "api.example.com"}, ann).Want(201)
	p.operate("POST", "/tenants/acme/suspend", object{"reason": "unpaid"})
	gets(403, key.sent(), "the suspension")
	p.operate("DELETE", "/tenants/acme", nil)
	gets(401, key.sent(), "the deletion")
	released.Client(t).Get("/", ann).Want(403)
	p.operate("POST", "/tenants/acme/resume", nil)
	gets(200, ann, "the end of the suspension")
}

// since is a start that is before the test in every time zone, also at the turn of a month.
func since() string { return time.Now().AddDate(0, 0, -2).Format(time.DateOnly) }
