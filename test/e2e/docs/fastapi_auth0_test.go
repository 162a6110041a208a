package docs

import (
	"encoding/json"
	"os"
	"os/exec"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/test/internal/expect"
	"sluice/test/internal/issuers"
	"sluice/test/internal/production"
	"sluice/test/internal/tutorial"
)

// TestFastAPIAndAuth0Organizations follows the page with a local issuer, and then checks the promises of its prose.
func TestFastAPIAndAuth0Organizations(t *testing.T) {
	t.Parallel()
	page := repositoryFile(t, auth0Guide)
	promises := string(must.Get(os.ReadFile("testdata/fastapi-auth0-promises.md")))
	tutorial.Run(t, page+promises, auth0Placeholders(t, page), everyCommand)
}

// Production serves no document here, from which sluice could learn the root. It has the root path that init has seen,
// and then one that init cannot see.
func TestTheAdminPathIsClosedWithAnyRootPath(t *testing.T) {
	t.Parallel()
	page := repositoryFile(t, auth0Guide)
	expect.Parts(t, page, "`--root-path /api` before you run `init`", "Avoid\n`FastAPI(root_path=\"/api\")`")
	placeholders := auth0Placeholders(t, page)
	mainPy := "```python\n" + fencedText(page, "python") + "```\n"
	const uvicorn = "$ python3 -m uvicorn main:app --port 8000 --root-path /api >service.log 2>&1 &"

	tutorial.Run(t, mainPy+console(
		`$ wait_for() { curl -fs -o /dev/null --retry 60 --retry-delay 1 --retry-all-errors "$1"; }`,
		"$ TOKEN=YOUR-ACCESS-TOKEN",
		uvicorn,
		"$ wait_for http://127.0.0.1:8000/health",
		`$ sluice init http://127.0.0.1:8000 --token - <<<"$TOKEN"`,
		"$ kill $(jobs -p); wait",
		`$ sed -i 's/FastAPI(/&openapi_url=None, /' main.py`,
		uvicorn,
		"$ wait_for http://127.0.0.1:8000/health",
		"$ sluice serve >sluice.log 2>&1 &",
		"$ wait_for http://127.0.0.1:8080/readyz",
		`$ status() { curl -s -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $TOKEN" 127.0.0.1:8080$1; }`,
		"$ echo $(status /api/items) $(status /api/admin/report) $(status /admin/report) $(status /api/api/admin/report)",
		"200 403 404 400",
		"$ kill $(jobs -p); wait",
		`$ sed -i 's|FastAPI(|&root_path="/v1", |' main.py`,
		"$ python3 -m uvicorn main:app --port 8000 >service.log 2>&1 &",
		"$ wait_for http://127.0.0.1:8000/health",
		"$ rm api.yaml sluice.yaml",
		`$ sluice init http://127.0.0.1:8000 --token - <<<"$TOKEN"`,
		"$ sluice serve >sluice.log 2>&1 &",
		"$ wait_for http://127.0.0.1:8080/readyz",
		"$ echo $(status /v1/items) $(status /v1/admin/report) $(status /v1%2Fadmin/report)",
		"200 403 403",
		"$ kill $(jobs -p); wait",
	), placeholders, everyCommand)
}

const auth0Guide = "docs/guides/fastapi-auth0.md"

func everyCommand(string) bool { return true }

// auth0Placeholders starts the issuer of development, and returns the reader's values for the page.
func auth0Placeholders(t *testing.T, page string) map[string]string {
	auth0 := issuers.Start(t)
	placeholders := map[string]string{
		"https://YOUR-DOMAIN.auth0.com/": auth0.URL(), "YOUR-OWN-ORG-ID": production.AdminOrg,
	}
	for placeholder, claims := range runActions(t, page) {
		placeholders[placeholder] = issuers.Token(t, auth0, issuer.Claims{Extra: claims})
	}
	return placeholders
}

// runActions runs the Auth0 Actions of the page in Node, and returns the claims of each token by its placeholder.
func runActions(t *testing.T, page string) map[string]map[string]any {
	t.Helper()
	long.Needs(t, "node")
	script := fencedText(page, "js") + string(must.Get(os.ReadFile("testdata/auth0-claims.js")))

	node := exec.CommandContext(t.Context(), "node", "-e", script)
	node.Stderr = t.Output()
	output, err := node.Output()
	if err != nil {
		t.Fatalf("run the Actions: %v", err)
	}
	var claims map[string]map[string]any
	if err := json.Unmarshal(output, &claims); err != nil {
		t.Fatalf("read the claims %s: %v", output, err)
	}
	return claims
}
