package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/expect"
	"sluice/test/internal/production"
	"sluice/test/internal/tutorial"
)

// apiSettings are the sections of a file that the Auth0 guide and the production example must agree on.
type apiSettings struct {
	Auth  struct{ Issuers []map[string]string }
	Tiers map[string]struct {
		Requests int
		Per      string
	}
	Services map[string]struct{ Health struct{ Path string } }
	Shared   map[string]any `yaml:"x-route"`
	Routes   []map[string]any
	WAF      struct{ Mode string }
	Logs     struct{ Access struct{ File string } }
}

// TestTheProductionGuideKeepsAllProtections compares the file that the guide leads to with its two sources: the page
// "FastAPI and Auth0 Organizations" and the production example.
func TestTheProductionGuideKeepsAllProtections(t *testing.T) {
	t.Parallel()
	earlier := auth0GuideSettings(t)
	example := parseAPISettings(t, repositoryFile(t, "examples/production/api.yaml"))
	guide := productionStepsBeforeInstall(t)
	got := parseAPISettings(t, exampleEditedByGuide(t, guide))
	rest := parseAPISettings(t, repositoryFile(t, "examples/production/sluice.yaml"))
	got.WAF, got.Logs = rest.WAF, rest.Logs

	delete(example.Shared, "service_for") // it goes with the service dedicated
	for _, route := range earlier.Routes {
		for key, value := range example.Shared {
			if route[key] == nil {
				route[key] = value
			}
		}
	}
	if diff := cmp.Diff(earlier.Routes, got.Routes); diff != "" {
		t.Errorf("want the Auth0 guide's routes with the example's shared settings (-want +got):\n%s", diff)
	}

	earlier.Auth.Issuers[0]["issuer"] = "${ISSUER}"
	earlier.Auth.Issuers[0]["audience"] = "${AUDIENCE}"
	if diff := cmp.Diff(earlier.Auth, got.Auth); diff != "" {
		t.Errorf("want the Auth0 guide's issuer (-want +got):\n%s", diff)
	}
	for name, want := range earlier.Tiers {
		if got.Tiers[name] != want {
			t.Errorf("the tier %s is %v, want %v", name, got.Tiers[name], want)
		}
	}
	if got.WAF != earlier.WAF {
		t.Errorf("waf.mode is %q, want %q", got.WAF.Mode, earlier.WAF.Mode)
	}
	if got.Logs.Access.File == "" {
		t.Error("the access log has no file")
	}
	expect.Parts(t, fencedText(guide, "python"), `@app.get("`+got.Services["items"].Health.Path+`")`)
}

// TestTheProductionGuideContinuesFromAuth0 follows the guide up to the installation. It starts no server.
func TestTheProductionGuideContinuesFromAuth0(t *testing.T) {
	t.Parallel()
	guide := productionStepsBeforeInstall(t)
	commands := fencedText(guide, "console")
	expect.Parts(t, commands, "./prepare", "sluice check --production", ": ready for production")

	issuer := auth0GuideSettings(t).Auth.Issuers[0]
	environment := strings.ReplaceAll(repositoryFile(t, "examples/production/environment"), "10.0.0.", "127.0.0.")
	environment += "ISSUER=" + strings.ReplaceAll(issuer["issuer"], "YOUR-", "") + "\nAUDIENCE=" + issuer["audience"] + "\n"
	dir := testkit.Example(t, "production", production.Files...)
	for name, text := range map[string]string{"environment": environment, "api.yaml": exampleEditedByGuide(t, guide)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	const before = `$ cd 'EXAMPLE-DIR'
$ openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=api.acme.example \
    -addext subjectAltName=DNS:api.acme.example -out api.pem -keyout api-key.pem
`
	// Advice and some warnings do not change the exit code.
	const after = `$ set -a; . machines/gw-1/environment
$ sluice check --production machines/gw-1/sluice.yaml 2>&1 | \
    awk '/warning|Optional|is missing/ { print; n++ } END { print n+0, "found" }'
0 found
`
	everyCommand := func(string) bool { return true }
	tutorial.Run(t, "```console\n"+before+commands+after+"```\n", map[string]string{"EXAMPLE-DIR": dir}, everyCommand)
}

func productionStepsBeforeInstall(t *testing.T) string {
	t.Helper()
	steps, _, ok := strings.Cut(repositoryFile(t, "docs/guides/production.md"), "\n## Install\n")
	if !ok {
		t.Fatal("the production guide has no section Install")
	}
	return steps
}

// exampleEditedByGuide returns the example's sluice.yaml after the guide's numbered steps.
func exampleEditedByGuide(t *testing.T, guide string) string {
	t.Helper()
	expect.Parts(t, guide, "Remove the service `dedicated`", "Remove `unqueued` too",
		"Replace the sections `x-route`, `routes` and `tests`")
	removed := regexp.MustCompile(`(?m)^  (dedicated|unqueued):.*\n(    .*\n)*`)
	replaced := regexp.MustCompile(`(?m)^(x-route|routes|tests):.*\n( .*\n)*`)
	file := removed.ReplaceAllString(repositoryFile(t, "examples/production/api.yaml"), "")
	return replaced.ReplaceAllString(file, "") + fencedText(guide, "yaml")
}

// auth0GuideSettings fails if the page has a setting that apiSettings lacks, since no test would notice its loss.
func auth0GuideSettings(t *testing.T) apiSettings {
	t.Helper()
	page := repositoryFile(t, "docs/guides/fastapi-auth0.md")
	decoder := yaml.NewDecoder(strings.NewReader(fencedText(page, "yaml")))
	decoder.KnownFields(true)
	var settings apiSettings
	if err := decoder.Decode(&settings); err != nil {
		t.Fatalf("read the settings of the Auth0 guide: %v", err)
	}
	return settings
}

func parseAPISettings(t *testing.T, file string) apiSettings {
	t.Helper()
	var settings apiSettings
	if err := yaml.Unmarshal([]byte(file), &settings); err != nil {
		t.Fatalf("%v in\n%s", err, file)
	}
	return settings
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
