package proxy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

// plainFastAPI is an application that is not prepared for a gateway.
const plainFastAPI = `
from fastapi import FastAPI, Request
from fastapi.responses import RedirectResponse
app = FastAPI()
@app.get("/health")
def health(): return "ok"
@app.get("/items/", name="items")
def items(): return ["one"]
@app.get("/latest")
def latest(request: Request): return RedirectResponse(request.url_for("items"))
`

// TestRedirectsKeepTheStrippedPrefix: redirects of a service behind strip lead back to it, with the defaults of
// uvicorn and FastAPI, and also with --root-path. With that, its interactive documentation finds the OpenAPI
// document, too.
func TestRedirectsKeepTheStrippedPrefix(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "plain.py"), []byte(plainFastAPI), 0o600); err != nil {
		t.Fatal(err)
	}
	g := testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
services:
  plain: {upstreams: ["{{.Plain}}"]}
  rooted: {upstreams: ["{{.Rooted}}"]}
routes:
  - {path: /plain/*, service: plain, strip: /plain, auth: none}
  - {path: /rooted/*, service: rooted, strip: /rooted, auth: none}
`, map[string]any{
		"Plain":  testkit.StartASGI(t, dir, "plain:app").URL,
		"Rooted": testkit.StartASGI(t, dir, "plain:app", "--root-path", "/rooted").URL,
	})
	client := g.Client(t) // it follows no redirects
	for _, prefix := range []string{"/plain", "/rooted"} {
		for _, path := range []string{"/items", "/latest"} {
			location := client.Get(prefix + path).Want(307).Header.Get("Location")
			location = strings.TrimPrefix(location, g.URL)
			if r := client.Get(location).Want(200); string(r.Body) != `["one"]` {
				t.Errorf("%s%s redirects to %s: %s", prefix, path, location, r.Body)
			}
		}
	}
	if page := client.Get("/rooted/docs").Want(200); !strings.Contains(string(page.Body), "'/rooted/openapi.json'") {
		t.Errorf("the documentation has another path for the OpenAPI document: %s", page.Body)
	}
	client.Get("/rooted/openapi.json").Want(200)
}
