package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

const shopDocument = `{"openapi": "3.1.0", "paths": {
	"/health": {"get": {}}, "/admin/report": {"get": {}}, "/webhooks": {"post": {}},
	"/users/me": {"get": {"security": [{"bearer": []}]}}, "/users/{id}": {"get": {}},
	"/files/": {"put": {"requestBody": {"content": {"application/octet-stream": {}}}}}}}`

// setProductionVariables sets those of the example, and what its user and its script add, apart from secrets.
func setProductionVariables(t *testing.T, dir string) {
	text := string(must.Get(os.ReadFile(filepath.Join(dir, "environment")))) + `
NODE=gw-1
NODE_IP=10.0.0.5
SERVICE_URL=http://10.0.0.8:8000,http://10.0.0.9:8000
ISSUER=https://live.eu.auth0.com/
AUDIENCE=live
ADMIN_ORG=org_staff`
	for _, variable := range regexp.MustCompile(`(?m)^(\w+)="?(.*?)"?$`).FindAllStringSubmatch(text, -1) {
		t.Setenv(variable[1], variable[2])
	}
}

func TestTheFileOfInitFitsTheProductionExampleWithItsCommentsAsSettings(t *testing.T) {
	long.Test(t)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/openapi.json" {
			http.NotFound(w, r)
			return
		}
		io.WriteString(w, shopDocument)
	}))
	defer service.Close()
	dir := testkit.Example(t, "production", "sluice.yaml", "api.yaml", "environment")
	config, api := filepath.Join(dir, "sluice.yaml"), filepath.Join(dir, "api.yaml")
	init := []string{"init", service.URL, "--issuer", "https://dev.eu.auth0.com/", "--audience", "dev", "--force", "-c", config}
	if said, code := run(t, newRoot(), init); code != 0 || !strings.Contains(said, "was kept") {
		t.Fatalf("exit %d: %s", code, said)
	}

	setProductionVariables(t, dir)
	written := must.Get(os.ReadFile(api))
	uncommented := regexp.MustCompile(`# (burst:|capacity:|validate:|- \{path:)`).ReplaceAll(written, []byte("$1"))
	for _, text := range [][]byte{written, uncommented} {
		must.Do(os.WriteFile(api, text, 0o600))
		said, code := run(t, newRoot(), []string{"check", "--production", "--without-secrets", config})
		if code != 0 || strings.Contains(said, "warning") || strings.Contains(said, "rules in CEL") {
			t.Errorf("exit %d: %s\n%s", code, said, text)
		}
	}

	doc, _, _, _ := conf.LoadWithoutSecrets(config)
	s := doc.Services["api"]
	if s.Capacity == nil || s.OpenAPI.Validate != "enforce" || doc.Tiers["standard"].Burst == nil {
		t.Errorf("a comment has not become its setting:\n%s", uncommented)
	}
	for _, rt := range doc.Routes {
		if rt.Service != "api" || rt.Queues() == strings.HasPrefix(rt.Path, "/files") {
			t.Errorf("%s has the service %s, and queues: %t", rt.Path, rt.Service, rt.Queues())
		}
	}
}
