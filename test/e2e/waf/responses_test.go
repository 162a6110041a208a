package waf

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

// leakyConfig is a gateway in front of test/testdata/leaky.py.
const leakyConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000000, per: 1h}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /api/*, service: app, strip: /api, auth: none}
  - {path: /open/*, service: app, strip: /open, auth: none, waf: {responses: {mode: "off"}}}
waf: {responses: {mode: block}, detector: {mode: "off"}, engine: {time: 1m}}
logs: {access: {file: "{{.Dir}}/access.log"}, security: {file: "{{.Dir}}/security.log"}}
`

// TestLeakyResponsesAreWithheld: the gateway withholds responses that leak internals, compressed or not. Other
// responses and event streams pass unchanged.
func TestLeakyResponsesAreWithheld(t *testing.T) {
	t.Parallel()
	api := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test/testdata"), "leaky:app")
	g := testkit.StartGateway(t, leakyConfig, map[string]any{"Upstream": api.URL})
	client := testkit.NewClient(t, g.URL)
	for target, secret := range map[string]string{
		"/trace": "Traceback", "/sql?q=%27": "sqlite3", "/source": "geheim", "/files": "Index of", "/passwords": "root:",
	} {
		open := client.Get("/open" + target)
		if !strings.Contains(string(open.Body), secret) {
			t.Fatalf("%s: the service does not leak %q, so this test shows nothing: %s", target, secret, open.Body)
		}
		for _, coding := range []string{"identity", "gzip"} {
			a := client.Get("/api"+target, testkit.Header("Accept-Encoding", coding))
			if a.Status != 502 || strings.Contains(string(a.Body), secret) || !strings.Contains(string(a.Body), "response-withheld") {
				t.Errorf("%s, %s: status %d: %s", target, coding, a.Status, a.Body)
			}
		}
	}
	for _, target := range []string{"/fine", "/fine?count=2000", "/events", "/openapi.json"} {
		if a, b := client.Get("/api"+target), client.Get("/open"+target); a.Status != 200 || string(a.Body) != string(b.Body) || len(a.Body) == 0 {
			t.Errorf("%s: status %d, %d bytes, %d without the firewall", target, a.Status, len(a.Body), len(b.Body))
		}
	}
	for _, name := range []string{"access.log", "security.log"} {
		testkit.Eventually(t, testkit.Timeout, func() error {
			text, err := os.ReadFile(filepath.Join(g.Dir, name))
			if err != nil {
				return err
			}
			for _, word := range []string{"770900", "770960", "waf_response"} {
				if !bytes.Contains(text, []byte(word)) {
					return fmt.Errorf("%s has no %s", name, word)
				}
			}
			return nil
		})
		if text, err := os.ReadFile(filepath.Join(g.Dir, name)); err != nil || bytes.Contains(text, []byte("geheim")) {
			t.Errorf("%s quotes a response, or cannot be read: %v", name, err)
		}
	}
}
