// Norace reads the output of go test -json -race, and prints the arguments of go test for what has left the race
// detector out. The package sluice/internal/testkit/race makes the marks that it looks for.
//
//	norace tests <race.json     the single tests
//	norace packages <race.json  the packages that only compute
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"sluice/internal/testkit/race"
)

func main() {
	args, err := arguments(strings.Join(os.Args[1:], " "), os.Stdin)
	if err != nil {
		fmt.Fprintln(os.Stderr, "norace:", err)
		os.Exit(1)
	}
	fmt.Println(strings.Join(args, " "))
}

func arguments(kind string, output io.Reader) ([]string, error) {
	if kind != "tests" && kind != "packages" {
		return nil, errors.New("the argument must be tests or packages")
	}
	packages, tests := map[string]bool{}, map[string]bool{}
	for events := json.NewDecoder(output); events.More(); {
		var e struct{ Package, Test, Key, Output string }
		if err := events.Decode(&e); err != nil {
			return nil, fmt.Errorf("read the output of go test -json: %w", err)
		}
		switch {
		case kind == "packages" && e.Output == race.PackageMark+"\n":
			packages[e.Package] = true
		case kind == "tests" && e.Key == race.TestMark:
			top, _, _ := strings.Cut(e.Test, "/")
			packages[e.Package], tests[top] = true, true
		}
	}
	if len(packages) == 0 {
		return nil, fmt.Errorf("no %s have left the race detector out; was it on?", kind)
	}
	args := slices.Sorted(maps.Keys(packages))
	if kind == "tests" {
		args = append(args, "-run", "^("+strings.Join(slices.Sorted(maps.Keys(tests)), "|")+")$")
	}
	return args, nil
}
