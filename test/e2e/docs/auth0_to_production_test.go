package docs

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/expect"
	"sluice/test/internal/production"
	"sluice/test/internal/tutorial"
)

// deployment is where the two guides lead: the production example with the api.yaml of sluice init, in front of two
// instances of the Auth0 guide's service.
type deployment struct {
	*production.Example
	t         *testing.T
	instances []*testkit.Service
}

// TestTheProductionGuideContinuesFromAuth0 follows both guides from an empty folder to three nodes. Production has
// another issuer than development.
func TestTheProductionGuideContinuesFromAuth0(t *testing.T) {
	t.Parallel()
	first := repositoryFile(t, auth0Guide)
	second, installation, _ := strings.Cut(repositoryFile(t, "docs/guides/production.md"), "\n## Install\n")

	home := t.TempDir()
	d := &deployment{Example: production.New(t, filepath.Join(home, "production")), t: t}
	d.startService(fencedText(first, "python"))
	environment := filepath.Join(t.TempDir(), "environment")
	d.Write(environment, d.Environment(repositoryFile(t, "examples/production/environment")))

	placeholders := auth0Placeholders(t, first)
	placeholders["YOUR-CHECKOUT"] = testkit.Root(t)
	placeholders["EMPTY-FOLDER"] = home
	placeholders["EDITED-ENVIRONMENT"] = environment
	page := console("$ cd 'EMPTY-FOLDER'") + first + console("$ kill $(jobs -p); wait") + withStepsOfProse(t, second)
	tutorial.Run(t, page, placeholders, everyCommand)

	d.checkInstalledFiles(installation)
	d.Install()
	testkit.Await(t, "sluice status lists three nodes", func() bool {
		out, _ := d.Cmd(d.Nodes[0], "status").CombinedOutput() // it fails while it knows of a problem
		return len(regexp.MustCompile(`(?m)^\W*gw-\d.*\bready\b`).FindAll(out, -1)) == 3
	})

	d.sendRealToken(installation)
	client := d.Balanced(productionClient)
	client.Get("/items", testkit.Bearer(placeholders["YOUR-ACCESS-TOKEN"])).Want(http.StatusUnauthorized)
	d.checkAdminPath(client)
	client.Get("/items?q=%27+OR+1%3D1--", d.As("org_attacker")).Want(http.StatusForbidden)
	d.sendAnonymousRequests()
	d.spendQuota(client)
	d.checkServiceLog()
}

func console(lines ...string) string { return "\n```console\n" + strings.Join(lines, "\n") + "\n```\n" }

// withStepsOfProse adds commands to the production guide for the steps that it gives in words.
func withStepsOfProse(t *testing.T, guide string) string {
	t.Helper()
	for words, commands := range map[string]string{
		"In `api.yaml`, uncomment `burst`, `capacity` and `validate`": console(
			`$ sed -i -E 's/# (burst|capacity|validate):/\1:/' api.yaml`,
			`$ grep -cE '^ *(burst|capacity|validate):' api.yaml`, "3"),
		"In the file `environment`, write your addresses": console("$ cp 'EDITED-ENVIRONMENT' environment"),
		"Add your API's certificate chain and key":        selfSigned(""),
	} {
		expect.Parts(t, guide, words)
		guide = strings.Replace(guide, words, commands+words, 1)
	}
	// Advice and some warnings do not change the exit code.
	return guide + console(
		"$ sluice check --production --env-file machines/gw-1/environment machines/gw-1/sluice.yaml 2>&1 | "+
			`awk '/warning|Optional/ { print; n++ } END { print n+0, "found" }'`,
		"0 found")
}

// selfSigned returns the step that makes the API's certificate for the environment with this suffix.
func selfSigned(suffix string) string {
	return console("$ openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=" +
		production.Host + " -addext subjectAltName=DNS:" + production.Host +
		" -out api" + suffix + ".pem -keyout api-key" + suffix + ".pem")
}

func (d *deployment) startService(mainPy string) {
	dir := d.t.TempDir()
	d.Write(filepath.Join(dir, "main.py"), mainPy)
	for range 2 {
		d.instances = append(d.instances, testkit.StartASGI(d.t, dir, "main:app", "--access-log"))
	}
	d.Values["SERVICE_URL"] = d.instances[0].URL + "," + d.instances[1].URL
	d.Values["DEDICATED_URL"] = "unused"
}

// checkInstalledFiles checks that the guide's commands, which need a machine of their own, leave out no file of a node.
func (d *deployment) checkInstalledFiles(installation string) {
	machines := filepath.Join(d.Dir, "machines")
	var installed []string
	for word := range strings.FieldsSeq(fencedText(installation, "sh")) {
		installed = append(installed, must.Get(filepath.Glob(filepath.Join(machines, word)))...)
	}
	for _, file := range must.Get(filepath.Glob(filepath.Join(machines, "gw-1/*"))) {
		if !slices.Contains(installed, file) {
			d.t.Errorf("the guide does not install %s", file)
		}
	}
}

