package commands

import (
	"cmp"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/expect"
)

// initFolder is a folder in which a user runs init, for a service that responds with the tenant.
type initFolder struct {
	t            *testing.T
	dir, service string
	provider     *issuertest.Issuer
}

const adviceDocument = `{"openapi": "3.1.0", "paths": {"/items": {"get": ` + securedOperation + `},
	"/orgs/{id}/admin/a": {"get": ` + securedOperation + `}, "/prices": {"get": {}}}}`

func newInitFolder(t *testing.T) *initFolder {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/openapi.json" {
			io.WriteString(w, adviceDocument)
			return
		}
		io.WriteString(w, r.Header.Get("X-Tenant-ID"))
	}))
	t.Cleanup(service.Close)
	return &initFolder{t, t.TempDir(), service.URL, issuertest.Start(t, issuer.Options{})}
}

func (f *initFolder) run(input string, args ...string) (said string, err error) {
	cmd := exec.Command(testkit.Sluice(f.t), args...)
	cmd.Dir = f.dir
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (f *initFolder) must(input string, args ...string) string {
	f.t.Helper()
	said, err := f.run(input, args...)
	if err != nil {
		f.t.Fatalf("%v: %v: %s", args, err, said)
	}
	return said
}

func (f *initFolder) edit(file, pattern, replacement string) {
	f.t.Helper()
	path := filepath.Join(f.dir, file)
	text, expression := must.Get(os.ReadFile(path)), regexp.MustCompile(pattern)
	if !expression.Match(text) {
		f.t.Fatalf("%s is not in:\n%s", pattern, text)
	}
	must.Do(os.WriteFile(path, expression.ReplaceAll(text, []byte(replacement)), 0o600))
}

// set adds or replaces a setting of the issuer.
func (f *initFolder) set(setting string) {
	key, _, _ := strings.Cut(setting, ":")
	f.edit("api.yaml", `(?m)^      `+key+`:.*\n|\z`, "")
	f.edit("api.yaml", `- issuer:.*\n`, "${0}      "+setting+"\n")
}

// serve starts a gateway with the folder's files, and runs their tests. The provider has the keys of every issuer.
func (f *initFolder) serve(env ...string) *testkit.Gateway {
	f.set("jwks_url: " + f.provider.JWKSURL())
	config := "include: [" + f.dir + "/api.yaml, " + f.dir + `/api-*.yaml]
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
node: {data_dir: "{{.Dir}}/data"}
`
	g := testkit.StartGatewayWith(f.t, testkit.Command{Env: env}, config, nil)
	f.must("", "reload", "-c", g.Config)
	return g
}

type tokenClaims = map[string]any

// token returns one of Auth0 without an organization or permissions, which the claims then change.
func (f *initFolder) token(changes ...tokenClaims) string {
	extra := tokenClaims{"permissions": nil, "azp": "web", "sub": "ada"}
	for _, claims := range changes {
		maps.Copy(extra, claims)
	}
	return issuertest.Token(f.t, f.provider, issuer.Claims{Extra: extra})
}

func TestInitsAdviceAboutATokenLeadsToItsTenantAndItsStaff(t *testing.T) {
	t.Parallel()
	const entra = "https://login.microsoftonline.com/"
	role := []string{"platform:admin"}
	for name, c := range map[string]struct {
		claims       tokenClaims
		named        bool        // init gets --issuer and --audience
		refusal      string      // init says this for the token, and is then run again
		cured        tokenClaims // how the tokens then change
		says         string
		set, env     string
		command      string
		caller       tokenClaims // how the caller differs from the user who ran init
		path, tenant string
		quota        string
	}{
		"--issuer": {claims: tokenClaims{"tenant_id": "acme"}, named: true, says: "change tenant_claim",
			set: "tenant_claim: tenant_id"},
		"several claims": {claims: tokenClaims{"tenant_id": "acme", "organization_id": "eu"},
			says: "has: organization_id tenant_id", set: "tenant_claim: tenant_id"},
		"another spelling": {claims: tokenClaims{"org_id": "eu", "company": tokenClaims{"id": "acme"}},
			says: "has: company.id", set: "tenant_claim: company.id"},
		"Cognito's attribute": {claims: tokenClaims{"custom:tenantId": "acme"}, says: "custom:tenantId is not used",
			set: "tenant_claim: custom:tenantId"},
		"a machine": {claims: tokenClaims{"sub": "web@clients"}, says: "tenant set TENANT --add-client CLIENT",
			command: "tenant set acme --add-client web"},
		"a tier's claim": {claims: tokenClaims{"org_id": "acme", "level": "premium"}, says: "set tier_claim",
			set: "tier_claim: level", quota: "5000"},
		"a tier's command": {claims: tokenClaims{"org_id": "acme"}, says: "tenant set TENANT --tier premium",
			command: "tenant set acme --tier premium", quota: "5000"},
		"a customer in Entra's directory": {claims: tokenClaims{"iss": "https://d.ciamlogin.com/d/v2.0", "tid": "d"},
			says: "EACH USER IS A TENANT", tenant: "ada"},
		"Entra's other directories": {claims: tokenClaims{"iss": entra + "d/v2.0", "tid": "d"},
			says: "to tid, and the variable ISSUER to " + entra + "{tenantid}/v2.0",
			set:  "tenant_claim: tid", env: "ISSUER=" + entra + "{tenantid}/v2.0",
			caller: tokenClaims{"iss": entra + "acme/v2.0", "tid": "acme"}},

		"Entra's staff": {claims: tokenClaims{"iss": entra + "d/v2.0", "tid": "d", "org_id": "acme"},
			caller: tokenClaims{"roles": role}, path: "/admin/a"},
		"Keycloak's staff": {claims: tokenClaims{"iss": "https://sso.example/realms/a", "organization": []string{"acme"}},
			caller: tokenClaims{"realm_access": tokenClaims{"roles": role}}, path: "/admin/a"},
		"Cognito's staff": {claims: tokenClaims{"iss": "https://cognito-idp.eu-west-1.amazonaws.com/a", "org_id": "acme"},
			named: true, caller: tokenClaims{"cognito:groups": role}, path: "/admin/a"},
		"Okta's staff": {claims: tokenClaims{"org_id": "acme", "scp": role}, says: "set permissions_claim",
			set: "permissions_claim: scp", path: "/admin/a"},

		"Keycloak without a mapper": {
			claims:  tokenClaims{"iss": "https://sso.example/realms/a", "aud": "broker", "org_id": "acme"},
			refusal: "add an audience mapper", cured: tokenClaims{"aud": []string{"broker", "api"}},
			caller: tokenClaims{"aud": "api"}},
		"Clerk without an origin": {
			claims:  tokenClaims{"aud": nil, "azp": nil, "scope": nil, "fva": []int{7, -1}, "o": tokenClaims{"id": "acme"}},
			refusal: "add the claim aud", cured: tokenClaims{"aud": "api"}},
		"several APIs": {claims: tokenClaims{"aud": []string{issuer.DefaultAudience, "b"}, "org_id": "acme"},
			refusal: "use --issuer and --audience", named: true},
		"an ID token": {claims: tokenClaims{"nonce": "n", "org_id": "acme"},
			refusal: "use --issuer and --audience", named: true},
		"several tenants": {claims: tokenClaims{"organization": []string{"a", "b"}, "home": "acme"},
			refusal: "--audience and correct tenant_claim", named: true, set: "tenant_claim: home"},
		"an audience with braces": {claims: tokenClaims{"aud": "{a}", "org_id": "acme"},
			refusal: "--audience and correct audience", named: true, set: `audience: "{a}"`},
		"an issuer that is no URL": {claims: tokenClaims{"iss": "shop", "org_id": "acme"},
			refusal: "correct issuer and add jwks_url", named: true, env: "ISSUER=shop"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newInitFolder(t)
			args := []string{"init", f.service, "--token", "-"}
			if c.refusal != "" {
				said, _ := f.run(f.token(c.claims), args...)
				expect.Parts(t, said, c.refusal)
			}
			if c.named {
				url, _ := c.claims["iss"].(string)
				if !strings.HasPrefix(url, "https:") {
					url = f.provider.URL()
				}
				args = []string{"init", f.service, "--issuer", url, "--audience", f.provider.Audience()}
			}
			expect.Parts(t, f.must(f.token(c.claims, c.cured), args...), c.says)
			if c.set != "" {
				f.set(c.set)
			}
			g := f.serve(append(strings.Fields(c.env), "ADMIN_ORG=acme")...)
			if c.command != "" {
				f.must("", append(strings.Fields(c.command), "-c", g.Config)...)
			}
			token := testkit.Bearer(f.token(c.claims, c.cured, c.caller))
			r := g.Client(t).Get(cmp.Or(c.path, "/items"), token).Want(http.StatusOK)
			quota := r.Header.Get("X-RateLimit-Limit")
			if string(r.Body) != cmp.Or(c.tenant, "acme") || quota != cmp.Or(c.quota, "1000") {
				t.Errorf("the token gets the tenant %s and the quota %s", r.Body, quota)
			}
		})
	}
}

