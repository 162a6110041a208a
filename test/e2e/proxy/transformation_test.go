package proxy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/issuers"
)

// TestTransformationsDoWhatTheManualSays runs each example of docs/guides/transformation.md as it is written: its
// configuration in sluice, its command with curl, and a service on FastAPI.
func TestTransformationsDoWhatTheManualSays(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/transformation.md"))
	if err != nil {
		t.Fatal(err)
	}
	examples := regexp.MustCompile("(?s)```yaml\nroutes:\n(.*?)```\n\n```console\n\\$ (.*?)\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if whole := strings.Count(string(page), "```yaml"); len(examples) < 8 || len(examples) != whole {
		t.Fatalf("%d of %d examples have a command", len(examples), whole)
	}
	var routes strings.Builder
	for _, e := range examples {
		routes.WriteString(e[1])
	}
	tokens := issuers.Start(t)
	shop := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test/testdata"), "shop:app")
	g := testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example, tier_claim: https://sluice.example/tier}]}
services: {shop: {upstreams: ["{{.Shop}}"]}}
routes:
`+routes.String(), map[string]any{"Issuer": tokens.URL(), "Shop": shop.URL})
	bearer := issuers.Token(t, tokens, issuer.Claims{Tenant: "acme", Tier: "premium"})
	for _, e := range examples {
		var list []struct {
			Path    string
			Request struct{ Headers struct{ Remove []string } }
		}
		if err := yaml.Unmarshal([]byte(e[1]), &list); err != nil {
			t.Fatal(err)
		}
		t.Run(list[0].Path, func(t *testing.T) {
			command := strings.ReplaceAll(e[2], "localhost:8080", strings.TrimPrefix(g.URL, "http://"))
			curl := exec.CommandContext(t.Context(), "sh", "-c", command)
			curl.Env = append(os.Environ(), "TOKEN="+bearer)
			got, err := curl.Output()
			if err != nil {
				t.Fatalf("%s: %v", command, err)
			}
			answer := plainLines(string(got))
			request := plainLines(string(testkit.NewClient(t, shop.URL).Get("/seen").Want(200).Body))
			for line := range strings.Lines(e[3]) {
				side, want, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
				lines := map[string][]string{">": request, "<": answer}[side]
				if !slices.Contains(lines, plainLines(want)[0]) {
					t.Errorf("%s\nwant %s\n got %s", command, line, strings.Join(lines, "\n     "))
				}
			}
			for _, name := range list[0].Request.Headers.Remove {
				if slices.ContainsFunc(request, func(line string) bool { return strings.HasPrefix(line, strings.ToLower(name)+":") }) {
					t.Errorf("the service got %s", name)
				}
			}
		})
	}
}

// plainLines splits a message, and writes the names of headers in small letters, as HTTP/2 and ASGI do.
func plainLines(text string) []string {
	lines := strings.Split(strings.ReplaceAll(text, "\r", ""), "\n")
	for i, line := range lines {
		if name, value, ok := strings.Cut(line, ": "); ok && !strings.ContainsAny(name, ` "{`) {
			lines[i] = strings.ToLower(name) + ": " + value
		}
	}
	return lines
}
