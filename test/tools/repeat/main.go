// Repeat reads the output of a target of make that has failed, and prints the commands that repeat only its failed
// tests. It understands the output of go test with and without -json.
//
//	repeat TARGET <OUTPUT
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "Usage: repeat TARGET <OUTPUT")
		os.Exit(2)
	}
	output, err := io.ReadAll(os.Stdin)
	if err != nil {
		fmt.Fprintln(os.Stderr, "repeat:", err)
		os.Exit(1)
	}
	fmt.Println(strings.Join(commands(os.Args[1], string(output)), "\n"))
}

// The lines of go test that name a failure. Those of subtests are indented, or have a slash.
var (
	failedTest    = regexp.MustCompile(`^--- FAIL: (\w+) `)
	failedPackage = regexp.MustCompile(`^FAIL\tsluice/(\S+)`)
)

// commands returns a command for each package that has failed. If none has, something else of the target has failed,
// and the command repeats all of it.
func commands(target, output string) []string {
	var commands []string
	tests := map[string][]string{} // by package; without -json, packages do not mix, and the key is empty
	for line := range strings.Lines(output) {
		var event struct{ Package, Output string }
		if json.Unmarshal([]byte(line), &event) != nil {
			event.Output = line
		}
		if m := failedTest.FindStringSubmatch(event.Output); m != nil {
			tests[event.Package] = append(tests[event.Package], m[1])
		}
		if m := failedPackage.FindStringSubmatch(event.Output); m != nil {
			commands = append(commands, command(target, m[1], tests[event.Package]))
			delete(tests, event.Package)
		}
	}
	if len(commands) == 0 {
		return []string{"make " + target}
	}
	slices.Sort(commands)
	return commands
}

// command repeats the tests of a folder as the target ran them. Without tests, as after a leak or a timeout, it runs
// all.
func command(target, dir string, tests []string) string {
	command := "make only DIR=" + dir
	if len(tests) > 0 {
		command += " RUN='" + strings.Join(tests, "|") + "'"
	}
	switch {
	case target == "test-race":
		return command + " WITH=race"
	case target == "test" && dir != "test/story":
		return command + " WITH=short"
	}
	return command
}
