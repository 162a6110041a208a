package docs

import (
	"encoding/json"
	"os"
	"os/exec"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit/long"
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
