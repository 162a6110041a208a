package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sluice/cmd/cli"
)

// The tests of this file hold every command to docs/reference/cli.md. A new last word of a command must be added to one
// of these lists, which is the moment to ask whether list, get, create, set or delete would do.
var (
	// changing are the verbs of commands that change something through the admin API.
	changing = strings.Fields(`create set delete apply reload drain undrain suspend resume raise correct rotate lift
		exclude install use renew-secret send discard restore`)
	// reading are the last words of commands that change nothing, or only files and processes of this machine.
	reading = strings.Fields(`list get status usage account key match test check explain audit logs top ui config export
		version init nginx ingress kong traefik copy serve demo login logout whoami waiting keyring hits`)
	// alsoChanging are commands whose last word does not say so.
	alsoChanging = []string{"sluice key import", "sluice tenant domain check"}
	// withOwnResult have subcommands, and also do something without one.
	withOwnResult = []string{"sluice config", "sluice usage", "sluice logs", "sluice cluster keyring"}
	// withoutResult run until they are stopped.
	withoutResult = []string{"sluice serve", "sluice demo"}
)

// shownCommands returns the commands that help lists.
func shownCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, child := range cmd.Commands() {
		if !child.Hidden {
			all = append(all, shownCommands(child)...)
		}
	}
	return all
}

func wordsOf(cmd *cobra.Command, more ...string) []string {
	return append(strings.Fields(cmd.CommandPath())[1:], more...)
}

// run runs a command line in this process. It returns all that it has printed.
func run(t *testing.T, root *cobra.Command, args []string) (text string, code int) {
	var out strings.Builder
	root.SetOut(&out)
	root.SetErr(&out)
	code = cli.Run(t.Context(), root, args)
	return out.String(), code
}

var plural = regexp.MustCompile(`[^s]s$`)

func TestCommandsFollowTheConventions(t *testing.T) {
	for _, cmd := range shownCommands(newRoot()) {
		path := cmd.CommandPath()
		if cmd.Short == "" || strings.HasSuffix(cmd.Short, ".") {
			t.Errorf("%s has the summary %q; want one without a period", path, cmd.Short)
		}
		if cmd.HasSubCommands() && !slices.Contains(withOwnResult, path) {
			if plural.MatchString(cmd.Name()) {
				t.Errorf("%s: want a noun in the singular", path)
			}
			continue
		}
		changes := slices.Contains(changing, cmd.Name()) || slices.Contains(alsoChanging, path)
		if !changes && !slices.Contains(reading, cmd.Name()) {
			t.Errorf("%s has a verb of its own; use list, get, create, set or delete if one fits", path)
		}
		if changes && cmd.Flag("reason") == nil {
			t.Errorf("%s changes something, and has no --reason", path)
		}
		output := cmd.Flag("output")
		printsJSON := output != nil && output.Shorthand == "o" && output.Value.Set("json") == nil
		if !printsJSON && !slices.Contains(withoutResult, path) {
			t.Errorf("%s has no -o json", path)
		}
		if strings.Contains(cmd.Use, " TENANT") && cmd.ValidArgsFunction == nil {
			t.Errorf("%s does not complete its TENANT", path)
		}
		for _, name := range []string{"tenant", "tier", "route"} {
			if _, completes := cmd.GetFlagCompletionFunc(name); cmd.Flag(name) != nil && !completes {
				t.Errorf("%s does not complete --%s", path, name)
			}
		}
	}
}

// goText matches what errors of Go's library, Cobra and pflag have in them.
var goText = regexp.MustCompile(`strconv\.|parsing "|[ (](time|json|yaml|x509|tls|http|connect): |` +
	`dial tcp|(open|stat|read) \S+: |context deadline|invalid (argument|character|syntax)|\(s\)|\bEOF\b|%!`)

func TestAWrongCallPointsToItsOwnHelp(t *testing.T) {
	root := newRoot() // none of these calls sets a flag that another one notices
	for _, cmd := range shownCommands(root) {
		calls := [][]string{{"--no-such-flag"}, {"-Z"}}
		if !strings.Contains(cmd.Use, "...") && cmd.Parent() != nil {
			calls = append(calls, []string{"far", "too", "many", "words"})
		}
		cmd.InheritedFlags() // adds them to Flags
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.NoOptDefVal == "" {
				calls = append(calls, []string{"--" + f.Name})
			}
			if kind := f.Value.Type(); kind != "string" && kind != "stringArray" {
				calls = append(calls, []string{"--" + f.Name + `=wro"ng`})
			}
		})
		for _, call := range calls {
			text, code := run(t, root, wordsOf(cmd, call...))
			if code != 2 || !strings.Contains(text, "'"+cmd.CommandPath()+" --help'") || goText.MatchString(text) {
				t.Errorf("%s %s: exit code %d, %s", cmd.CommandPath(), call, code, text)
			}
		}
	}
}

