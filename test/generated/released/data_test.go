package released

import (
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/peers"
	"sluice/test/internal/releases"
)

const fixtureToken = "fixture-token-fixture-token-fixture"

// The indexes in [testkit.Releases] of the first releases whose folders have usage, and a plan with a credit and a
// correction.
const (
	firstWithUsage = 2
	firstWithPlan  = 3
)

// TestReleasedDataOpensWhole starts this version with the data folder and the configuration of each release. make.sh
// beside the folders wrote them. KEY has an API key, and the other files in capitals what that release printed.
func TestReleasedDataOpensWhole(t *testing.T) {
	t.Parallel()
	for i, commit := range testkit.Releases {
		t.Run(commit, func(t *testing.T) {
			dir := copyReleasedData(t, commit)
			checkLogs(t, dir) // before the gateway starts, because it removes old lines
			revision := limitsRevisionOf(t, dir)
			g := startWithData(t, dir)

			wantOutput(t, g, "config export", "EXPORT.yaml")
			if i >= firstWithUsage {
				wantOutput(t, g, "usage --from 2026-10-01 --to 2027-06-01 --by day,tenant,route -o csv", "USAGE.csv")
			}
			if i >= firstWithPlan {
				checkPlan(t, g)
			}
			// The ban and the used part of a yearly quota last until their end.
			client, key := g.Client(t), keyIn(t, dir, "KEY")
			client.Get("/api/items/1", key, testkit.Header("X-Forwarded-For", "203.0.113.7")).Want(http.StatusForbidden)
			if got := client.Get("/api/export", key).Want(http.StatusOK).Header.Get("X-Ratelimit-Remaining"); got != "6" {
				t.Errorf("%s left of the year's quota, want 6", got)
			}

			g.Stop()
			// A node goes on without files such as outage.json, and only warns.
			if out := g.Output(); strings.Contains(out, `"ERROR"`) || strings.Contains(out, "cannot be read") {
				t.Errorf("errors in the log: %s", out)
			}
			// An unchanged file must not count as a change of the limits.
			if is := limitsRevisionOf(t, dir); is != revision {
				t.Errorf("the revision of the limits is %+v, was %+v", is, revision)
			}
		})
	}
}

// TestTheAPIShowsWhatTheFirstReleaseStored compares with ANSWERS.json, the responses of that release's admin API.
func TestTheAPIShowsWhatTheFirstReleaseStored(t *testing.T) {
	t.Parallel()
	g := startWithData(t, copyReleasedData(t, testkit.Releases[0]))
	var recorded map[string]any
	answers := strings.ReplaceAll(readFile(t, g.Dir, "ANSWERS.json"), `"until": "2027-`, `"until": "2097-`)
	if err := json.Unmarshal([]byte(answers), &recorded); err != nil || len(recorded) < 5 {
		t.Fatalf("%d recorded answers, %v", len(recorded), err)
	}
	got := releases.ReadCollections(t, g, fixtureToken, slices.Collect(maps.Keys(recorded))...)
	releases.WantAll(t, recorded, got)
}

func TestDataOfALaterVersionIsRefusedAndStaysUnchanged(t *testing.T) {
	t.Parallel()
	g := startWithData(t, copyReleasedData(t, testkit.LastRelease))
	g.Stop()
	newer := strings.Replace(readFile(t, g.Dir, "data/facts.snap"), "slcfact1", "slcfact2", 1)
	if err := os.WriteFile(filepath.Join(g.Dir, "data/facts.snap"), []byte(newer), 0o600); err != nil {
		t.Fatal(err)
	}
	g.Launch()
	if code := g.Wait(testkit.Timeout); code != 1 || !strings.Contains(g.Output(), "data/facts.snap (format 2)") {
		t.Errorf("serve with newer data: exit %d: %s", code, g.Output())
	}
	if readFile(t, g.Dir, "data/facts.snap") != newer {
		t.Error("newer data were changed")
	}
	if aside, _ := filepath.Glob(filepath.Join(g.Dir, "data", "*.bad")); len(aside) > 0 {
		t.Errorf("set aside: %q", aside)
	}
}

