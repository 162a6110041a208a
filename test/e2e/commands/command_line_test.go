package commands

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// laptop is an operator's machine: it has a home, and neither a configuration nor a token.
type laptop struct {
	t    *testing.T
	home string
}

func (l laptop) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(l.t.Context(), testkit.Sluice(l.t), args...)
	cmd.Dir = l.home
	cmd.Env = []string{"HOME=" + l.home}
	return cmd
}

// says runs a command, and expects an exit code and a part of what it prints.
func (l laptop) says(line string, code int, want string) {
	l.t.Helper()
	cmd := l.command(strings.Fields(line)...)
	out, _ := cmd.CombinedOutput() // the exit code tells
	if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(string(out), want) {
		l.t.Errorf("sluice %s: exit code %d, %q; want %d, %q", line, got, out, code, want)
	}
}

// signIn runs sluice auth login. enter gets the page and the code that it shows.
func (l laptop) signIn(url string, enter func(page, code string)) {
	l.t.Helper()
	login := l.command("auth", "login", url)
	notes, err := login.StderrPipe()
	if err != nil {
		l.t.Fatal(err)
	}
	if err := login.Start(); err != nil {
		l.t.Fatal(err)
	}
	lines := bufio.NewScanner(notes)
	after := func(prefix string) string {
		lines.Scan()
		text, ok := strings.CutPrefix(lines.Text(), prefix)
		if !ok {
			l.t.Fatalf("sluice auth login says %q, want %q", lines.Text(), prefix)
		}
		return text
	}
	code := after("Your one-time code: ")
	enter(after("Enter it at "), code)
	if err := login.Wait(); err != nil {
		l.t.Fatalf("sluice auth login: %v", err)
	}
}

func TestAnOperatorSignsInFromTheCommandLine(t *testing.T) {
	t.Parallel()
	issuer := issuers.Start(t)
	g := testkit.StartGateway(t, gateways.SignInConfig, map[string]any{"Issuer": issuer.URL()})
	l := laptop{t, t.TempDir()}
	l.says("auth login", 2, "sluice auth login URL")
	var p *browser.Page
	enter := func(page, code string) {
		if p == nil {
			p = browser.Open(t, page)
			p.Allow(issuer.URL())
			p.Click("Continue with 127.0.0.1")
			browser.Follow(p, "otto")
		} else {
			p.Go("/ui/terminal")
		}
		p.Sees("The terminal will act as otto@sluice.example")
		p.Accessible()
		p.Fill("Code", code)
		p.Click("Sign in the terminal")
		p.Sees("Your terminal is signed in")
	}
	l.signIn(g.AdminURL+"/ui/", enter)
	l.says("auth whoami", 0, "otto@sluice.example")
	l.says("tenant set acme --notes vip --reason ticket-7", 0, "vip")
	l.says("config audit --kind tenant", 0, "otto@sluice.example")
	l.says("config audit --kind tenant", 0, "ticket-7")
	l.says("tier set gold --requests 5", 1, "needs the role admin")
	l.says("auth whoami -c "+g.Config, 0, "otto@sluice.example") // and not the configuration's token
	l.says("ui", 0, "#link=")
	file, err := os.Stat(filepath.Join(l.home, ".config/sluice/logins.json"))
	if err != nil || file.Mode().Perm() != 0o600 {
		t.Errorf("the file with the token: %v, %v; want the mode 0600", file, err)
	}

	l.says("auth logout", 0, "signed out of "+g.AdminURL)
	l.says("status", 1, "sluice auth login")
	l.says("auth whoami -c "+g.Config, 0, "bootstrap")

	l.signIn(g.AdminURL, enter)
	if out, code := cli.Combined(t, "tenant", "session", "delete", "--operators", "--all", "-c", g.Config); code != 0 {
		t.Fatal(out)
	}
	l.says("status", 1, "has ended; run sluice auth login")
}

// TestCommandsAgainstAGateway checks those conventions that need one. [TestAChangeChangesOnlyWhatItNames] has -o json
// of all changes.
func TestCommandsAgainstAGateway(t *testing.T) {
	t.Parallel()
	g := testkit.StartGateway(t, changesConfig, nil)
	stdout := func(line string) string {
		t.Helper()
		var out, notes strings.Builder
		root := commandTree()
		root.SetOut(&out)
		root.SetErr(&notes)
		words := strings.Split(line, " ")
		last := len(words)
		if words[0] == "__complete" {
			last = slices.IndexFunc(words, func(word string) bool { return word == "|" })
			words = slices.Delete(words, last, last+1)
		}
		root.SetArgs(slices.Insert(words, last, "--admin", g.AdminURL, "--token", changesToken))
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Errorf("sluice %s: %v", line, err)
		}
		return out.String()
	}

	for _, line := range []string{
		"tenant set org_1 --name Acme", "tenant set org_2 --name $(id)", "tier set gold --requests 5",
		"key create --tenant org_1 --name export", "tenant suspend org_1", "tenant resume org_1", "reload",
	} {
		reason := "why-" + strings.Join(strings.Fields(line), "-")
		stdout(line + " --reason " + reason)
		if audit := stdout("config audit --limit 3"); !strings.Contains(audit, reason) {
			t.Errorf("the reason of %s is not in the audit log:\n%s", line, audit)
		}
	}

	for _, line := range []string{
		"status", "config", "config export", "config audit", "usage", "usage waiting", "ui", "top", "auth whoami",
		"config route list", "config route match /export", "service list", "tenant list", "tenant get Acme",
		"tenant account Acme", "tenant domain list", "tier list", "tier get gold", "key list", "tenant session list",
		"tenant bypass list", "ban list", "ban exception list", "ban address-list list", "waf rule list",
		"logs capture list", "alert list", "alert test", "alert silence list", "alert rule list",
	} {
		if out := stdout(line + " -o json"); !json.Valid([]byte(out)) {
			t.Errorf("sluice %s -o json prints %q", line, out)
		}
	}

	stdout("alert rule set traffic_low off --reason night")
	stdout("alert rule set error_rate > 3% for 2m --reason noisy")
	for line, want := range map[string]string{
		"alert rule list":                  `(?s)error_rate +\w+ +database +> 3% for 2m +noisy\n.*node_lost +page +default .*traffic_low +- +database +off +night\n`,
		"alert rule get node_lost -o json": `"source": "default"`,
		"tenant get Acme --by route":       `(?s)^tenant +org_1\n.*\nROUTE +REQUESTS +USED +REJECTED\n`,
		"tenant get Acme --by key -o json": `"usage_by": \{`,
		"status --verbose -o json":         `^\{\n  "nodes": \[`,
	} {
		if out := stdout(line); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("sluice %s prints:\n%s\nwant %s", line, out, want)
		}
	}

	for line, want := range map[string]string{ // | is where the address and the token go
		"tenant get | ":                  "org_1\tAcme\norg_2\t\n",
		"tenant suspend | Ac":            "Acme\torg_1\n",
		"tenant suspend | $":             "",
		"logs | --tenant org_1":          "org_1\tAcme\n",
		"tenant set org_1 | --tier ":     "gold\t\nstandard\t\n",
		"tier delete | g":                "gold\t\n",
		"key create | --route items,exp": "items,export\tapp\n",
	} {
		got, _, _ := strings.Cut(stdout("__complete "+line), ":")
		if plain := strings.NewReplacer("\t\n", "\n").Replace; plain(got) != plain(want) {
			t.Errorf("%s is completed with %q, want %q", line, got, want)
		}
	}
}
