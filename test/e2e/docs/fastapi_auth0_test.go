package docs

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/issuers"
	"sluice/test/internal/tutorial"
)

// TestFastAPIAndAuth0Organizations follows the page with a local issuer, and then checks the promises of its prose.
func TestFastAPIAndAuth0Organizations(t *testing.T) {
	t.Parallel()
	page := string(must.Get(os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/fastapi-auth0.md"))))
	promises := string(must.Get(os.ReadFile("testdata/fastapi-auth0-promises.md")))

	auth0 := issuers.Start(t)
	placeholders := map[string]string{"https://YOUR-DOMAIN.auth0.com/": auth0.URL(), "YOUR-OWN-ORG-ID": "org_staff"}
	for placeholder, claims := range runActions(t, page) {
		placeholders[placeholder] = issuers.Token(t, auth0, issuer.Claims{Extra: claims})
	}
	everyCommand := func(string) bool { return true }
	tutorial.Run(t, page+promises, placeholders, everyCommand)
}

// runActions runs the Auth0 Actions of the page in Node, and returns the claims of each token by its placeholder.
func runActions(t *testing.T, page string) map[string]map[string]any {
	t.Helper()
	long.Needs(t, "node")
	var script string
	for _, action := range regexp.MustCompile("(?s)```js\n(.*?)```").FindAllStringSubmatch(page, -1) {
		script += action[1]
	}
	script += string(must.Get(os.ReadFile("testdata/auth0-claims.js")))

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
