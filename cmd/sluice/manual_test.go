package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"sluice/internal/testkit/source"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	// A call begins a line of a block or follows a prompt, a pipe or sudo. It ends where the shell's next part begins.
	callInBlock = regexp.MustCompile(`(?m)(?:^ *|\$ |\$\(|\| |&& |sudo )(?:[./]*bin/)?sluice ([a-z][^|#;&>)\n]*)`)
	callInText  = regexp.MustCompile("`(?:sudo )?sluice ([a-z][^`|]*)`")
	quotedText  = regexp.MustCompile(`"[^"]*"|'[^']*'`)
	commandName = regexp.MustCompile(`^[a-z][a-z-]*$`)
)

// TestCommandsInDocumentsExist checks the commands and flags in all examples. They must have the spelling that help
// shows.
func TestCommandsInDocumentsExist(t *testing.T) {
	const top = "../.."
	// The changelog also names removed commands.
	files := source.Files(t, top, "*.md", ":!CHANGELOG.md")
	root, calls := newRoot(), 0
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, file := range files {
		page, err := os.ReadFile(filepath.Join(top, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, call := range callsIn(string(page)) {
			calls++
			if err := checkCall(root, strings.Fields(quotedText.ReplaceAllString(call, "TEXT"))); err != nil {
				t.Errorf("%s: sluice %s: %v", file, call, err)
			}
		}
	}
	if calls < 200 {
		t.Errorf("saw %d calls; the documents have more", calls)
	}
}

// callsIn returns the arguments of the calls of sluice in a page.
func callsIn(page string) (calls []string) {
	found := callInText.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1)
	for _, block := range codeBlock.FindAllString(page, -1) {
		found = append(found, callInBlock.FindAllStringSubmatch(strings.ReplaceAll(block, "\\\n", ""), -1)...)
	}
	for _, m := range found {
		calls = append(calls, m[1])
	}
	return calls
}

func checkCall(cmd *cobra.Command, args []string) error {
	for len(args) > 0 && cmd.HasSubCommands() && commandName.MatchString(args[0]) {
		next := subcommand(cmd, args[0])
		if next == nil && cmd.ValidateArgs(args[:1]) == nil {
			break // an argument
		}
		if next == nil {
			return fmt.Errorf("the help of %s shows no command %s", cmd.CommandPath(), args[0])
		}
		cmd, args = next, args[1:]
	}
	cmd.InitDefaultHelpFlag()
	for _, arg := range args {
		long, isFlag := strings.CutPrefix(arg, "--")
		if !isFlag {
			continue
		}
		name, _, _ := strings.Cut(long, "=")
		if flag := cmd.Flag(name); flag == nil || flag.Hidden {
			return fmt.Errorf("the help of %s shows no flag --%s", cmd.CommandPath(), name)
		}
	}
	return nil
}

func subcommand(parent *cobra.Command, name string) *cobra.Command {
	for _, cmd := range parent.Commands() {
		if cmd.Name() == name && !cmd.Hidden {
			return cmd
		}
	}
	return nil
}
