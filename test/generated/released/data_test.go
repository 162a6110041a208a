package released

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/peers"
	"sluice/test/internal/releases"
)

// TestReleasedDataIsRead starts this version with the data folder and the configuration of the first release. make.sh
// beside the folder wrote it. KEY has an API key, and ANSWERS.json the answers of that version's admin API.
func TestReleasedDataIsRead(t *testing.T) {
	t.Parallel()
	dir := copyReleasedData(t, testkit.Releases[releases.V01])
	recordedEnd := time.Date(2027, 3, 20, 8, 22, 36, 0, time.UTC)
	prolongBan(t, dir, recordedEnd, recordedEnd.AddDate(70, 0, 0))
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	// This comes before the gateway starts, because the gateway removes old lines.
	for _, log := range []string{"access", "security"} {
		out, code := cli.Combined(t, "logs", log, "--file", filepath.Join(dir, "data", log+".log"), "--request-id", "fixture-7")
		if code != 0 || !strings.Contains(out, "fixture-7") {
			t.Errorf("logs %s: exit %d: %s", log, code, out)
		}
	}

	type limitsRevision struct {
		Hash          string
		Number, Floor uint64
	}
	readRevision := func() (r limitsRevision) {
		if err := json.Unmarshal([]byte(read("data/limits-revision.json")), &r); err != nil || r.Number == 0 {
			t.Fatalf("the revision is %+v: %v", r, err)
		}
		return r
	}
	revision := readRevision()
	up := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(up.Close)
	g := testkit.StartGateway(t, strings.NewReplacer(
		`{address: "127.0.0.1:8080"}`, `{address: "{{.Listen}}", trusted_proxies: [127.0.0.0/8]}`,
		`127.0.0.1:9090",`, `{{.Admin}}", audit: {keep: 36500d},`,
		`http://127.0.0.1:8000`, up.URL,
	).Replace(read("sluice.yaml")), map[string]any{"Dir": dir})

	if out, _, code := cli.Run(t, "config", "export", "-c", g.Config); code != 0 || out != read("EXPORT.yaml") {
		t.Errorf("export: exit %d, %s\nwant %s", code, out, read("EXPORT.yaml"))
	}
	var recorded map[string]any
	answers := strings.ReplaceAll(read("ANSWERS.json"), `"until": "2027-`, `"until": "2097-`)
	if err := json.Unmarshal([]byte(answers), &recorded); err != nil || len(recorded) < 5 {
		t.Fatalf("%d recorded answers, %v", len(recorded), err)
	}
	expected := releases.ReadCollections(t, g, "fixture-token-fixture-token-fixture", slices.Collect(maps.Keys(recorded))...)
	releases.WantAll(t, recorded, expected)

	// The ban and the used part of a yearly quota last until their end.
	client, key := g.Client(t), testkit.Header("X-API-Key", strings.TrimSpace(read("KEY")))
	client.Get("/api/items/1", key, testkit.Header("X-Forwarded-For", "203.0.113.7")).Want(http.StatusForbidden)
	if got := client.Get("/api/export", key).Want(200).Header.Get("X-Ratelimit-Remaining"); got != "6" {
		t.Errorf("%s left of the year's quota, want 6", got)
	}

	g.Stop()
	if out := g.Output(); strings.Contains(out, `"ERROR"`) {
		t.Errorf("errors in the log: %s", out)
	}

	// Both versions compute the same revision of the limits, so that nodes of both agree on the newest one.
	if is := readRevision(); is != revision {
		t.Errorf("the revision of the limits is %+v, was %+v", is, revision)
	}

	// This version refuses to start with data of a later version, and does not change them.
	path := filepath.Join(dir, "data/facts.snap")
	newer := strings.Replace(read("data/facts.snap"), "slcfact1", "slcfact2", 1)
	if err := os.WriteFile(path, []byte(newer), 0o600); err != nil {
		t.Fatal(err)
	}
	g.Launch()
	if code := g.Wait(testkit.Timeout); code != 1 || !strings.Contains(g.Output(), "data/facts.snap (format 2)") {
		t.Errorf("serve with newer data: exit %d: %s", code, g.Output())
	}
	if read("data/facts.snap") != newer {
		t.Error("newer data were changed")
	}
	if aside, _ := filepath.Glob(filepath.Join(dir, "data", "*.bad")); len(aside) > 0 {
		t.Errorf("set aside: %q", aside)
	}
}

// TestReleasedPlansAreRead starts this version with data folders that have usage, a plan, a credit and a correction.
func TestReleasedPlansAreRead(t *testing.T) {
	t.Parallel()
	for _, commit := range testkit.Releases[releases.V04:] {
		t.Run(commit, func(t *testing.T) { readReleasedPlans(t, commit) })
	}
}

func readReleasedPlans(t *testing.T, commit string) {
	dir := copyReleasedData(t, commit)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	g := testkit.StartGateway(t, strings.NewReplacer(
		"127.0.0.1:8080", "{{.Listen}}", "127.0.0.1:9090", "{{.Admin}}", "http://127.0.0.1:8000", peers.StartEverything(t).URL,
		"usage: {", "usage: {keep_days: 36500d, ",
	).Replace(read("sluice.yaml")), map[string]any{"Dir": dir})

	if out := g.Output(); strings.Contains(out, "cannot be read") { // a node goes on without files such as outage.json
		t.Errorf("a file of the release is not read: %s", out)
	}
	if out, _, _ := cli.Run(t, "tenant", "account", "initech", "-c", g.Config); !strings.Contains(out, "order-4711") {
		t.Errorf("the credit is lost: %s", out)
	}
	out, _, _ := cli.Run(t, "tenant", "get", "initech", "-o", "json", "-c", g.Config)
	if got, want := yearlyUse(t, out), yearlyUse(t, read("PLAN.json")); len(want) != 3 || !maps.Equal(got, want) {
		t.Errorf("the yearly limit and its reserves have used %v, want %v", got, want)
	}
	for file, command := range map[string]string{
		"EXPORT.yaml": "config export", "USAGE.csv": "usage --from 2026-10-01 --to 2027-06-01 --by day,tenant,route -o csv",
	} {
		if out, _, code := cli.Run(t, append(strings.Fields(command), "-c", g.Config)...); code != 0 || out != read(file) {
			t.Errorf("%s: exit %d, %s\nwant %s", command, code, out, read(file))
		}
	}
	for _, file := range []string{"KEY", "KEY2"} {
		g.Client(t).Get("/api/items/1", testkit.Header("X-API-Key", strings.TrimSpace(read(file)))).Want(http.StatusOK)
	}
}

// yearlyUse returns how much is used of the limit yearly, its credit and its overage. The JSON of sluice tenant get has
// them under usage, and the recorded PLAN.json under items.
func yearlyUse(t *testing.T, text string) map[string]int64 {
	t.Helper()
	var usage struct {
		Items, Usage []struct {
			Policy string
			Used   int64
		}
	}
	if err := json.Unmarshal([]byte(text), &usage); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	used := map[string]int64{}
	for _, item := range append(usage.Items, usage.Usage...) {
		if strings.HasPrefix(item.Policy, "yearly") {
			used[item.Policy] = item.Used
		}
	}
	return used
}
