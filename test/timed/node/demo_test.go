package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/node/admin/usageapi"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
)

// TestDemoDoesWhatItPrints runs the demo, and then each command that it prints in a shell.
func TestDemoDoesWhatItPrints(t *testing.T) {
	dir := t.TempDir()
	demo := testkit.Start(t, testkit.Command{Path: testkit.Sluice(t), Args: []string{"demo", "--redis", "off", "--dir", dir, "--port-base", strconv.Itoa(testkit.FreePorts(t, 11))}})
	demo.WaitOutput("Ctrl-C stops everything", time.Minute)
	var file struct {
		Steps []struct{ Title, Command, Expect string }
		Nodes []struct {
			Address, Admin string
			PIDFile        string `json:"pid_file"`
		}
	}
	data, err := os.ReadFile(filepath.Join(dir, "demo.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &file); err != nil {
		t.Fatal(err)
	}
	// The output that each step promises, in the order of the steps.
	wants := []string{
		`(?s)HTTP/1.1 200 .*"tenant": "acme"`,
		`(?is)HTTP/1.1 200 .*X-RateLimit-Limit: 5000`,
		`(?is)HTTP/1.1 401 .*WWW-Authenticate: Bearer`,
		`(?s)HTTP/1.1 200 .*"path": "/public/hello"`,
		`(?s)HTTP/1.1 200 .*"tenant": "acme"`,
		`(?s)HTTP/1.1 403 .*insufficient_scope`,
		`(?s)HTTP/1.1 200 .*"path": "/api/admin/users"`,
		`^$`,
		`(?s)HTTP/1.1 429 .*Retry-After: [1-9].*"explanation_url":"http://127.0.0.1:[0-9]+/account/\?request=`,
		`(?s)HTTP/1.1 200 .*"limit": 1000,\s*"used": [1-9]`,
		`(?s)authority +demo-[123], copy at demo-[123]\ntokens +1000 = [0-9]+ used \+ [0-9]+ held \+ 0 free.*demo-1 `,
		`(?s)acme\n.*20000/1h`,
		`(?i)^(X-RateLimit-Limit: 20000\r\n){3}$`,
		`(?s)"id":\s*"acme".*"requests":\s*30000`,
		`(?i)^(X-RateLimit-Limit: 30000\r\n){3}$`,
		`(?s)"access_token":.*"token_type":\s*"Bearer".*"expires_in"`,
		`(?s)HTTP/1.1 422 .*"page"`,
		`GET /api/items/\{id\} `,
		`(?s)HTTP/1.1 200 .*"tools":\[\{"description":"Finds[^\]]*"name":"search"\}\]`,
		`(?s)HTTP/1.1 200 .*It needs the tier premium or enterprise.*"isError":true`,
		`(?s)HTTP/1.1 200 .*"tool:export";r=9;.*anvil`,
	}
	if len(file.Steps) != len(wants) {
		t.Fatalf("%d steps, want %d", len(file.Steps), len(wants))
	}
	for i, s := range file.Steps {
		try := func() error {
			out, err := exec.Command("bash", "-c", ". "+dir+"/tokens.env; "+s.Command).Output()
			if err != nil {
				return fmt.Errorf("%s: %w", s.Title, err)
			}
			if !regexp.MustCompile(wants[i]).Match(out) {
				return fmt.Errorf("%s: promised %q, got\n%s", s.Title, s.Expect, out)
			}
			return nil
		}
		if strings.HasPrefix(s.Command, "sleep ") { // on a busy machine, one second may be too short
			testkit.Eventually(t, testkit.Timeout, try)
		} else if err := try(); err != nil {
			t.Error(err)
		}
	}
	if len(file.Nodes) != 3 {
		t.Fatalf("%d nodes", len(file.Nodes))
	}
	if lines := strings.Count(demo.Output(), "\n"); lines > 24 {
		t.Errorf("the first screen has %d lines", lines)
	}
	// The count of the cluster is the sum of the counts of all nodes.
	testkit.Eventually(t, testkit.Timeout, func() error {
		out, code := cli.Combined(t, "tenant", "get", "acme", "-o", "json", "-c", filepath.Join(dir, "sluice.yaml"))
		var used struct{ Usage []usageapi.Usage }
		if err := json.Unmarshal([]byte(out), &used); err != nil || code != 0 || len(used.Usage) == 0 {
			return fmt.Errorf("exit %d: %s", code, out)
		}
		u, parts := used.Usage[0], int64(0)
		for _, n := range u.Nodes {
			if parts += n.Used; n.Used == 0 || n.Held < 0 {
				return fmt.Errorf("usage: %s has no part: %s", n.Node, out)
			}
		}
		if u.Scope != usageapi.ScopeCluster || u.Limit != 30000 || len(u.Nodes) != 3 || u.Used != parts || u.Used < 1000 || u.Used > 1100 || u.Used+u.Remaining != u.Limit || u.Reset.IsZero() {
			return fmt.Errorf("usage: %s", out)
		}
		return nil
	})

	// The demo restarts a node that was killed. Meanwhile the other nodes serve.
	before := pidOf(t, file.Nodes[1].PIDFile)
	if err := syscall.Kill(before, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	demo.WaitOutput("demo-2 ended", bound.Wait(10*time.Second))
	testkit.NewClient(t, file.Nodes[2].Address).Get("/public/hello").Want(200)
	testkit.Eventually(t, testkit.Timeout, func() error {
		if pidOf(t, file.Nodes[1].PIDFile) == before {
			return errors.New("it has not been restarted")
		}
		r, err := http.Get(file.Nodes[1].Address + "/public/hello")
		if err == nil {
			r.Body.Close()
		}
		return err
	})

	pid, err := os.ReadFile(file.Nodes[0].PIDFile)
	if err != nil {
		t.Fatal(err)
	}
	if n, err := strconv.Atoi(strings.TrimSpace(string(pid))); err != nil || syscall.Kill(n, 0) != nil {
		t.Errorf("the pid file has %q, which is not a process", pid)
	}
	demo.Signal(syscall.SIGINT)
	if code := demo.Wait(bound.Wait(20 * time.Second)); code != 0 {
		t.Errorf("exit code %d", code)
	}
	if _, err := net.DialTimeout("tcp", strings.TrimPrefix(file.Nodes[0].Address, "http://"), time.Second); err == nil {
		t.Error("the gateway still listens")
	}
}

// pidOf reads a pid file.
func pidOf(t *testing.T, path string) int {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestDemoSaysWhichPortsAreTaken(t *testing.T) {
	base := testkit.FreePorts(t, 11)
	l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(base+1))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	out, err := exec.Command(testkit.Sluice(t), "demo", "--dir", t.TempDir(), "--redis", "off", "--port-base", strconv.Itoa(base)).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "port "+strconv.Itoa(base+1)) || !strings.Contains(string(out), "--port-base") {
		t.Errorf("%v: %s", err, out)
	}
}