func TestAWrongCallSaysWhatWouldBeRight(t *testing.T) {
	for line, want := range map[string]string{
		"tenant set acme --reqests 5":                   `did you mean "--requests"?`,
		"tenant set acme --requests many":               `--requests takes a whole number, not "many"`,
		"tenant set acme --requests unlimited":          "--requests 1000000000 --per 1m",
		"top --every 3":                                 `--every takes a duration, such as 30s, 5m or 2h, not "3"`,
		"tier create gold --requests 5":                 `did you mean "sluice tier set"?`,
		"tenant remove acme":                            `did you mean "sluice tenant delete"?`,
		"tenant show acme":                              `did you mean "sluice tenant get"?`,
		"tenant correct acme":                           "--amount and --reason are required",
		"waf exclude --request 01JDCN":                  "--reason is required, unless you give --dry-run",
		"waf exclude 942100 --dry-run":                  "--reason is required",
		"waf exclude 942100 --request 01JDCN":           "either RULE|TAG or --request",
		"waf exclude --request 01JDCN --route a":        "--route does not go with --request",
		"waf exclude 942100 --tenant-only":              "--tenant-only needs --request",
		"alert silence create --rule p99 --for 1h":      "--reason is required",
		"logs access --sinse 1h":                        `did you mean "--since"?`,
		"cluster database copy --admin gw:9090":         "there is no flag --admin",
		"reload --wait 1m":                              "--wait needs --upgrade",
		"reload --upgrade --admin gw:9090":              "does not go with --admin",
		"tenant session list --operators --tenant acme": "--operators does not go with --tenant",
		"config apply":                                  "takes one FILE, as in -f policies.yaml",
		"config apply a.yaml":                           "takes its FILE after -f",
		"config apply -f a.yaml -f b.yaml":              "takes one FILE",
	} {
		if text, code := run(t, newRoot(), strings.Fields(line)); code != 2 || !strings.Contains(text, want) {
			t.Errorf("sluice %s: exit code %d, %q; want 2, %q", line, code, text, want)
		}
	}
}

var commandInText = regexp.MustCompile("sluice((?: [a-z][a-z-]*)+)")

// keyDerivation matches the labels of derived keys, which look like commands and must never change.
var keyDerivation = regexp.MustCompile(`hkdf\.Key\(.*`)

// otherSpelling returns the first command in text that has an alias or lacks its group, or "".
func otherSpelling(root *cobra.Command, text string) string {
	for _, match := range commandInText.FindAllStringSubmatch(keyDerivation.ReplaceAllString(text, ""), -1) {
		cmd := root
		for word := range strings.FieldsSeq(match[1]) {
			i := slices.IndexFunc(cmd.Commands(), func(c *cobra.Command) bool {
				return c.Name() == word || c.HasAlias(word)
			})
			hasIt := func(group *cobra.Command) bool { return subcommand(group, word) != nil }
			if i < 0 && slices.ContainsFunc(cmd.Commands(), hasIt) {
				return match[0]
			}
			if i < 0 {
				break
			}
			cmd = cmd.Commands()[i]
			if cmd.Name() != word {
				return match[0]
			}
		}
	}
	return ""
}

func TestTheOverviewFitsOneScreen(t *testing.T) {
	root := newRoot()
	text, _ := run(t, root, []string{"--help"})
	lines := slices.Collect(strings.Lines(text))
	if len(lines) > 40 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > 100 }) {
		t.Errorf("want at most 40 lines of 100 columns:\n%s", text)
	}
	for _, cmd := range root.Commands() {
		named := regexp.MustCompile(`(?m)^  ` + cmd.Name() + ` |^Other commands:.* ` + cmd.Name() + `[,.]`)
		if named.MatchString(text) == cmd.Hidden {
			t.Errorf("%s is hidden: %v, but the overview is:\n%s", cmd.Name(), cmd.Hidden, text)
		}
	}
}

var (
	// retiredWords have given way to reject, ban, tier and ban exception.
	retiredWords = regexp.MustCompile(`(?i)refus|\bplans?\b|allowance|\blets? (\w+ ){0,2}in\b|\bblock(s|ed|ing|list)\b`)
	// internalWords belong only in the help of commands that show them with --verbose.
	internalWords = regexp.MustCompile(`\bterms?\b|allocation table|\bamber\b`)
)

func TestHelpUsesOneWordForEachThing(t *testing.T) {
	root := newRoot()
	for _, cmd := range shownCommands(root) {
		text, _ := run(t, root, wordsOf(cmd, "--help"))
		found := retiredWords.FindAllString(text, -1)
		if cmd.Flag("verbose") == nil {
			found = append(found, internalWords.FindAllString(text, -1)...)
		}
		if len(found) > 0 {
			t.Errorf("%s --help has %q", cmd.CommandPath(), found)
		}
	}
}

func TestHelpShowsOneSpelling(t *testing.T) {
	root := newRoot()
	for _, cmd := range shownCommands(root) {
		text, code := run(t, root, wordsOf(cmd, "--help"))
		if other := otherSpelling(root, text); code != 0 || other != "" || strings.Contains(text, "Aliases") {
			t.Errorf("%s --help: exit code %d, the spelling %q in:\n%s", cmd.CommandPath(), code, other, text)
		}
	}
}

func TestHelpShowsSwitchesWithoutAValue(t *testing.T) {
	text, _ := run(t, newRoot(), []string{"key", "import", "--help"})
	if !strings.Contains(text, " --dry-run  ") || strings.Contains(text, "false") {
		t.Errorf("want --dry-run without a value or a default:\n%s", text)
	}
}