func TestInitsAdviceAboutItsFileCanBeFollowed(t *testing.T) {
	t.Parallel()
	f := newInitFolder(t)
	expect.Parts(t, f.must(f.token(), "init", "--token", "-"),
		"run init again with that token and --force", "run init again with its URL or file, and --force")

	must.Do(os.WriteFile(filepath.Join(f.dir, "document.json"), []byte(adviceDocument), 0o600))
	token := f.token(tokenClaims{"org_id": "acme", "tier": "gold"})
	expect.Parts(t, f.must(token, "init", "document.json", "--token", "-", "--force"), "Add your own tiers to tiers",
		"add openapi: {url: PATH, undocumented: pass}", "Uncomment the routes", "delete its line from x-customers")
	f.edit("api.yaml", `(?m)^tiers:\n`, "${0}  gold: {requests: 7, per: 1h}\n")
	f.edit("api.yaml", `  api:\n`, "${0}    openapi: {url: /openapi.json, undocumented: pass}\n")
	f.edit("api.yaml", `# (- \{)`, "$1")
	f.edit("api.yaml", `.*\|\| .*/orgs/.*\n`, "")

	g := f.serve("SERVICE_URL=" + f.service)
	awaitMetricLine(t, g, `sluice_openapi_operations{service="api"} 3`)
	client := g.Client(t)
	r := client.Get("/items", testkit.Bearer(token)).Want(http.StatusOK)
	if quota := r.Header.Get("X-RateLimit-Limit"); string(r.Body) != "acme" || quota != "7" {
		t.Errorf("the token gets the tenant %s and the quota %s", r.Body, quota)
	}
	client.Get("/prices").Want(http.StatusOK)
	client.Get("/orgs/1/admin/a", testkit.Bearer(token)).Want(http.StatusForbidden)
}

func TestInitsAdviceAdmitsSeveralStaffWhereEachUserIsATenant(t *testing.T) {
	t.Parallel()
	f := newInitFolder(t)
	expect.Parts(t, f.must(f.token(), "init", f.service, "--token", "-"), `allow: 'tenant in ["SUB", "SUB"]'`)
	f.edit("api.yaml", `allow: 'tenant == .*'`, `allow: 'tenant in ["ada", "bob"]'`)
	client := f.serve().Client(t)
	for user, want := range map[string]int{"ada": http.StatusOK, "bob": http.StatusOK, "eve": http.StatusForbidden} {
		token := f.token(tokenClaims{"sub": user, "permissions": []string{"platform:admin"}})
		client.Get("/admin/a", testkit.Bearer(token)).Want(want)
	}
}

func TestAMisspeltAdminRouteFailsTheTestsOfInit(t *testing.T) {
	t.Parallel()
	f := newInitFolder(t)
	f.must(f.token(), "init", f.service, "--token", "-")
	f.edit("api.yaml", "path: /admin/", "path: /admn/")
	if said, err := f.run("", "check"); err == nil || !strings.Contains(said, "GET /admin/any") {
		t.Errorf("check ends with %v: %s", err, said)
	}
}