// sendRealToken runs the guide's request after the installation. Its curl connects to HAProxy, whatever the host is.
func (d *deployment) sendRealToken(installation string) {
	request := fencedText(installation, "console")
	expect.Parts(d.t, request, "curl ", "$TOKEN")
	page := console(
		"$ TOKEN=REAL-TOKEN",
		`$ curl() { command curl --noproxy '*' --connect-to ::BALANCER --cacert 'CERTIFICATE' "$@"; }`,
		strings.TrimSpace(request))
	tutorial.Run(d.t, page, map[string]string{
		"REAL-TOKEN":  d.Token(issuer.Claims{Tenant: "org_first", Subject: "auth0|first"}),
		"BALANCER":    d.Values["PUBLIC_ADDRESS"],
		"CERTIFICATE": filepath.Join(d.Dir, "api.pem"),
	}, everyCommand)
}

func (d *deployment) checkAdminPath(client *testkit.Client) {
	admin := func(tenant string) testkit.Option {
		permissions := map[string]any{"permissions": []string{"platform:admin"}}
		return testkit.Bearer(d.Token(issuer.Claims{Tenant: tenant, Subject: "auth0|admin", Extra: permissions}))
	}
	client.Get("/admin/report", admin(production.AdminOrg)).Want(http.StatusOK)
	client.Get("/admin/report", d.As(production.AdminOrg)).Want(http.StatusForbidden)
	client.Get("/admin/report", admin("org_customer")).Want(http.StatusForbidden)
}

// anonymousPaths are the service's handlers, FastAPI's own, and spellings that begin like the open path.
var anonymousPaths = []string{
	"/items", "/admin/report", "/docs", "/redoc", "/openapi.json", "/", "/items/", "//items", "/your/webhook",
	"/health", "/health/x", "/health/../items", "/health%2F..%2Fitems", "/health/%2e%2e/admin/report",
}

// sendAnonymousRequests uses an address for each path, so that a ban for one path cannot hide that another is open.
func (d *deployment) sendAnonymousRequests() {
	for i, path := range anonymousPaths {
		client := d.Balanced(fmt.Sprint("127.0.2.", i+1))
		for _, method := range []string{"GET", "HEAD", "POST", "OPTIONS"} {
			client.Do(method, path+"?anonymous",
				testkit.Header("X-Tenant-ID", production.AdminOrg), testkit.Header("X-Auth-Subject", "forged"))
		}
	}
}

// spendQuota sends a tenant's requests through all nodes until 20 have been rejected for its quota. With the burst
// limit, that takes at least 18 s.
func (d *deployment) spendQuota(client *testkit.Client) {
	tenant := d.As("org_counted")
	served, rejected := 0, 0
	for rejected < 20 && served <= 1000 {
		response := client.Get("/items?counted", tenant)
		switch {
		case response.Status == http.StatusOK:
			served++
		case response.Status != http.StatusTooManyRequests:
			d.t.Fatalf("after %d requests: %d %s", served, response.Status, response.Body)
		case strings.Contains(string(response.Body), `"limit":1000,`):
			rejected++
		default:
			time.Sleep(200 * time.Millisecond) // as a client does that has hit the burst limit
		}
	}
	if served != 1000 {
		d.t.Errorf("the tenant has got %d requests, want 1000", served)
	}
	client.Get("/items", d.As("org_other")).Want(http.StatusOK)
}

// checkServiceLog judges by what uvicorn has logged.
func (d *deployment) checkServiceLog() {
	logs := func() string { return d.instances[0].Process.Output() + d.instances[1].Process.Output() }
	counted := func() int { return strings.Count(logs(), "/items?counted") }
	testkit.Await(d.t, "the service has logged the tenant's requests", func() bool { return counted() >= 1000 })
	if counted() != 1000 {
		d.t.Errorf("the service has got %d requests of the tenant, want 1000", counted())
	}
	got := regexp.MustCompile(`\w+ \S*\?anonymous`).FindAllString(logs(), -1)
	slices.Sort(got)
	if want := []string{"GET /health?anonymous", "HEAD /health?anonymous"}; !slices.Equal(got, want) {
		d.t.Errorf("the service has got the anonymous requests %q, want %q", got, want)
	}
}

// fencedText joins the page's blocks of one language.
func fencedText(page, language string) string {
	var text strings.Builder
	for _, block := range regexp.MustCompile("(?sm)^```"+language+"\n(.*?)^```").FindAllStringSubmatch(page, -1) {
		text.WriteString(block[1])
	}
	return text.String()
}

func repositoryFile(t *testing.T, path string) string {
	return string(must.Get(os.ReadFile(filepath.Join(testkit.Root(t), path))))
}
