// Long runs the suites of make long and make nightly, in the root of the checkout.
//
//	long [-seed N] [-minutes N] SUITE
//	long [-seed N] -nightly   all suites of the nightly run, in turn
//	long -matrix              their names as JSON, for the workflow
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

func main() {
	seed := flag.Uint64("seed", uint64(time.Now().UnixMicro()), "the first case of each generator")
	minutes := flag.Int("minutes", 0, "how long the generators play")
	nightly := flag.Bool("nightly", false, "run all suites of the nightly run")
	matrix := flag.Bool("matrix", false, "print their names")
	flag.Parse()
	if *matrix {
		fmt.Printf("%s\n", matrixJSON())
		return
	}
	hasMinutes := false
	flag.Visit(func(f *flag.Flag) { hasMinutes = hasMinutes || f.Name == "minutes" })
	chosen, err := choose(strings.Join(flag.Args(), " "), *nightly)
	if err == nil && hasMinutes {
		err = setMinutes(chosen, *minutes)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if !playAll(os.Stdout, chosen, *seed) {
		os.Exit(1)
	}
}

func nightlySuites() []suite {
	return slices.DeleteFunc(slices.Clone(suites), func(s suite) bool { return s.byName })
}

func matrixJSON() []byte {
	var names []string
	for _, s := range nightlySuites() {
		names = append(names, s.name)
	}
	text, _ := json.Marshal(names) // it cannot fail for strings
	return text
}

// choose returns the suite with a name, or all of the nightly run.
func choose(name string, nightly bool) ([]suite, error) {
	i := slices.IndexFunc(suites, func(s suite) bool { return s.name == name })
	switch {
	case nightly && name == "":
		return nightlySuites(), nil
	case nightly:
		return nil, errors.New("make nightly runs all suites; for one, run make long SUITE=" + name)
	case i >= 0:
		return []suite{suites[i]}, nil
	case name == "":
		return nil, errors.New(usage())
	}
	return nil, fmt.Errorf("there is no suite %q\n\n%s", name, usage())
}

func setMinutes(chosen []suite, minutes int) error {
	switch {
	case len(chosen) > 1:
		return errors.New("make nightly takes no MINUTES; make long SUITE=NAME does")
	case chosen[0].minutes == 0:
		return fmt.Errorf("the suite %s has a fixed size, so it takes no MINUTES", chosen[0].name)
	case minutes < 1:
		return errors.New("MINUTES must be at least 1")
	}
	chosen[0].minutes = minutes
	return nil
}

func usage() string {
	var b strings.Builder
	b.WriteString("Usage: make long SUITE=NAME [SEED=NUMBER] [MINUTES=NUMBER]\n" +
		"The default SEED is a new one. Generators play for MINUTES, and tests of a fixed size come on top.\n" +
		"make nightly runs all suites but those with *.\n\n")
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "  SUITE\tMINUTES\t")
	for _, s := range suites {
		name, minutes := s.name, "fixed"
		if s.byName {
			name += " *"
		}
		if s.minutes > 0 {
			minutes = fmt.Sprint(s.minutes)
		}
		fmt.Fprintf(table, "\n  %s\t%s\t%s", name, minutes, s.about)
	}
	table.Flush()
	return b.String()
}

// playAll plays each suite, also after a failure, prints a summary, and reports whether all have passed.
func playAll(terminal io.Writer, chosen []suite, seed uint64) (passed bool) {
	var summary strings.Builder
	passed = true
	start := time.Now()
	for _, s := range chosen {
		began := time.Now()
		err := s.playAndKeep(terminal, seed)
		result := "PASS"
		if err != nil {
			result, passed = "FAIL", false
		}
		fmt.Fprintf(&summary, "%s %5.1f min  %s\n", result, time.Since(began).Minutes(), s.command(seed))
		if err != nil {
			fmt.Fprintf(&summary, "\t%s\n", strings.ReplaceAll(err.Error(), "\n", "\n\t"))
		}
	}
	fmt.Fprintf(terminal, "\n%s", &summary)
	if len(chosen) > 1 {
		fmt.Fprintf(terminal, "%10.1f min in all\n", time.Since(start).Minutes())
	}
	return passed
}

// command returns the command that plays the suite again.
func (s suite) command(seed uint64) string {
	command := fmt.Sprintf("make long SUITE=%s SEED=%d", s.name, seed)
	if s.minutes > 0 {
		command += fmt.Sprint(" MINUTES=", s.minutes)
	}
	return command
}

// length is how long the suite's generators play.
func (s suite) length() time.Duration { return time.Duration(cmp.Or(s.minutes, 1)) * time.Minute }
