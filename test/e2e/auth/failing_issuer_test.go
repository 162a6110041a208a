package auth

import (
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/issuer/providertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

const failingIssuerConfig = `
node: {data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: "{{.Audience}}"}]}
routes: [{path: /, respond: ok, auth: required}]
`

// The keys of an issuer outlast its outage, an upgrade and a restart.
func TestAnIssuerThatIsDownAtTheStartAndLater(t *testing.T) {
	t.Parallel()
	provider := issuertest.Start(t, issuer.Options{})
	provider.SetDown(true)
	vars := map[string]any{"Issuer": provider.URL(), "Audience": provider.Audience()}
	g := testkit.NewCluster(t, testkit.ClusterOptions{Config: failingIssuerConfig, Vars: vars}).Nodes[0]
	bearer := testkit.Bearer(issuertest.Token(t, provider, issuer.Claims{Tenant: "acme"}))
	client, admin := testkit.NewClient(t, g.URL), testkit.NewClient(t, g.AdminURL)
	wantUnavailable := func(bearer testkit.Option) {
		t.Helper()
		r := client.Get("/", bearer).Want(503)
		if !strings.Contains(string(r.Body), `/auth-unavailable"`) || r.Header.Get("Retry-After") != "5" {
			t.Errorf("%v %s", r.Header, r.Body)
		}
	}
	hasKeys := func() bool {
		return strings.Contains(string(admin.Get("/metrics").Body), "\nsluice_jwks_refreshed_timestamp_seconds{")
	}

	g.Start()
	g.WaitOutput(`(?s)not every issuer's keys are there yet.*"msg":"ready"`, testkit.Timeout) // ready only after the wait
	wantUnavailable(bearer)
	if hasKeys() || gateways.Metric(t, g, `sluice_auth_failures_total{method="jwt",reason="keys_unavailable"}`) != 1 {
		t.Error("the metrics do not show that the keys are missing")
	}
	testkit.Await(t, "the problem", func() bool { return strings.Contains(string(admin.Get("/readyz").Body), "issuers") })

	provider.SetDown(false)
	g.WaitOutput(`INFO.*key set is there now`, testkit.Timeout)
	client.Get("/", bearer).Want(200)
	if !hasKeys() {
		t.Error("the metrics do not show the keys")
	}
	must.Do(provider.Rotate())
	rotated := testkit.Bearer(issuertest.Token(t, provider, issuer.Claims{Tenant: "acme"}))
	testkit.Await(t, "the new key", func() bool { return client.Get("/", rotated).Status == 200 })
	g.WaitOutput(`INFO.*the issuer changed its keys`, testkit.Timeout)

	provider.SetDown(true)
	wantUnavailable(testkit.Bearer(issuertest.Token(t, provider, issuer.Claims{Header: map[string]any{"kid": "new"}})))
	gateways.Upgrade(t, g)
	client.Get("/", bearer, testkit.Header("Connection", "close")).Want(200)

	g.Stop()
	g.Start()
	client.Get("/", rotated).Want(200)
	g.WaitOutput(`WARN.*the saved key set is used`, testkit.Timeout)
}

const failingProviderConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
auth: {logins: {shop: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret}}}
routes: [{path: /, respond: ok, auth: required}]
`

func TestASessionOutlastsAProviderThatDoesNotRenewIt(t *testing.T) {
	t.Parallel()
	provider := providertest.Start(t)
	provider.Change(func(s *providertest.Settings) { s.TTL = 2 * time.Second })
	g := testkit.StartGateway(t, failingProviderConfig, map[string]any{"Issuer": provider.URL()})
	client, admin := g.Client(t), testkit.NewClient(t, g.AdminURL)
	cookie, _ := logInWithoutBrowser(t, client, "ada", "acme")
	session := testkit.Header("Cookie", cookie)

	provider.Change(func(s *providertest.Settings) { s.Down = true })
	testkit.Await(t, "the token expires", func() bool { return client.Get("/", session).Status != 200 })
	if page := client.Get("/", session, wantsPage).Want(503).Body; !strings.Contains(string(page), `href="/oauth2/login`) {
		t.Errorf("the page has no link to log in: %s", page)
	}
	testkit.Await(t, "the problem", func() bool { return strings.Contains(string(admin.Get("/readyz").Body), "logins") })
	for _, name := range []string{
		`sluice_sessions{application="shop"}`,
		`sluice_auth_failures_total{method="session",reason="not_renewed"}`,
		`sluice_session_events_total{application="shop",event="login"}`,
		`sluice_session_events_total{application="shop",event="renewal_failed"}`,
	} {
		if gateways.Metric(t, g, name) == 0 {
			t.Errorf("%s is 0", name)
		}
	}

	provider.Change(func(s *providertest.Settings) { s.Down = false })
	testkit.Await(t, "the renewal", func() bool { return client.Get("/", session).Status == 200 })
}
