package authorizers

import (
	"crypto/sha1"
	"encoding/base64"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/issuers"
	"sluice/test/internal/sidebyside"
)

// program returns the path of traefik, oauth2-proxy or opa.
func program(t *testing.T, name string) string {
	return filepath.Join(testkit.Environment(t, "authorizers"), "bin", name)
}

// TestAuthorizersBesideTraefik is TestAuthorizersBesideNginx for forwardAuth.
func TestAuthorizersBesideTraefik(t *testing.T) {
	sidebyside.CompareAuthorizers(t, "traefik", "*.yml", func(t *testing.T, text string) *sidebyside.Doors {
		d := sidebyside.NewDoors(t)
		p := startListening(t, d.Addresses["http"], program(t, "traefik"), "--entryPoints.web.address="+d.Addresses["http"],
			"--providers.file.filename="+tempFile(t, "dynamic.yml", text),
			"--global.checkNewVersion=false", "--global.sendAnonymousUsage=false")
		client := testkit.NewClient(t, "http://"+d.Addresses["http"])
		p.Eventually(testkit.Timeout, func() error { // it listens before it has routes
			if r := client.Get("/", testkit.Header("Cookie", "status=403")); r.Status != http.StatusForbidden {
				return os.ErrNotExist
			}
			return nil
		})
		return d
	})
}

func tempFile(t *testing.T, name, text string) string {
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func startListening(t *testing.T, address, program string, args ...string) *testkit.Process {
	p := testkit.Start(t, testkit.Command{Path: program, Args: args})
	t.Cleanup(p.Kill)
	p.Eventually(testkit.Timeout, func() error {
		c, err := net.Dial("tcp", address)
		if err == nil {
			c.Close()
		}
		return err
	})
	return p
}

// authorizationExample returns the first block of a language below a heading of docs/guides/authorization.md.
func authorizationExample(t *testing.T, heading, language string) string {
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/authorization.md"))
	found := regexp.MustCompile("(?s)### " + heading + "\n.*?```" + language + "\n(.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatalf("no example below %s: %v", heading, err)
	}
	return string(found[1])
}

// TestAuthorizerOAuth2Proxy signs in at the real oauth2-proxy: through nginx, through what is imported from nginx, and
// through the manual's example.
func TestAuthorizerOAuth2Proxy(t *testing.T) {
	w, address := sidebyside.StartWitnesses(t), testkit.FreeAddr(t)
	hash := sha1.Sum([]byte("secret")) // the format of htpasswd
	startListening(t, address, program(t, "oauth2-proxy"), "--http-address="+address, "--reverse-proxy", "--set-xauthrequest",
		"--provider=github", "--client-id=unused", "--client-secret=unused", "--email-domain=*",
		"--cookie-secret=0123456789abcdef", "--cookie-secure=false", "--whitelist-domain=shop.example.com",
		"--htpasswd-file="+tempFile(t, "users", "ann:{SHA}"+base64.StdEncoding.EncodeToString(hash[:])+"\n"))
	file := filepath.Join(testkit.Root(t), "test/testdata/authorizers/oauth2-proxy.conf")
	text := w.Words.Replace(sidebyside.AuthorizerConfig(t, file,
		strings.NewReplacer("DECIDER", address)))
	manual := strings.NewReplacer("127.0.0.1:8000", w.Words.Replace("APP"), "127.0.0.1:4180", address,
		"/oauth2/start", "/oauth2/sign_in", "authorizer: sso}",
		"authorizer: sso, request: {headers: {rename: {X-Auth-Request-User: X-User}}}}",
	).Replace(authorizationExample(t, "oauth2-proxy", "yaml"))
	for name, d := range map[string]*sidebyside.Doors{
		"nginx": sidebyside.StartNginxWith(t, text), "imported": sidebyside.StartImported(t, sidebyside.ImportAuthorizer(t, "nginx", text)),
		"manual": sidebyside.StartImported(t, manual+"listeners: [{address: ':80'}]\n"),
	} {
		browser := d.Client(t, "127.0.0.1")
		browser.Jar, _ = cookiejar.New(nil) // it has no errors
		first := w.Send(t, d, "GET", "/items?a=1", "X-User: eve")
		page, back, _ := strings.Cut(first["location"], "?rd=")
		if first["service"] != "" || page != "shop.example.com/oauth2/sign_in" {
			t.Fatalf("%s: the first visit: %v", name, first)
		}
		resp, err := browser.PostForm("http://"+page, url.Values{"username": {"ann"}, "password": {"secret"}, "rd": {back}})
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if to := resp.Header.Get("Location"); !strings.HasSuffix(to, "/items?a=1") {
			t.Errorf("%s: signing in leads to %q with %d", name, to, resp.StatusCode)
		}
		if got := w.Send(t, d, "POST", "/items", "X-User: eve"); got["service X-User"] != "ann" {
			t.Errorf("%s: signed in: %v", name, got)
		}
		w.Send(t, d, "GET", "/oauth2/sign_out")
		if got := w.Send(t, d, "GET", "/items"); got["status"] != "302" {
			t.Errorf("%s: signed out: %v", name, got)
		}
	}
}

// TestAuthorizerOPA runs the manual's example with the real OPA.
func TestAuthorizerOPA(t *testing.T) {
	w, address, tokens := sidebyside.StartWitnesses(t), testkit.FreeAddr(t), issuers.Start(t)
	opa := startListening(t, address, program(t, "opa"), "run", "--server", "--skip-version-check", "--addr", address,
		tempFile(t, "gateway.rego", authorizationExample(t, "Open Policy Agent", "rego")))
	d := sidebyside.StartImported(t, strings.NewReplacer("127.0.0.1:8000", w.Words.Replace("APP"), "127.0.0.1:8181", address).
		Replace(authorizationExample(t, "Open Policy Agent", "yaml"))+"listeners: [{address: ':80'}]\n"+
		"auth: {issuers: [{issuer: '"+tokens.URL()+"', audience: 'https://api.acme.example'}]}\n")
	acme := "Authorization: Bearer " + issuers.Token(t, tokens, issuer.Claims{Tenant: "acme"})
	check := func(answers map[string]string) {
		for path, want := range answers {
			if got := w.Send(t, d, "GET", path, acme); got["status"] != want {
				t.Errorf("%s: got %v, want %s", path, got, want)
			}
		}
	}
	check(map[string]string{"/orgs/acme/items": "200", "/orgs/other/items": "403", "/orgs/acme/../other/items": "403"})
	opa.Kill()
	check(map[string]string{"/orgs/acme/items": "200", "/orgs/other/items": "403", "/orgs/acme/items?new": "503"})
}