// startWithData starts this version in a copy of a release's folder. It keeps the old usage and audit log.
func startWithData(t *testing.T, dir string) *testkit.Gateway {
	t.Helper()
	config := strings.NewReplacer(
		`{address: "127.0.0.1:8080"}`, `{address: "{{.Listen}}", trusted_proxies: [127.0.0.0/8]}`,
		`127.0.0.1:9090",`, `{{.Admin}}", audit: {keep: 36500d},`,
		"http://127.0.0.1:8000", peers.StartEverything(t).URL,
		"usage: {", "usage: {keep_days: 36500d, ",
	).Replace(readFile(t, dir, "sluice.yaml"))
	return testkit.StartGateway(t, config, map[string]any{"Dir": dir})
}

func keyIn(t *testing.T, dir, file string) testkit.Option {
	t.Helper()
	return testkit.Header("X-API-Key", strings.TrimSpace(readFile(t, dir, file)))
}

// wantOutput checks that a command prints what the release has printed into a file.
func wantOutput(t *testing.T, g *testkit.Gateway, command, file string) {
	t.Helper()
	want := readFile(t, g.Dir, file)
	out, _, code := cli.Run(t, append(strings.Fields(command), "-c", g.Config)...)
	if filepath.Ext(file) == ".csv" { // new columns follow those of the release
		out = firstColumns(out, strings.Count(want, ",")/strings.Count(want, "\n")+1)
	}
	if code != 0 || out != want {
		t.Errorf("%s: exit %d, %s\nwant %s", command, code, out, want)
	}
}

// firstColumns cuts a CSV, whose cells have no commas, to n columns.
func firstColumns(csv string, n int) (cut string) {
	for line := range strings.Lines(csv) {
		cells := strings.Split(strings.TrimSuffix(line, "\r\n"), ",")
		cut += strings.Join(cells[:min(n, len(cells))], ",") + "\r\n"
	}
	return cut
}

func checkLogs(t *testing.T, dir string) {
	t.Helper()
	for log, want := range map[string]string{"access": "fixture-7", "security": "942100"} {
		out, code := cli.Combined(t, "logs", log, "--file", filepath.Join(dir, "data", log+".log"), "-o", "json")
		if code != 0 || !strings.Contains(out, want) {
			t.Errorf("logs %s lacks %s: exit %d: %s", log, want, code, out)
		}
	}
}

type limitsRevision struct {
	Hash          string
	Number, Floor uint64
}

func limitsRevisionOf(t *testing.T, dir string) (r limitsRevision) {
	t.Helper()
	if err := json.Unmarshal([]byte(readFile(t, dir, "data/limits-revision.json")), &r); err != nil || r.Number == 0 {
		t.Fatalf("the revision is %+v: %v", r, err)
	}
	return r
}

// checkPlan checks the tenant that has a plan, a credit and a correction.
func checkPlan(t *testing.T, g *testkit.Gateway) {
	t.Helper()
	if out, _, _ := cli.Run(t, "tenant", "account", "initech", "-c", g.Config); !strings.Contains(out, "order-4711") {
		t.Errorf("the credit is lost: %s", out)
	}
	admin := testkit.NewClient(t, g.AdminURL)
	usage := admin.Get("/api/v1/tenants/initech/usage", testkit.Bearer(fixtureToken)).Want(http.StatusOK)
	got, want := yearlyUse(t, string(usage.Body)), yearlyUse(t, readFile(t, g.Dir, "PLAN.json"))
	if len(want) != 3 || !maps.Equal(got, want) {
		t.Errorf("the yearly limit and its reserves have used %v, want %v", got, want)
	}
	g.Client(t).Get("/api/items/1", keyIn(t, g.Dir, "KEY2")).Want(http.StatusOK)
}

// yearlyUse returns what a tenant's usage shows as used of the limit yearly, its credit and its overage.
func yearlyUse(t *testing.T, text string) map[string]int64 {
	t.Helper()
	var usage struct {
		Items []struct {
			Policy string
			Used   int64
		}
	}
	if err := json.Unmarshal([]byte(text), &usage); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	used := map[string]int64{}
	for _, item := range usage.Items {
		if strings.HasPrefix(item.Policy, "yearly") {
			used[item.Policy] = item.Used
		}
	}
	return used
}
