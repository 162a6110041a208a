package login

import (
	"html"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const certifiedConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000000}}
auth: {logins: {shop: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret}}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app}]
`

// startCertifiedProvider installs and starts npm's oidc-provider.
func startCertifiedProvider(t *testing.T, port, callback string) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(testkit.Root(t), "test", "testdata", "oidc-provider"))); err != nil {
		t.Fatal(err)
	}
	install := exec.CommandContext(t.Context(), "npm", "install", "--ignore-scripts", "--no-audit")
	install.Dir = dir
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("install the provider: %v\n%s", err, out)
	}
	testkit.Start(t, testkit.Command{Path: "node", Args: []string{"main.js", port, callback}, Dir: dir}).
		WaitReady("http://localhost:" + port + "/.well-known/openid-configuration")
}

var (
	formAction  = regexp.MustCompile(`<form [^>]*action="([^"]*)"`)
	hiddenField = regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`)
)

// fillIn opens a page, and sends every form that it meets as ada. It returns the last page, and how often it was asked
// for the password.
func fillIn(t *testing.T, client *http.Client, address string) (page string, passwords int) {
	t.Helper()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	for range 6 {
		r.Header.Set("Accept", "text/html")
		response, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		page = string(body)
		action := formAction.FindStringSubmatch(page)
		if action == nil {
			return page, passwords
		}
		form := url.Values{"login": {"ada"}, "password": {"any"}, "logout": {"yes"}}
		for _, field := range hiddenField.FindAllStringSubmatch(page, -1) {
			form.Set(field[1], field[2])
		}
		if form.Get("prompt") == "login" {
			passwords++
		}
		to := html.UnescapeString(action[1])
		r, _ = http.NewRequestWithContext(t.Context(), http.MethodPost, to, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	t.Fatalf("the forms do not end:\n%s", page)
	return "", 0
}

func TestLoginAtACertifiedProvider(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Header.Get("Authorization"))
	}))
	defer app.Close()
	_, port, _ := net.SplitHostPort(testkit.FreeAddr(t))
	listen := testkit.FreeAddr(t)
	startCertifiedProvider(t, port, "http://"+listen+"/oauth2/callback")
	g := testkit.StartGateway(t, strings.Replace(certifiedConfig, "{{.Listen}}", listen, 1),
		map[string]any{"Issuer": "http://localhost:" + port, "Upstream": app.URL})
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Timeout: testkit.Timeout}
	open := func(path, want string, wantPasswords int) string {
		t.Helper()
		page, passwords := fillIn(t, client, "http://"+listen+path)
		if !strings.Contains(page, want) || passwords != wantPasswords {
			t.Fatalf("%s after %d passwords, want %d and %q:\n%s", path, passwords, wantPasswords, want, page)
		}
		return page
	}

	first := open("/", "Bearer ", 1)
	open("/oauth2/session", "ada@acme.example", 0)
	testkit.Await(t, "a new token", func() bool { return open("/", "Bearer ", 0) != first })
	if metrics := testkit.NewClient(t, g.AdminURL).Get("/metrics").Body; !strings.Contains(string(metrics), `event="renewed"`) {
		t.Error("the new token is not from a renewal")
	}

	if out, _ := cli.Combined(t, "tenant", "session", "delete", "--subject", "ada@acme.example", "-c", g.Config); !strings.Contains(out, "ended: 1") {
		t.Fatal(out)
	}
	// Within the second of that end, max_age is 0, so the consent asks for the password again. No person is so quick.
	ended := time.Now().Unix()
	testkit.Await(t, "the next second", func() bool { return time.Now().Unix() > ended })
	open("/", "Bearer ", 1)
	open("/oauth2/logout", "Sign-out Success", 0)
	open("/", "Bearer ", 1)
}
