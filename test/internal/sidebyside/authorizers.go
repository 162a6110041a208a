package sidebyside

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

// Witnesses are an authorizer and a service that say what they got. The authorizer answers with the status in the
// cookie status.
type Witnesses struct {
	Words *strings.Replacer

	mu  sync.Mutex
	got map[string]string // guarded by mu
}

func StartWitnesses(t *testing.T) *Witnesses {
	w := &Witnesses{got: map[string]string{}}
	note := func(who string, r *http.Request, names ...string) {
		body, _ := io.ReadAll(r.Body) // a broken one shows in the comparison
		w.mu.Lock()
		defer w.mu.Unlock()
		w.got[who] += fmt.Sprintf("%s %s %q", r.Method, r.RequestURI, body)
		for _, name := range names {
			w.got[who+" "+name] = strings.Join(r.Header.Values(name), "|")
		}
	}
	decider := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		r.Header.Set("Host", r.Host)
		note("authorizer", r, "Host", "Cookie", "Authorization", "X-App", "X-Original-Method", "X-Original-Uri",
			"X-Original-Url", "X-Forwarded-Method", "X-Forwarded-Uri", "X-Forwarded-Proto", "X-Forwarded-Host",
			"X-Forwarded-Port", "X-Forwarded-For", "X-Real-Ip")
		status, h := http.StatusUnauthorized, out.Header()
		if c, err := r.Cookie("status"); err == nil {
			status, _ = strconv.Atoi(c.Value)
		}
		switch status {
		case http.StatusOK:
			for _, name := range []string{"Remote-User", "X-Authentik-Username", "X-Auth-Request-User", "Authorization"} {
				h.Set(name, "ann")
			}
			h.Set("Set-Cookie", "session=renewed")
		case http.StatusUnauthorized, http.StatusFound:
			h.Set("Location", "https://login.example.com/?rd=x")
			h.Set("WWW-Authenticate", `Basic realm="shop"`)
		}
		out.WriteHeader(status)
		fmt.Fprint(out, "the authorizer's text")
	}))
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		note("service", r, "Cookie", "Authorization", "Remote-User", "Remote-Groups", "X-Authentik-Username", "X-User")
	}))
	t.Cleanup(decider.Close)
	t.Cleanup(app.Close)
	w.Words = strings.NewReplacer("DECIDER", decider.Listener.Addr().String(), "APP", app.Listener.Addr().String())
	return w
}

// Send returns what everybody got because of one request.
func (w *Witnesses) Send(t *testing.T, d *Doors, method, target string, fields ...string) map[string]string {
	r, err := http.NewRequest(method, "http://shop.example.com"+target,
		strings.NewReader(map[string]string{"POST": "text"}[method]))
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range fields {
		name, value, _ := strings.Cut(field, ": ")
		r.Header.Add(name, value)
	}
	resp, err := d.Client(t, "127.0.0.1").Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	got := w.got
	w.got = map[string]string{}
	got["status"], got["cookies"] = strconv.Itoa(resp.StatusCode), strings.Join(resp.Header["Set-Cookie"], "|")
	if to, err := resp.Location(); err == nil {
		query, _ := url.QueryUnescape(to.RawQuery)
		query, _ = url.QueryUnescape(query) // sluice escapes the client's URL in it, and nginx does not
		got["location"] = to.Hostname() + to.Path + "?" + query
	}
	if resp.StatusCode == http.StatusUnauthorized {
		got["challenge"] = resp.Header.Get("WWW-Authenticate")
	}
	if strings.Contains(string(body), "authorizer's text") {
		got["body"] = string(body)
	}
	return got
}

func CompareAuthorizers(t *testing.T, product, pattern string, start func(*testing.T, string) *Doors) {
	files, err := filepath.Glob(filepath.Join(testkit.Root(t), "test/testdata/authorizers", pattern))
	if err != nil || len(files) == 0 {
		t.Fatal("no configurations:", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			w := StartWitnesses(t)
			text := AuthorizerConfig(t, file, w.Words)
			other, gateway := start(t, text), StartImported(t, ImportAuthorizer(t, product, text))
			w.Send(t, other, "GET", "/") // forgets what its start has asked
			for _, status := range []string{"200", "204", "401", "403", "302", "404", "500"} {
				for _, r := range [][]string{
					{"GET", "/items/7?a=b&c=d"}, {"POST", "/items", "Authorization: Basic eDp5"}, {"HEAD", "/caf%C3%A9"},
					{"DELETE", "/", "Remote-User: eve", "Remote-Groups: root", "X-Authentik-Username: eve", "X-User: eve"},
					{"GET", "/open/x"},
				} {
					fields := append(r[2:], "Cookie: status="+status)
					want, got := w.Send(t, other, r[0], r[1], fields...), w.Send(t, gateway, r[0], r[1], fields...)
					for _, difference := range differences(want, got) {
						t.Errorf("%q, answer %s: %s", r, status, difference)
					}
				}
			}
		})
	}
}

// differences returns what sluice did otherwise than the other gateway, but for what
// docs/internals/measurements.md says.
func differences(other, sluice map[string]string) (all []string) {
	for name := range sluice {
		other[name] += ""
	}
	for name, want := range other {
		switch got := sluice[name]; {
		case got == want:
		case name == "status" && want == "500" && got == "503":
		case strings.HasPrefix(name, "authorizer X-") && name != "authorizer X-App" && want == "": // it says more
		case strings.HasPrefix(name, "service Remote-") && (want == "eve" || want == "root") && got == "":
			// The other one passes on the client's, where the configuration gives the header another name.
		default:
			all = append(all, fmt.Sprintf("%s: got %q, want %q", name, got, want))
		}
	}
	return all
}

func AuthorizerConfig(t *testing.T, file string, words *strings.Replacer) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return words.Replace(string(text))
}

// ImportAuthorizer returns the configuration that is made from text, which must lose no protection.
func ImportAuthorizer(t *testing.T, product, text string) string {
	file := filepath.Join(t.TempDir(), cmp.Or(map[string]string{"traefik": "dynamic.yml"}[product], "site.conf"))
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	made, said, code := cli.Run(t, "config", "import", product, file, "--config", "-")
	if code != 0 {
		t.Fatalf("exit code %d\n%s%s", code, said, made)
	}
	return made
}
