// Prebuild compiles the programs that integration tests run beside the gateway, so that no compiler competes with the
// tests: the last release, or also the older ones of long runs, and the tools of the module test. Run it in the
// root of the checkout, with the GOFLAGS and CGO_ENABLED of the tests:
//
//	go run ./internal/testkit/prebuild [-all]
package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"

	"sluice/internal/testkit"
)

func main() {
	all := flag.Bool("all", false, "also build the releases since 0.4.0")
	flag.Parse()
	commits := []string{testkit.LastRelease}
	if *all {
		commits = testkit.Releases[3:]
	}
	if err := prebuild(commits); err != nil {
		fmt.Fprintln(os.Stderr, "prebuild:", err)
		os.Exit(1)
	}
}

func prebuild(commits []string) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	for _, commit := range commits {
		fmt.Println("Preparing the release", commit)
		if _, err := testkit.BuildRelease(root, commit); err != nil {
			return err
		}
	}
	for _, tool := range []string{"pebble", "h2spec"} {
		fmt.Println("Preparing", tool)
		// With -n, go tool puts the program into the build cache and does not run it.
		if out, err := exec.Command("go", "tool", "-C", "test", "-n", tool).CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", tool, err, out)
		}
	}
	return nil
}
