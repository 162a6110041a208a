package main

import (
	"slices"
	"strings"
	"testing"
)

func TestAnUnknownWordLeadsToTheCommandsThatItMayMean(t *testing.T) {
	for line, meant := range map[string]string{
		"import nginx nginx.conf":             `"sluice config import" or "sluice key import"`,
		"apply -f policies.yaml":              `"sluice config apply"`,
		"export --help":                       `"sluice config export"`,
		"login https://gw.example":            `"sluice auth login"`,
		"silence list":                        `"sluice alert silence"`,
		"route list":                          `"sluice config route"`,
		"sessions list":                       `"sluice tenant session"`,
		"alert-rule list":                     `"sluice alert rule"`,
		"upgrade --config sluice.yaml":        `"sluice reload --upgrade"`,
		"cluster status":                      `"sluice status"`,
		"key revoke k1":                       `"sluice key delete"`,
		"ban add 192.0.2.1":                   `"sluice ban create"`,
		"ban address-list remove a 192.0.2.1": `"sluice ban address-list set --remove" or "sluice ban address-list delete"`,
		"ban address-list add a 192.0.2.1":    `"sluice ban address-list set --add"`,
		"tier remove pro":                     `"sluice tier set --remove" or "sluice tier delete"`,
		"tennant list":                        `"sluice tenant"`,
		"delete acme":                         "", // too many commands end in it
		"tenant list status":                  "", // no subcommand can stand here
	} {
		text, code := run(t, newRoot(), strings.Fields(line))
		first, _, _ := strings.Cut(text, "\n")
		_, got, _ := strings.Cut(strings.TrimSuffix(first, "?"), "; did you mean ")
		if code != 2 || !strings.Contains(first, "does not know what") || got != meant {
			t.Errorf("sluice %s: exit code %d, %q; want 2, and the hint %s", line, code, text, meant)
		}
	}
}

// A script that has a command in the wrong group must fail. Help or another result with exit code 0 would hide that.
func TestAWordOfAnotherGroupIsAWrongCall(t *testing.T) {
	root := newRoot()
	words := map[string]bool{}
	for _, cmd := range shownCommands(root) {
		words[cmd.Name()] = true
	}
	for _, flags := range [][]string{nil, {"--help"}} { // a flag stays set in root
		for _, group := range shownCommands(root) {
			for word := range words {
				if !group.HasSubCommands() || subcommand(group, word) != nil {
					continue
				}
				args := slices.Concat(wordsOf(group, word), flags)
				if text, code := run(t, root, args); code != 2 || !strings.HasPrefix(text, "sluice: ") {
					t.Errorf("sluice %s: exit code %d, %q; want 2, and only an error", args, code, text)
				}
			}
		}
	}
}

func TestHelpMayStandBeforeASubcommand(t *testing.T) {
	for _, line := range []string{"--help tenant", "help tenant", "tenant -h list", "logs security --help"} {
		if text, code := run(t, newRoot(), strings.Fields(line)); code != 0 || !strings.Contains(text, "Usage:") {
			t.Errorf("sluice %s: exit code %d, %q; want help", line, code, text)
		}
	}
}

func TestTheOnlyAliasesAreLsAndRm(t *testing.T) {
	aliases := map[string][]string{"list": {"ls"}, "delete": {"rm"}}
	for _, cmd := range shownCommands(newRoot()) {
		if want := aliases[cmd.Name()]; !slices.Equal(cmd.Aliases, want) {
			t.Errorf("%s has the aliases %q, want %q", cmd.CommandPath(), cmd.Aliases, want)
		}
	}
}

// The flags for the gateway also belong to the group, so scripts may have them before the verb.
func TestFlagsMayStandBeforeASubcommand(t *testing.T) {
	api := newRecordingAPI(t)
	for _, line := range []string{"cluster key acme", "config audit", "tenant bypass list", "logs capture list"} {
		group, rest, _ := strings.Cut(line, " ")
		args := append([]string{group, "--admin", api.url, "--token", "t", "-o", "json"}, strings.Fields(rest)...)
		if text, code := run(t, newRoot(), args); code != 0 || !strings.ContainsAny(text[:1], "[{") {
			t.Errorf("sluice %s: exit code %d, %s", args, code, text)
		}
	}
}
