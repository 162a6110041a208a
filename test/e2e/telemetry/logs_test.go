package telemetry

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const logsConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
logs: {access: {file: "{{.Dir}}/access.log"}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: works, path: /works, service: app, auth: none}
  - {name: fails, path: /fails, service: app, auth: none}
`

// TestLogsAreSearchedAndFollowed searches the logs of a real node by the command, through the node and in its file.
func TestLogsAreSearchedAndFollowed(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/fails" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(app.Close)
	g := testkit.StartGateway(t, logsConfig, map[string]any{"Upstream": app.URL})
	client, file := testkit.NewClient(t, g.URL), filepath.Join(g.Dir, "access.log")
	for _, id := range []string{"works-0", "works-1", "works-2", "fails-0"} {
		client.Get("/"+id[:5], testkit.Header("X-Request-ID", id))
		testkit.Eventually(t, testkit.Timeout, func() error { // lines are written a little later, in any order
			if text, err := os.ReadFile(file); !strings.Contains(string(text), id) {
				return fmt.Errorf("no line of %s, %v", id, err)
			}
			return nil
		})
	}
	ids := func(args ...string) (ids string, err error) {
		out, stderr, code := cli.Run(t, append([]string{"logs", "-o", "json"}, args...)...)
		if code != 0 {
			return "", fmt.Errorf("exit %d: %s", code, stderr)
		}
		for line := range strings.Lines(out) {
			var l struct {
				ID string `json:"request_id"`
			}
			if err := json.Unmarshal([]byte(line), &l); err != nil {
				return "", err
			}
			ids += l.ID + " "
		}
		return strings.TrimSpace(ids), nil
	}
	for _, from := range [][]string{{"-c", g.Config}, {"--file", file}} {
		if got, err := ids(append(from, "--since", "1h")...); got != "works-0 works-1 works-2 fails-0" {
			t.Errorf("found %q, %v", got, err)
		}
		for want, args := range map[string][]string{
			"fails-0": {"--status", "5xx"}, "works-1": {"--request-id", "works-1"}, "works-1 works-2": {"--route", "works", "-n", "2"}, "": {"--tenant", "nobody"},
		} {
			if got, err := ids(append(args, from...)...); got != want || err != nil {
				t.Errorf("%q: %q, %v; want %q", args, got, err, want)
			}
		}
	}
	if out, _, code := cli.Run(t, "logs", "-c", g.Config, "--status", "500"); code != 0 || !strings.Contains(out, "GET /fails") || strings.Contains(out, "/works") {
		t.Errorf("exit %d:\n%s", code, out)
	}
	if _, stderr, code := cli.Run(t, "logs", "-c", g.Config, "--status", "odd"); code != 1 || !strings.Contains(stderr, "503, 5xx or >=400") {
		t.Errorf("exit %d: %s", code, stderr)
	}

	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout) // ends the wait for a line that never comes
	defer cancel()
	follow := exec.CommandContext(ctx, testkit.Sluice(t), "logs", "-c", g.Config, "-f", "-n", "1", "--status", "5xx")
	out, err := follow.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := follow.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = follow.Process.Kill() // if it still runs
		_ = follow.Wait()
	}()
	lines := bufio.NewScanner(out)
	next := func(want string) {
		t.Helper()
		if !lines.Scan() || !strings.Contains(lines.Text(), want) {
			t.Fatalf("%q, want %s", lines.Text(), want)
		}
	}
	next("REQUEST ID")
	next("fails-0")
	client.Get("/works")
	client.Get("/fails", testkit.Header("X-Request-ID", "fails-1"))
	next("fails-1")
}

// TestPayloadsAreCapturedForAWhile captures payloads by the command: only of one route and status, redacted,
// truncated, and only for the given time.
func TestPayloadsAreCapturedForAWhile(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path == "/fails" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprintf(w, `{"why": "broken", "password": "yellow-feather-77", "long": [%s0]}`, strings.Repeat(`"words of it", `, 4000))
	}))
	t.Cleanup(app.Close)
	g := testkit.StartGateway(t, logsConfig, map[string]any{"Upstream": app.URL})
	client := testkit.NewClient(t, g.URL)
	command := func(wantCode int, args ...string) string {
		t.Helper()
		out, stderr, code := cli.Run(t, append(args, "-c", g.Config)...)
		if code != wantCode {
			t.Fatalf("%q: exit %d: %s%s", args, code, out, stderr)
		}
		return out + stderr
	}
	fail := func(id string) {
		client.Post("/fails", testkit.Header("X-Request-ID", id), testkit.JSON(map[string]string{"note": "hello", "token": "yellow-feather-78"})).Want(500)
	}
	captured := func(want string) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			if out := command(0, "logs", "payload", "-o", "json"); strings.Count(out, "\n") != 1 || !strings.Contains(out, want) {
				return fmt.Errorf("%s", out)
			}
			return nil
		})
	}

	fail("before")
	if output := command(2, "logs", "capture", "create", "it", "--reason", "why"); !strings.Contains(output, "--for 15m") {
		t.Error(output)
	}
	if output := command(1, "logs", "capture", "create", "it", "--for", "200h", "--reason", "why"); !strings.Contains(output, "7d") {
		t.Error(output)
	}
	command(0, "logs", "capture", "create", "it", "--route", "fails", "--status", "5xx", "--for", "1h", "--reason", "ticket 4711")
	if output := command(0, "logs", "capture", "list"); !strings.Contains(output, "ticket 4711") || !strings.Contains(output, "100%") {
		t.Error(output)
	}
	client.Get("/works", testkit.Header("X-Request-ID", "other-route")).Want(200)
	fail("wanted")
	captured(`"request_id":"wanted"`)
	out := command(0, "logs", "payload", "-o", "json")
	for _, want := range []string{`\"note\":\"hello\"`, `\"why\": \"broken\"`, `"response_cut":true`, "[redacted:field]"} {
		if !strings.Contains(out, want) {
			t.Errorf("lacks %s: %.2000s", want, out)
		}
	}
	if strings.Contains(out, "yellow-feather") || len(out) > 64<<10 {
		t.Errorf("%d bytes: %.2000s", len(out), out)
	}
	command(0, "logs", "capture", "delete", "it")
	fail("after")

	command(0, "logs", "capture", "create", "short", "--for", "1s", "--reason", "ends by itself")
	testkit.Eventually(t, testkit.Timeout, func() error {
		if output := command(0, "logs", "capture", "list"); strings.Contains(output, "short") {
			return fmt.Errorf("%s", output)
		}
		return nil
	})
	fail("much later")
	// The log is in order. If later payloads were captured, they would be there now.
	client.Get("/works", testkit.Header("X-Request-ID", "last")).Want(200)
	testkit.Eventually(t, testkit.Timeout, func() error {
		if out := command(0, "logs", "--request-id", "last", "-o", "json"); !strings.Contains(out, "last") {
			return fmt.Errorf("not written")
		}
		return nil
	})
	captured(`"request_id":"wanted"`)
}
