package commands

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

func TestFailingTestsStopEverythingButAColdStart(t *testing.T) {
	t.Parallel()
	const (
		closed  = "  - {path: /admin/*, service: app, auth: none, ip: {allow: [10.0.0.0/8]}}\n"
		typo    = "  - {path: /admins/*, service: app, auth: none, ip: {allow: [10.0.0.0/8]}}\n"
		tests   = "tests: [{request: GET /admin/users, expect: 403}]"
		failure = "tests[0]: GET /admin/users: expected 403"
	)
	vars := map[string]any{"Upstream": peers.StartEverything(t).URL, "More": typo + tests, "Listener": "", "Listeners": ""}
	g := testkit.StartGateway(t, gateways.PublicConfig, vars)
	health := func() string { return string(testkit.NewClient(t, g.AdminURL).Get("/readyz").Want(200).Body) }
	apply := func(more string, wantCode int, command ...string) string {
		t.Helper()
		g.WriteConfig(t, gateways.PublicConfig, map[string]any{"More": more})
		out, code := cli.Combined(t, append(command, "-c", g.Config)...)
		if code != wantCode {
			t.Fatalf("%s with %s: exit %d, want %d: %s", command, more, code, wantCode, out)
		}
		return out
	}
	g.Client(t).Get("/admin/users").Want(200)
	for range 2 { // the second is the file in force
		if out := apply(typo+"  - {path: /new, respond: ok}\n"+tests, 0, "reload"); strings.Count(out, failure) != 1 {
			t.Errorf("a reload that leaves the test failing prints %s", out)
		}
		if state := health(); !strings.Contains(state, "failing tests: 1, at ") || strings.Contains(state, "/admin") {
			t.Errorf("after a cold start, /readyz says %s", state)
		}
	}
	apply(typo+strings.Replace(tests, "}]", "}, {request: GET /admin/keys, expect: 403}]", 1), 1, "reload")
	apply(closed+tests, 0, "reload")
	if state := health(); strings.Contains(state, "failing tests") {
		t.Errorf("after the correction, /readyz says %s", state)
	}
	for _, command := range [][]string{{"check"}, {"reload"}, {"reload", "--upgrade"}} {
		if out := apply(typo+tests, 1, command...); !strings.Contains(out, failure) {
			t.Errorf("%s prints %s", command, out)
		}
		g.Client(t).Get("/admin/users").Want(403)
	}
	apply(closed+strings.Replace(tests, "403", "200", 1), 1, "reload") // only the test has changed

	if out, code := cli.Combined(t, "ban", "create", "192.0.2.1", "--for", "1h", "--reason", "test", "-c", g.Config); code != 0 {
		t.Fatal(out)
	}
	apply(closed+"tests: [{request: GET /open, expect: 200}]", 0, "reload", "--upgrade")
}

func TestTestsAreWrittenAndMissedWithoutAGateway(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "sluice.yaml")
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want := func(text string, present bool, args ...string) string {
		t.Helper()
		out, _ := cli.Combined(t, append(args, "-c", file)...)
		if strings.Contains(out, text) != present {
			t.Errorf("%s prints\n%s\nwant %q: %v", args, out, text, present)
		}
		return out
	}
	write("sluice.yaml", manyRoutes(1, "off")+"include: tests.yaml\n")
	write("tests.yaml", "")
	want("1 protected route: /api/r0/*", true, "check", "--production")
	write("tests.yaml", want("expect: 403", true, "check", "--print-tests"))
	want("protected route", false, "check", "--production")
	want("tests in 2 files", true, "check")

	match := []string{"config", "route", "match", "/api/r0/x", "--on-disk", "--tenant", "acme"}
	want("403", true, match...)
	want("403", false, append(match, "--permission", "p0")...)
}

func TestPrintedTestsAreAppendedOnce(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "sluice.yaml")
	if err := os.WriteFile(file, []byte(strings.TrimSpace(manyRoutes(1, "off"))), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, refused := range []bool{false, true} {
		out, err := exec.Command("sh", "-c", `"$0" check --print-tests "$1" >> "$1"`, testkit.Sluice(t), file).CombinedOutput()
		if (err != nil) != refused || strings.Contains(string(out), "has tests already") != refused {
			t.Errorf("%v: %s; want it refused: %v", err, out, refused)
		}
		if out, code := cli.Combined(t, "check", file); code != 0 || !strings.Contains(out, " tests") {
			t.Errorf("check prints %s", out)
		}
	}
}

// manyRoutes returns a file whose routes each require a permission.
func manyRoutes(routes int, firewall string) string {
	text := `auth: {issuers: [{issuer: "https://id.example/", audience: api}]}
services: {items: {upstreams: ["http://127.0.0.1:1"]}}
waf: {mode: "` + firewall + "\"}\nroutes:\n"
	for i := range routes {
		text += fmt.Sprintf("  - {path: /api/r%d/*, service: items, require: [p%d]}\n", i, i)
	}
	return text
}

// BenchmarkCheckWithTests reports the processor time of check for 1,000 routes, without and with their 3,000 tests.
func BenchmarkCheckWithTests(b *testing.B) {
	for _, mode := range []string{"detect", "block", "off"} {
		b.Run("waf="+mode, func(b *testing.B) {
			file := filepath.Join(b.TempDir(), "sluice.yaml")
			check := func(text string, flags ...string) (string, time.Duration) {
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					b.Fatal(err)
				}
				cmd := exec.Command(testkit.Sluice(b), append([]string{"check", file}, flags...)...)
				out, err := cmd.Output()
				if err != nil {
					b.Fatalf("%v: %s", err, out)
				}
				return string(out), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			}
			routes := manyRoutes(1000, mode)
			tests, _ := check(routes, "--print-tests")
			var sums [2]time.Duration
			for b.Loop() {
				for i, text := range []string{routes, routes + tests} {
					_, took := check(text)
					sums[i] += took
				}
			}
			b.ReportMetric(float64(sums[0].Milliseconds())/float64(b.N), "cpu-ms-without")
			b.ReportMetric(float64(sums[1].Milliseconds())/float64(b.N), "cpu-ms-with")
			b.ReportMetric(float64(sums[1])/float64(sums[0]), "ratio")
		})
	}
}
