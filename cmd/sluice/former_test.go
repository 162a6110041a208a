package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"
)

// movedCommands has a call of each command that has moved. The part before the bar is "former > today's" spelling.
var movedCommands = []string{
	"export > config export |",
	"apply > config apply | -f FILE --dry-run",
	"audit > config audit | --kind tenant",
	"route list > config route list |",
	"route match > config route match | /items --tenant acme",
	"lost-change list > cluster lost-change list |",
	"lost-change discard > cluster lost-change discard | tenant acme --reason r",
	"session list > tenant session list | --operators",
	"sessions end > tenant session delete | --all --reason r",
	"session renew-secret > tenant session renew-secret |",
	"bypass create > tenant bypass create | --tenant acme --for 1h --reason r",
	"bypass off > tenant bypass delete | b1 --reason r",
	"bypass list > tenant bypass list |",
	"notice test > tenant notice test |",
	"allow add > ban exception create | 192.0.2.1 --for 1h --reason r",
	"allow list > ban exception list | --kind address",
	"allow delete > ban exception delete | 192.0.2.1 --reason r",
	"address-list list > ban address-list list | -q scan",
	"address-list get > ban address-list get | scanners",
	"address-list set > ban address-list set | scanners --deny 192.0.2.0/24 --reason r",
	"address-list delete > ban address-list delete | scanners",
	"address-list add scanners > ban address-list set scanners --add | 192.0.2.1",
	"address-list remove scanners > ban address-list set scanners --remove | 192.0.2.1",
	"ban address-list add scanners > ban address-list set scanners --add | 192.0.2.1",
	"ban address-list remove scanners > ban address-list set scanners --remove | 192.0.2.1",
	"waf allow > waf exclude --request | 01JDCN --tenant-only --reason r",
	"waf allow > waf exclude --request | 01JDCN --dry-run",
	"rule list > waf rule list |",
	"rule get > waf rule get | notes",
	"rule set > waf rule set | notes --mode detect --reason r",
	"rule delete > waf rule delete | notes",
	"capture start > logs capture create | slow --tenant acme --status 5xx --for 1h --reason r",
	"capture list > logs capture list |",
	"capture delete > logs capture delete | slow",
	"silence create > alert silence create | --rule p99 --for 1h --reason r",
	"silence list > alert silence list |",
	"silence delete > alert silence delete | s1",
	"alerts silence > alert silence create | --label route=a --for 1h --create --reason r",
	"alert silences > alert silence list |",
	"alert unsilence > alert silence delete | s1",
	"alert-rule set > alert rule set | p99 off --reason r",
	"alert-rule delete > alert rule delete | p99",
	"whoami > auth whoami |",
	"tenant set acme --no-limit > tenant set acme --reset-limit | --route export",
	"key set k1 --no-limit > key set k1 --reset-limit |",
}

// replacedCommands have a result that no command of today has in the same form, so scripts keep their own.
var replacedCommands = map[string]string{ // the first call that each makes
	"cluster status":              "GET /api/v1/cluster ",
	"cluster members":             "GET /api/v1/cluster ",
	"tenant usage acme --by key":  "GET /api/v1/tenants/acme/usage?by=key ",
	"tenant domain queue --add 5": "GET /api/v1/domain-queue?add=5 ",
	"alert rules":                 "GET /api/v1/alerts/rules?limit=1000 ",
	"alert-rule list -q p9":       "GET /api/v1/alert-rules?limit=1000&q=p9 ",
	"alert-rule get p99":          "GET /api/v1/alert-rules/p99 ",
}

// movedLocalCommands work on files and processes, so the tests in test/ run them.
var movedLocalCommands = []string{
	"upgrade", "database copy", "import nginx", "import ingress", "import kong", "import traefik", "login", "logout",
}

// recordedRun is what a command has sent to the admin API, and what it has printed.
type recordedRun struct {
	calls []string
	text  string
	code  int
}

// recordingAPI responds to every call with an object that is also an empty list.
type recordingAPI struct {
	url, policies string

	mu    sync.Mutex // guards calls
	calls []string
}

func newRecordingAPI(t *testing.T) *recordingAPI {
	a := &recordingAPI{policies: filepath.Join(t.TempDir(), "policies.yaml")}
	if err := os.WriteFile(a.policies, []byte("tiers: {}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		a.mu.Lock()
		defer a.mu.Unlock()
		a.calls = append(a.calls, fmt.Sprintf("%s %s %s%s", r.Method, r.URL, r.Header.Get("Prefer"), body))
		io.WriteString(w, `{"items": [], "name": "n", "operator": {"role": "admin"}}`)
	}))
	t.Cleanup(server.Close)
	a.url = server.URL
	return a
}

func (a *recordingAPI) run(t *testing.T, line string) (r recordedRun) {
	args := strings.Fields(strings.ReplaceAll(line, "FILE", a.policies))
	r.text, r.code = run(t, newRoot(), append(args, "--admin", a.url, "--token", "t"))
	a.mu.Lock()
	defer a.mu.Unlock()
	r.calls, a.calls = a.calls, nil
	return r
}

func TestFormerSpellingsDoWhatTodaysDo(t *testing.T) {
	api := newRecordingAPI(t)
	for _, moved := range movedCommands {
		spellings, args, _ := strings.Cut(moved, "|")
		former, today, _ := strings.Cut(spellings, ">")
		then, now := api.run(t, former+args+" -o json"), api.run(t, today+args+" -o json")
		same := slices.Equal(then.calls, now.calls) && then.text == now.text
		if !same || then.code != 0 || now.code != 0 || len(now.calls) == 0 {
			t.Errorf("%s:\nformer %+v\ntoday  %+v", moved, then, now)
		}
	}
	for line, first := range replacedCommands {
		if got := api.run(t, line); got.code != 0 || !strings.HasPrefix(got.calls[0], first) {
			t.Errorf("%s: %+v; want %s", line, got, first)
		}
	}
}

func TestEveryFormerSpellingIsTested(t *testing.T) {
	root := newRoot()
	tested := map[*cobra.Command]bool{}
	lines := slices.Concat(movedCommands, movedLocalCommands)
	for line := range replacedCommands {
		lines = append(lines, line)
	}
	for _, line := range lines {
		cmd, _, _ := root.Find(strings.Fields(line))
		tested[cmd] = true
	}
	var walk func(cmd *cobra.Command, former bool)
	walk = func(cmd *cobra.Command, former bool) {
		former = former || isFormer(cmd)
		if former && !cmd.HasSubCommands() && !tested[cmd] {
			t.Errorf("%s is in none of the lists of this file", cmd.CommandPath())
		}
		for _, child := range cmd.Commands() {
			walk(child, former)
		}
	}
	walk(root, false)
}

// The flags for the gateway belong to the group in released versions, so scripts may have them before the verb.
func TestFlagsMayStandBeforeASubcommand(t *testing.T) {
	api := newRecordingAPI(t)
	for _, line := range []string{"cluster status", "cluster key acme", "config audit", "tenant bypass list", "logs capture list"} {
		group, rest, _ := strings.Cut(line, " ")
		args := append([]string{group, "--admin", api.url, "--token", "t", "-o", "json"}, strings.Fields(rest)...)
		if text, code := run(t, newRoot(), args); code != 0 || !strings.ContainsAny(text[:1], "[{") {
			t.Errorf("sluice %s: exit code %d, %s", args, code, text)
		}
	}
}
