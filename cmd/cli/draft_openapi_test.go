package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/conf"
)

const openAPIDocument = `{"openapi": "3.1.0", "info": {"title": "Items - v1", "version": "1"}, "paths": {
	"/items/{id}": {"get": {"security": [{"bearer": []}], "responses": {"200": {"description": "ok"}}}}}}`

// initialize runs sluice init, and returns what it says.
func initialize(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var said strings.Builder
	cmd := newInit(func(*conf.Document) conf.Problems { return nil })
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(args)
	cmd.SetOut(&said)
	cmd.SetErr(&said)
	err := cmd.ExecuteContext(t.Context())
	return said.String(), err
}

func TestInitFromService(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/openapi.json":
			io.WriteString(w, openAPIDocument)
		case "/docs":
			io.WriteString(w, "\n<!DOCTYPE html>")
		default:
			http.NotFound(w, r)
		}
	}))
	defer service.Close()
	file := filepath.Join(t.TempDir(), "sluice.yaml")
	said, err := initialize(t, "--config", file, service.URL)
	if err != nil || !strings.Contains(said, "1 service, 2 routes\nThe service checks the credentials of 1 route") {
		t.Errorf("%q, %v", said, err)
	}
	doc, problems := conf.Load(file)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	got := doc.Services["Items-v1"]
	want := conf.OpenAPI{
		URL: "auto", Validate: "report", Undocumented: "pass", Refresh: conf.Duration(30 * time.Second),
	}
	if got.OpenAPI == nil || *got.OpenAPI != want || got.Upstreams[0].URL != service.URL {
		t.Errorf("service %+v with %+v", got, got.OpenAPI)
	}
	if doc.Headers.Preset != "api" {
		t.Errorf("no security headers: %+v", doc.Headers)
	}
	for from, want := range map[string]string{
		service.URL + "/docs":                      "FastAPI has the document at /openapi.json",
		service.URL + "/none":                      "404 Not Found; name the URL",
		strings.TrimPrefix(service.URL, "http://"): "a URL begins with http://",
	} {
		if _, err := initialize(t, "--force", "--config", file, from); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", from, err, want)
		}
	}
}

func TestInitAlwaysSaysHowToTurnAuthenticationOn(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, security := range []string{"", `[]`, `[{}, {"bearer": []}]`, `[{"bearer": []}]`} {
		args := []string{"--force"}
		if security != "" {
			document := strings.Replace(openAPIDocument, `[{"bearer": []}]`, security, 1)
			if err := os.WriteFile("openapi.json", []byte(document), 0o644); err != nil {
				t.Fatal(err)
			}
			args = append(args, "openapi.json")
		}
		said, err := initialize(t, args...)
		if err != nil || !strings.Contains(said, "issuer below auth") {
			t.Errorf("security %s: %q, %v", security, said, err)
		}
		_, problems := conf.Load("sluice.yaml")
		for _, p := range problems {
			if p.Advisory || p.Severity == conf.SeverityError {
				t.Errorf("security %s: %v", security, p)
			}
		}
	}
}

func TestInitSuggestsACapacityWithoutSettingOne(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("openapi.json", []byte(openAPIDocument), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"--force"}, {"--force", "openapi.json"}} {
		if _, err := initialize(t, args...); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile("sluice.yaml")
		before, _, found := strings.Cut(string(text), "capacity: {per_tenant: 30, wait: 1m}")
		line := before[strings.LastIndex(before, "\n")+1:]
		if !found || !strings.Contains(line, "#") {
			t.Errorf("%v: no comment with a capacity in %s (%v)", args, text, err)
		}
	}
}

func TestInitFindsTheDocument(t *testing.T) {
	for _, path := range []string{"/api/v1/openapi.json", "/api/openapi.json", "/schema/v2.json"} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == path:
				io.WriteString(w, openAPIDocument)
			case r.URL.Path == "/docs" && path == "/schema/v2.json":
				io.WriteString(w, "<script>SwaggerUIBundle({\n url: '"+path+"',")
			default:
				http.NotFound(w, r)
			}
		}))
		defer service.Close()
		for _, from := range []string{service.URL, service.URL + "/", service.URL + "/openapi.json"} {
			if said, err := initialize(t, "--config", "-", from); err != nil || !strings.Contains(said, service.URL+path) {
				t.Errorf("%s with the document at %s: %v\n%s", from, path, err, said)
			}
		}
	}
}

func TestInitNamesTheLineOfAWrongEncoding(t *testing.T) {
	document := filepath.Join(t.TempDir(), "openapi.json")
	if err := os.WriteFile(document, []byte(strings.Replace(openAPIDocument, "ok", "gel\xf6scht", 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := initialize(t, "--config", "-", document); err == nil || !strings.Contains(err.Error(), "line 2: the byte 0xF6") {
		t.Errorf("got %v, want the line", err)
	}
}

var documentSetting = regexp.MustCompile(`(?m)^ [^#\n]*openapi:\s+\{?(?:url|file): '?([^',\n]+)`)

func TestInitNamesOnlyADocumentThatTheGatewayCanRead(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/schema/", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, openAPIDocument) })
	service := httptest.NewServer(mux)
	defer service.Close()
	dir := t.TempDir()
	for _, folder := range []string{"api", "conf", "etc/sluice"} {
		if err := os.MkdirAll(filepath.Join(dir, folder), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	if err := os.WriteFile("api/items.json", []byte(openAPIDocument), 0o644); err != nil {
		t.Fatal(err)
	}
	withPassword := strings.Replace(service.URL, "//", "//ann:secret@", 1)
	for _, c := range []struct{ config, from, want string }{
		{"sluice.yaml", "api/items.json", "api/items.json"},
		{"api/sluice.yaml", "api/items.json", "items.json"},
		{"conf/sluice.yaml", "api/items.json", filepath.Join(dir, "api/items.json")},
		{"etc/sluice/sluice.yaml", "api/items.json", ""}, // the system's service cannot read the files of users
		{"-", "api/items.json", ""},
		{"sluice.yaml", service.URL + "/schema/", service.URL + "/schema/"},
		{"sluice.yaml", service.URL + "/schema", ""}, // it redirects
		{"sluice.yaml", withPassword + "/schema/", ""},
	} {
		text, err := initialize(t, "--force", "--config", c.config, c.from)
		if err != nil {
			t.Fatalf("%+v: %v\n%s", c, err, text)
		}
		if written, err := os.ReadFile(c.config); err == nil {
			text = string(written)
		}
		got := ""
		if named := documentSetting.FindStringSubmatch(text); named != nil {
			got = named[1]
		}
		hasAdvice := strings.Contains(text, "copy the OpenAPI document beside this file")
		if got != c.want || hasAdvice != (c.want == "") || !strings.Contains(text, "\n  Items-v1:") {
			t.Errorf("%+v: the document is %q in\n%s", c, got, text)
		}
	}
}
