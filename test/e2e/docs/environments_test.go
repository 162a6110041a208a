package docs

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/expect"
	"sluice/test/internal/production"
	"sluice/test/internal/tutorial"
)

const billingApp = `
from fastapi import FastAPI

app = FastAPI(title="billing")


@app.get("/health")
@app.get("/invoices")
@app.post("/admin/refund")
async def billing():
    return "billing"
`

// TestASecondServiceStagingAndCI follows the guide, runs the example's workflow, and installs both environments.
func TestASecondServiceStagingAndCI(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "production")
	live := production.New(t, dir)
	staging := production.New(t, dir)
	staging.Suffix = ".staging"
	staging.Values["REDIS_IP"] = ""
	start := func(mainPy string) *testkit.Service {
		folder := t.TempDir()
		live.Write(filepath.Join(folder, "main.py"), mainPy)
		return testkit.StartASGI(t, folder, "main:app", "--access-log")
	}
	items := start(fencedText(repositoryFile(t, auth0Guide), "python"))
	billing := start(billingApp)

	edited := t.TempDir() // the reader's files with the values of each environment
	shipped := repositoryFile(t, "examples/production/environment")
	for _, e := range []*production.Example{live, staging} {
		e.Values["SERVICE_URL"] = items.URL
		e.Values["BILLING_URL"] = billing.URL
		e.Values["DEDICATED_URL"] = items.URL
	}
	live.Write(filepath.Join(edited, "live"), live.Environment(shipped))
	live.Write(filepath.Join(edited, "staging"), staging.Environment(shipped+"BILLING_URL=\n"))

	earlierGuides := console(
		"$ export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_{NAME,EMAIL}=reader",
		"$ sluice init http://127.0.0.1:8000 --issuer https://dev.example/ --audience dev",
		`$ cp -r "$SLUICE_REPO/examples/production" 'FOLDER'`,
		"$ cp api*.yaml 'FOLDER'; cd 'FOLDER'; cp 'EDITED/live' environment",
	) + selfSigned("")
	guide := repositoryFile(t, "docs/guides/environments.md")
	const prose = "Write staging's addresses and services into the copy"
	expect.Parts(t, guide, prose)
	guide = strings.Replace(guide, prose, console("$ cp 'EDITED/staging' environment.staging")+selfSigned(".staging"), 1)
	tutorial.Run(t, earlierGuides+guide+console(
		`$ echo "secrets in git: $(git ls-files | grep -cE 'machines|pem')"`, "secrets in git: 0",
	), map[string]string{
		"FOLDER": dir, "EDITED": edited,
		"http://127.0.0.1:8000": items.URL, "http://127.0.0.1:8001": billing.URL, "http://10.0.0.10:8001": billing.URL,
	}, everyCommand)

	checkWorkflow(t, dir)

	live.Install()
	staging.Install()
	tester := staging.As("org_tester")
	staging.Balanced(productionClient).Get("/billing/invoices", tester).Want(http.StatusOK)
	client := live.Balanced(productionClient)
	client.Get("/items", tester).Want(http.StatusUnauthorized)
	client.Get("/billing/invoices", tester).Want(http.StatusUnauthorized)
	live.Nodes[0].Operator.Get("/api/v1/tenants", testkit.Bearer(live.AdminToken())).Want(http.StatusOK)
	live.Nodes[0].Operator.Get("/api/v1/tenants", testkit.Bearer(staging.AdminToken())).Want(http.StatusUnauthorized)

	checkAdminHandlers(t, live, items, billing)
	checkOneQuota(t, live)
}

// checkWorkflow runs the commands of the example's workflow in a clone of the repository, after each of some edits.
func checkWorkflow(t *testing.T, repository string) {
	var workflow struct {
		Jobs struct {
			Check struct{ Steps []struct{ Run string } }
		}
	}
	must.Do(yaml.Unmarshal([]byte(repositoryFile(t, "examples/production/.github/workflows/check.yaml")), &workflow))
	// These lines stand for GitHub's runner, and for the archive of make dist.
	runner := `export RUNNER_TEMP=$PWD GITHUB_PATH=$PWD/path SLUICE_ARCHIVE=file://$PWD/archive
		mkdir -p sluice-1/bin; ln -s "$SLUICE" sluice-1/bin/sluice; tar -czf archive sluice-1; touch path
		git clone -q '` + repository + `' clone; cd clone`
	var steps string
	for _, step := range workflow.Jobs.Check.Steps {
		steps += "\n" + `PATH=$(tr '\n' : <"$GITHUB_PATH")$PATH` + "\n" + step.Run
	}
	for edit, want := range map[string]string{
		"": "",
		"sed -i '/path:/s|/admin/|/admn/|' api.yaml":         "expected the route /admin/*",
		"sed -i '/path:/s|/admin/|/admn/|' api-billing.yaml": "expected the route /billing/admin/*",
		"sed -i /^BILLING_URL/d environment.staging":         "BILLING_URL is not set",
	} {
		out, err := exampleCopy{t: t, dir: t.TempDir()}.run(runner + "\n" + edit + steps)
		if (err == nil) != (want == "") || !strings.Contains(out, want) {
			t.Errorf("after %q, the workflow ends with %v, and prints\n%s\nwant %q", edit, err, out, want)
		}
	}
}

// checkAdminHandlers judges by what uvicorn has logged. Each spelling has an address and a tenant of its own, so that
// a ban cannot hide an open one.
func checkAdminHandlers(t *testing.T, e *production.Example, items, billing *testkit.Service) {
	admin := func(tenant string) testkit.Option {
		permissions := map[string]any{"permissions": []string{"platform:admin"}}
		return testkit.Bearer(e.Token(issuer.Claims{Tenant: tenant, Subject: "auth0|" + tenant, Extra: permissions}))
	}
	for i, request := range []string{
		"GET /admin/report", "GET /billing/../admin/report", "GET /%61dmin/report",
		"POST /billing/admin/refund", "POST /billing//admin/refund", "POST /billing/%61dmin/refund",
		"POST /billing/admin%2Frefund", "POST /billing%2Fadmin/refund", "POST /billing/health/../admin/refund",
	} {
		method, path, _ := strings.Cut(request, " ")
		client := e.Balanced(fmt.Sprint("127.0.2.", i+1))
		client.Do(method, path+"?customer", admin(fmt.Sprint("org_customer", i)))
		client.Do(method, path+"?customer")
	}
	client := e.Balanced(productionClient)
	client.Get("/admin/report?staff", admin(production.AdminOrg)).Want(http.StatusOK)
	client.Do("POST", "/billing/admin/refund?staff", admin(production.AdminOrg)).Want(http.StatusOK)
	for _, service := range []*testkit.Service{items, billing} {
		service.Process.WaitOutput(`\?staff`, testkit.Timeout)
		if log := service.Process.Output(); strings.Contains(log, "?customer") {
			t.Errorf("a customer has reached a service:\n%s", log)
		}
	}
}

// checkOneQuota calls both services in turn, until the nodes have rejected 20 requests.
func checkOneQuota(t *testing.T, e *production.Example) {
	client := e.Balanced(productionClient)
	tenant := e.As("org_counted")
	paths := []string{"/items", "/billing/invoices"}
	served, rejected := 0, 0
	for rejected < 20 && served <= 1000 {
		response := client.Get(paths[(served+rejected)%2], tenant)
		if response.Status == http.StatusOK {
			served++
			continue
		}
		response.Want(http.StatusTooManyRequests)
		rejected++
	}
	if served != 1000 {
		t.Errorf("both services together have served %d requests of the tenant, want 1000", served)
	}
}
