package sqlmap

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// injectableConfig is a gateway in front of test/testdata/injectable.py.
const injectableConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000000, per: 1h}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app, auth: none}]
waf: {mode: block, detector: {mode: "off"}, engine: {time: 1m}}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// sqlmap runs sqlmap, which looks for an injection and reads a secret from the database, and returns its output. It
// sends the User-Agent of a browser, because the firewall would recognise its own.
func sqlmap(t *testing.T, args ...string) string {
	t.Helper()
	p := testkit.Start(t, testkit.Command{Path: "/usr/bin/sqlmap", Dir: t.TempDir(), Args: append([]string{
		"--batch", "--random-agent", "--flush-session", "--disable-coloring", "--threads=4", "--output-dir=.", "--dbms=sqlite", "--tables", "-T", "secrets", "--dump", "--ignore-stdin",
	}, args...)})
	p.Wait(4 * time.Minute)
	if out := p.Output(); strings.Contains(out, "[*] ending @") {
		return out
	}
	t.Fatalf("sqlmap %q did not finish", args)
	return ""
}

// secretWord is the secret in the database.
const secretWord = "open-sesame-4711"

// sqlmapResult has what the service recorded.
type sqlmapResult struct {
	Asked  int
	Worked []string
}

func (s *sqlmapResult) read(t *testing.T, api *testkit.Service) {
	t.Helper()
	if err := json.Unmarshal(api.Client(t).Get("/worked").Body, s); err != nil {
		t.Fatal(err)
	}
}

var (
	refusals = regexp.MustCompile(`403 \(Forbidden\) - (\d+) times`)

	// arithmetic matches the only expressions that may replace a number without quotes. Numbers of orders and
	// telephones also look like 8-7, and such an expression reads no data.
	arithmetic = regexp.MustCompile(`^\d+-\d+$`)

	// disguises are tamper scripts of sqlmap. "" uses none.
	disguises = map[string][]string{
		"query":  {"", "space2comment,randomcase,between", "versionedkeywords,equaltolike,space2morehash"},
		"number": {"", "chardoubleencode", "symboliclogical,space2randomblank,unionalltounion"},
		"JSON":   {"", "charunicodeescape", "space2comment,randomcase,between"},
	}
)

// TestSQLMap: sqlmap reads the secret of an injectable service within seconds, but not through the gateway, whichever
// tamper scripts it uses. No text that changes a statement reaches the service.
func TestSQLMap(t *testing.T) {
	t.Parallel()
	api := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test/testdata"), "injectable:app")
	ways := map[string][]string{
		"query":  {"-u", "/search?q=chair"},
		"number": {"-u", "/items?id=1"},
		"JSON":   {"-u", "/login", "--data", `{"name":"chair"}`, "-H", "Content-Type: application/json"},
	}
	at := func(url string, way []string, more ...string) []string {
		return append(append([]string{way[0], url + way[1]}, way[2:]...), more...)
	}
	for name, way := range ways {
		if out := sqlmap(t, at(api.URL, way)...); !strings.Contains(out, secretWord) {
			t.Errorf("%s: sqlmap finds nothing without the gateway, so this test shows nothing", name)
		}
	}
	refused := 0
	var before, after sqlmapResult
	before.read(t, api)
	if len(before.Worked) == 0 {
		t.Error("the service does not recognise changed statements")
	}

	g := testkit.StartGateway(t, injectableConfig, map[string]any{"Upstream": api.URL})
	for name, way := range ways {
		for _, disguise := range disguises[name] {
			args := []string{"--level=2", "--risk=3"}
			if disguise != "" {
				args = append(args, "--tamper="+disguise)
			}
			out := sqlmap(t, at(g.URL, way, args...)...)
			if strings.Contains(out, secretWord) || strings.Contains(out, "injection point(s)") {
				t.Errorf("%s, with tamper scripts %q: sqlmap finds an injection:\n%s", name, disguise, out)
			}
			for _, m := range refusals.FindAllStringSubmatch(out, -1) {
				n, _ := strconv.Atoi(m[1])
				refused += n
			}
		}
	}
	after.read(t, api)
	for _, text := range after.Worked[len(before.Worked):] {
		if !arithmetic.MatchString(text) {
			t.Errorf("passed the gateway and changed a statement: %q", text)
		}
	}
	t.Logf("%d requests of sqlmap were refused, %d reached the service", refused, after.Asked-before.Asked)
	if after.Asked == before.Asked || refused == 0 {
		t.Error("no request passed, or none was refused, so this test shows nothing")
	}
}
