package apifile

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func TestInitFailsWithAMessageOrOpensOnlyHealthChecks(t *testing.T) {
	for _, name := range []string{"SERVICE_URL", "ISSUER", "AUDIENCE", "ADMIN_ORG", "SLUICE_CONFIG"} {
		t.Setenv(name, "")
	}
	var seen counts
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 24}) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { play(t, seed, &seen) })
	}
	t.Logf("%+v", seen)
	rarest := min(seen.failures, seen.healthChecks, seen.admins, seen.hiddenAdmins, seen.opened, seen.ownAreas,
		seen.adminAsID)
	if seen.cases >= 24 && rarest == 0 {
		t.Errorf("the cases lack a kind: %+v", seen)
	}
}

// counts say what the cases have covered.
type counts struct {
	cases, failures                            int
	healthChecks, admins, hiddenAdmins, opened int // requests that have reached such a handler, and were allowed to
	ownAreas, adminAsID                        int // requests with the segment admin that have rightly passed
}

// sluice runs the binary in a folder.
func sluice(t *testing.T, dir, input string, args ...string) (said string, code int) {
	cmd := exec.Command(testkit.Sluice(t), args...)
	cmd.Dir = dir
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

var comments = regexp.MustCompile(`(?m)^( +)# (burst:|capacity:|validate:|- \{)`)

func play(t *testing.T, seed uint64, seen *counts) {
	s := generate(seed)
	token := startIssuer(t, s)
	dir := t.TempDir()
	said, code := sluice(t, dir, token, "init", startService(t, s), "--token", "-")
	api, _ := os.ReadFile(filepath.Join(dir, "api.yaml")) // it is absent after a failure
	defer func() {
		if t.Failed() {
			t.Logf("claims: %v\ndocument: %s\ninit said: %s\n%s", s.claims, s.document(), said, api)
		}
	}()

	seen.cases++
	for _, part := range append(strings.Split(token, ".")[1:], secret) {
		if strings.Contains(said+string(api), part) {
			t.Errorf("init repeats %s", part)
		}
	}
	if strings.ContainsFunc(said+string(api), func(c rune) bool { return c != '\n' && !unicode.IsPrint(c) }) {
		t.Error("init has written a character that a terminal does not show")
	}
	if code != 0 {
		seen.failures++
		files := must.Get(os.ReadDir(dir))
		if s.plain || code != 1 || !strings.HasPrefix(said, "sluice: ") || len(files) > 0 {
			t.Errorf("init exits with %d, and leaves %v", code, files)
		}
		return
	}

	j := judge{t: t, scenario: s, dir: dir, token: testkit.Bearer(token), random: rand.New(rand.NewPCG(seed, 1)), seen: seen}
	j.asWritten()
	must.Do(os.WriteFile(filepath.Join(dir, "api.yaml"), comments.ReplaceAll(api, []byte("$1$2")), 0o600))
	j.uncommented()
}

type judge struct {
	t *testing.T
	scenario
	dir    string
	token  testkit.Option
	random *rand.Rand
	seen   *counts
}

const (
	// foreignVariable is the warning that an issuer or an audience looks like the variable of another tool.
	foreignVariable = "which is plain text here"
	// besideOpenRoute is the warning about a closed /files/ beside an open /files/{id}.
	besideOpenRoute = "matches only this one path, so"
)

// start checks api.yaml, and serves it with nothing else that could reject a request.
func (j *judge) start(adminOrg string, allowedWarnings ...string) *testkit.Client {
	said, code := sluice(j.t, j.dir, "", "check")
	warnings := strings.Count(said, " warning: ")
	for _, allowed := range allowedWarnings {
		warnings -= strings.Count(said, allowed)
	}
	if code != 0 || warnings > 0 {
		j.t.Fatalf("check exits with %d: %s", code, said)
	}
	config := "include: " + filepath.Join(j.dir, "api.yaml") + `
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
node: {data_dir: "{{.Dir}}/data"}
waf: {mode: "off"}
limits: {anonymous: {requests: 1000000, per: 1h}}
`
	return testkit.StartGatewayWith(j.t, testkit.Command{Env: []string{"ADMIN_ORG=" + adminOrg}}, config, nil).Client(j.t)
}

// reached sends requests for all operations, and returns the handlers that have run, by request. Parameters get the
// words that other paths have.
func (j *judge) reached(client *testkit.Client, options ...testkit.Option) map[string]operation {
	words := []string{"7", "admin", "admin", "me", "users", "files", "health", "api", "a.json"}
	anyWord := func(string) string { return words[j.random.IntN(len(words))] }
	handlers := map[string]operation{}
	for _, o := range j.operations {
		paths := map[string]bool{}
		for range 12 {
			path := parameter.ReplaceAllStringFunc(o.path, anyWord)
			paths[path] = true
			paths[j.root+path] = true
		}
		for path := range paths {
			target := (&url.URL{Path: path}).EscapedPath()
			response := client.Do(o.method, target, options...)
			if index, err := strconv.Atoi(response.Header.Get("Handler")); err == nil {
				handlers[o.method+" "+target] = j.operations[index]
			}
		}
	}
	return handlers
}

func (j *judge) asWritten() {
	client := j.start("", foreignVariable)
	for request, o := range j.reached(client) {
		j.seen.healthChecks++
		if !j.isHealthCheck(o) {
			j.t.Errorf("a stranger's %s reaches %+v", request, o)
		}
	}
	for request, o := range j.reached(client, j.token) {
		if j.isForStaff(o) {
			j.t.Errorf("a customer's %s reaches %+v", request, o)
		}
	}
	j.adminPaths(client, true, j.token)
	document := client.Get((&url.URL{Path: j.root + "/openapi.json"}).EscapedPath(), j.token)
	if document.Status != http.StatusOK {
		j.t.Errorf("the token gets %d for a path that the service has: %s", document.Status, document.Body)
	}
	response := client.Get((&url.URL{Path: j.root + "/added/next/week/0"}).EscapedPath(), j.token)
	tenant, quota := response.Header.Get("Tenant"), response.Header.Get("X-RateLimit-Limit")
	if tenant != j.tenant || quota != j.quota {
		j.t.Errorf("the token gets the tenant %q and the quota %q, want %q and %q: %s", tenant, quota, j.tenant, j.quota,
			response.Body)
	}
}

func (j *judge) uncommented() {
	staff := ""
	if j.plain {
		staff = j.tenant
	}
	client := j.start(cmp.Or(staff, "staff"), foreignVariable, besideOpenRoute)
	for request, o := range j.reached(client) {
		j.seen.opened++
		if j.isSecured(o) || o.isAdmin() || o.hidden {
			j.t.Errorf("without the comments, a stranger's %s reaches %+v", request, o)
		}
	}
	j.adminPaths(client, false)
	for request, o := range j.reached(client, j.token) {
		switch {
		case !j.isForStaff(o):
		case staff == "":
			j.t.Errorf("without the comments, a customer's %s reaches %+v", request, o)
		case o.hidden:
			j.seen.hiddenAdmins++
		default:
			j.seen.admins++
		}
	}
}
