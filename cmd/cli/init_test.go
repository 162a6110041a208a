package cli

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/must"
)

var accessToken = base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"RS256"}`)) + "." +
	base64.RawURLEncoding.EncodeToString([]byte(`{"iss":"https://a.example/","aud":"api","azp":"c","org_id":"o","exp":1}`)) +
	".c2lnbmF0dXJl"

// initializeWithToken runs sluice init with [accessToken] on its standard input.
func initializeWithToken(t *testing.T, args ...string) (stdout, stderr string, err error) {
	t.Helper()
	var out, said strings.Builder
	cmd := newInit(func(*conf.Document) conf.Problems { return nil })
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(args)
	cmd.SetIn(strings.NewReader(accessToken + "\n"))
	cmd.SetOut(&out)
	cmd.SetErr(&said)
	err = cmd.ExecuteContext(t.Context())
	return out.String(), said.String(), err
}

// inFolderWith makes a new folder with these files the working directory.
func inFolderWith(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		must.Do(os.WriteFile(name, []byte(text), 0o600))
	}
}

func filesOfFolder() map[string]string {
	files := map[string]string{}
	for _, entry := range must.Get(os.ReadDir(".")) {
		text, _ := os.ReadFile(entry.Name()) // a folder has none
		files[entry.Name()] = string(text)
	}
	return files
}

func TestInitRejectsAWrongCallWithoutRepeatingTheToken(t *testing.T) {
	inFolderWith(t, nil)
	for call, want := range map[string]string{
		"--token TOKEN":               "write --token -",
		"--token opaque-c2lnbmF0dXJl": "write --token -",
		"--token=":                    "write --token -",
		"TOKEN":                       "write --token -",
		"--token - TOKEN":             "write --token -",
		"--token - --config TOKEN":    "write --token -",
		"--issuer https://a.example --audience TOKEN":    "write --token -",
		"--token - --audience api":                       "either",
		"--issuer https://a.example":                     "both need a value",
		"--issuer= --audience=":                          "both need a value",
		"--issuer a.example --audience api":              "--issuer takes the URL",
		"--issuer https://a.example/${A} --audience api": "--issuer takes the URL",
		"--issuer https://a.example --audience ${A}":     "--audience takes",
		"--token - --config -":                           "two files",
		"--token - --config ./api.yaml":                  "another name",
		"--token - http://":                              "not a valid URL",
	} {
		_, _, err := initializeWithToken(t, strings.Fields(strings.ReplaceAll(call, "TOKEN", accessToken))...)
		_, isUsage := errors.AsType[usageError](err)
		if !isUsage || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "c2lnbmF0dXJl") {
			t.Errorf("%s: got %v, want a usage error with %q", call, err, want)
		}
	}
	if files := filesOfFolder(); len(files) > 0 {
		t.Errorf("init has written %v", files)
	}
}

func TestInitReplacesNeitherFileWithoutForce(t *testing.T) {
	const mine, deployed = "# mine\n", "include: [api.yaml]\nadmin: {token: \"${NOT_SET_HERE}\"}\n"
	for _, c := range []struct {
		before  map[string]string
		force   bool
		changed string // empty: init fails
	}{
		{nil, false, "api.yaml sluice.yaml"},
		{map[string]string{"api.yaml": mine}, false, ""},
		{map[string]string{"sluice.yaml": mine}, false, ""},
		{map[string]string{"sluice.yaml": "# include: api.yaml\n", "api.yaml": mine}, true, "api.yaml sluice.yaml"},
		{map[string]string{"sluice.yaml": deployed}, false, "api.yaml"},
		{map[string]string{"sluice.yaml": deployed, "api.yaml": mine}, false, ""},
		{map[string]string{"sluice.yaml": deployed, "api.yaml": "{not YAML"}, true, "api.yaml"},
		{map[string]string{"sluice.yaml": `include: "./*.yaml"`, "api.yaml": mine}, true, "api.yaml"},
	} {
		inFolderWith(t, c.before)
		args := []string{"--token", "-", "-o", "json"}
		if c.force {
			args = append(args, "--force")
		}
		out, _, err := initializeWithToken(t, args...)
		after := filesOfFolder()
		maps.DeleteFunc(after, func(name, text string) bool { return c.before[name] == text })
		if changed := strings.Join(slices.Sorted(maps.Keys(after)), " "); changed != c.changed {
			t.Errorf("%+v: init has changed %q (%v)", c, changed, err)
		}
		if c.changed == "" {
			if err == nil || !strings.Contains(err.Error(), "--force") || out != "" {
				t.Errorf("%+v: %v, and the output %q", c, err, out)
			}
			continue
		}
		var result struct {
			File    string
			Written []string
		}
		must.Do(json.Unmarshal([]byte(out), &result))
		if result.File != "sluice.yaml" || strings.Join(result.Written, " ") != c.changed {
			t.Errorf("%+v: the output is %s", c, out)
		}
	}
}

func TestInitLeavesNoFileBehindWhenItCannotWriteTheOther(t *testing.T) {
	inFolderWith(t, nil)
	must.Do(os.Symlink("gone/sluice.yaml", "link.yaml"))
	must.Do(os.Mkdir("folder", 0o700))
	before := filesOfFolder()
	for _, config := range []string{"link.yaml", "folder", "gone/sluice.yaml"} {
		_, _, err := initializeWithToken(t, "--token", "-", "--force", "--config", config)
		if after := filesOfFolder(); err == nil || !maps.Equal(before, after) {
			t.Errorf("%s: %v, and the files %v", config, err, after)
		}
	}
}

func TestTheAPIsFileIsBesideTheConfigurationWithItsPermissions(t *testing.T) {
	for _, c := range []struct {
		config       string
		before, want fs.FileMode // 0: there is no configuration yet
	}{
		{"conf/gateway.yaml", 0, 0o600},
		{"conf/gateway.yaml", 0o644, 0o644},
		{"root/etc/sluice/sluice.yaml", 0, 0o644}, // the system's service must read both
	} {
		inFolderWith(t, nil)
		must.Do(os.MkdirAll(filepath.Dir(c.config), 0o700))
		if c.before != 0 {
			must.Do(os.WriteFile(c.config, nil, 0o600))
			must.Do(os.Chmod(c.config, c.before))
		}
		if _, _, err := initializeWithToken(t, "--token", "-", "--force", "--config", c.config); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{c.config, filepath.Join(filepath.Dir(c.config), "api.yaml")} {
			if got := must.Get(os.Stat(path)).Mode().Perm(); got != c.want {
				t.Errorf("%+v: %s has the mode %v", c, path, got)
			}
		}
		doc, problems := conf.Load(c.config)
		if len(problems) > 0 || doc.Logs.Access.File == "" {
			t.Errorf("%+v: %v", c, problems)
		}
	}
}

func TestInitWithATokenNeedsAServiceButNoDocument(t *testing.T) {
	var document string
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/openapi.json" || document == "" {
			http.NotFound(w, r)
			return
		}
		io.WriteString(w, document)
	}))
	defer service.Close()
	stopped := httptest.NewServer(nil)
	stopped.Close()
	withPassword := strings.Replace(service.URL, "//", "//ann:secret@", 1)
	for _, c := range []struct{ from, document, want string }{
		{service.URL, openAPIDocument, "url: /api/v1/openapi.json"},
		{withPassword, openAPIDocument, "cannot fetch this document"},
		{service.URL, "", "No OpenAPI document was read"},
		{service.URL + "/openapi.json", "", "error: read the OpenAPI document"},
		{service.URL, `{"swagger": "2.0"}`, "error: " + service.URL + "/api/v1/openapi.json: this is a Swagger"},
		{service.URL, `{"detail": "none"}`, "give the URL of the service's OpenAPI document"},
		{stopped.URL, "", "start the service first"},
	} {
		inFolderWith(t, nil)
		document = c.document
		_, said, err := initializeWithToken(t, c.from, "--token", "-")
		if err != nil {
			said = "error: " + err.Error()
		}
		said += filesOfFolder()["api.yaml"]
		if !strings.Contains(said, c.want) || strings.Contains(said, "secret") {
			t.Errorf("%+v: %s", c, said)
		}
	}
}

func TestInitFindsARootPathThatOnlyTheDocsPageShows(t *testing.T) {
	const both, cure = "/docs /api/docs", `put {"url": "/api"} first in servers`
	for _, c := range []struct{ pages, server, want string }{
		{both, "", "path: /api/admin/*"},
		{both, "/", "path: /api/admin/*"},
		{both, "/api/", "path: /api/admin/*"},
		{both, "/v1", cure},
		{both, "/api/v1", cure},
		{"/docs", "", "path: /admin/*"},
	} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case slices.Contains(strings.Fields(c.pages), r.URL.Path):
				io.WriteString(w, "<script>SwaggerUIBundle({url: '/api/openapi.json'})</script>")
			case strings.TrimPrefix(r.URL.Path, "/api") == "/openapi.json":
				io.WriteString(w, `{"openapi": "3.1.0", "servers": [{"url": "https://api.acme.example`+c.server+`"}],
					"paths": {"/admin/report": {"get": {}}}}`)
			default:
				http.NotFound(w, r)
			}
		}))
		defer service.Close()
		inFolderWith(t, nil)
		_, _, err := initializeWithToken(t, service.URL, "--token", "-")
		text := filesOfFolder()["api.yaml"]
		if err != nil && text == "" {
			text = err.Error()
		}
		if !strings.Contains(text, c.want) {
			t.Errorf("%+v: %v, and\n%s", c, err, text)
		}
	}
}

func TestInitNamesAVariableThatReplacesWhatItWrote(t *testing.T) {
	inFolderWith(t, nil)
	t.Setenv("AUDIENCE", "another")
	if _, said, err := initializeWithToken(t, "--token", "-"); !strings.Contains(said, "The variable AUDIENCE is set") {
		t.Errorf("%s, %v", said, err)
	}
}

func TestInitNeverGivesTheGatewaysProbesToTheService(t *testing.T) {
	for _, paths := range []string{
		`"/items": {"get": {}}`,
		`"/healthz": {"get": {}}, "/readyz/": {"get": {}}`,
		`"/healthz": {"post": {}}, "/readyz": {"get": {"security": [{"bearer": []}]}}`,
	} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/openapi.json" { // all other paths get 200, as from a front end
				io.WriteString(w, `{"openapi": "3.1.0", "paths": {`+paths+"}}")
			}
		}))
		defer service.Close()
		for _, flags := range [][]string{nil, {"--token", "-"}} {
			inFolderWith(t, nil)
			if _, _, err := initializeWithToken(t, append(flags, service.URL)...); err != nil {
				t.Fatal(err)
			}
			doc, _ := conf.Load("sluice.yaml")
			for _, r := range doc.Routes {
				if r.Path == "/healthz" || r.Path == "/readyz" {
					t.Errorf("%s, %v: there is a route for %s", paths, flags, r.Path)
				}
			}
		}
	}
}

func TestTheLastLineOfAPlainInitNamesTheFlagsForTenants(t *testing.T) {
	for _, args := range [][]string{nil, {"openapi.json"}} {
		inFolderWith(t, map[string]string{"openapi.json": openAPIDocument})
		_, said, err := initializeWithToken(t, args...)
		if err != nil || !strings.HasSuffix(said, "with --token - --force, and paste an access token.\n") {
			t.Errorf("%v: %s, %v", args, said, err)
		}
		if _, _, err := initializeWithToken(t, append(args, "--token", "-", "--force")...); err != nil {
			t.Errorf("%v: the advice fails: %v", args, err)
		}
	}
}
