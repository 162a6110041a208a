package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/conf"
)

func newCheck(c Commands) *cobra.Command {
	var path string
	cmd := &cobra.Command{
		Use:        "check [FILE]",
		Short:      "Show all problems of a configuration",
		SuggestFor: []string{"validate", "test", "configtest", "lint", "verify"},
		Long: `check loads FILE (by default the one that serve would use) as serve would, certificates included,
and prints every problem with its line and column and a hint how to solve it. It exits with 0 when
the file can be applied, even with warnings, and otherwise with 1. A token or key that lets others
take over the gateway is an error here, although serve only warns of it.

check also runs the file's tests. --print-tests prints tests for what its routes do now.

With --without-secrets, a missing variable, secret file, certificate or private key is no error.
check then lists what it could not check. It fails if the file has tests that it cannot run, which
happens when a variable other than a secret is missing.

With --production, check also lists the settings that a production cluster needs and the file
lacks, each with the lines to add. It then exits with 1 if one is missing, or if there is a warning.
Optional settings, such as max_body and the detector, are listed but do not count. Nor do some
warnings, such as that of an unprotected route with a host. The production guide lists them.`,
		Example: `  sluice check /etc/sluice/sluice.yaml
  sluice check --production --env-file environment
  sluice check --without-secrets -o json sluice.yaml
  sluice check --print-tests >> sluice.yaml
  sluice check --schema > sluice.schema.json`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 || (len(args) == 1 && path != "") {
				return Usagef("check takes one file, not several")
			}
			return nil
		},
		ValidArgsFunction: cobra.FixedCompletions([]string{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt),
	}
	ConfigFlag(cmd, &path)
	out := AddOutput(cmd)
	f := cmd.Flags()
	withoutSecrets := f.Bool("without-secrets", false, "for CI: check all that does not need a missing secret")
	production := f.Bool("production", false, "also list what is missing for production, with the lines to add")
	envFile := f.String("env-file", "", "take the variables only from this `file`, as the systemd unit does")
	domains := f.Int("domains", 0, "say how long the certificates for so many domains of tenants take")
	schema := f.Bool("schema", false, "print the JSON Schema of the configuration, for editors")
	printTests := f.Bool("print-tests", false, "print tests for what each route does now, to add to the file")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *schema {
			_, err := cmd.OutOrStdout().Write(conf.Schema())
			return err
		}
		if len(args) == 1 {
			path = args[0]
		}
		path = FindConfig(path)
		if cmd.Flags().Changed("env-file") {
			if err := useEnvironmentFile(*envFile, cmd.ErrOrStderr()); err != nil {
				return err
			}
		}
		if *printTests {
			return c.printTests(cmd.OutOrStdout(), path)
		}
		result := check(path, *withoutSecrets, c.Compile)
		if *production && result.OK {
			result.Problems = slices.Concat(result.Problems, result.doc.DefaultIssuers(), result.doc.DefaultUpstreams())
		}
		if err := result.print(out.Text(cmd), *domains); err != nil {
			return err
		}
		if *production && result.OK {
			result.checkProduction(c)
			result.printProduction(out.Text(cmd))
		}
		if err := out.Result(cmd, result); err != nil || result.OK {
			return err
		}
		return ErrReported
	}
	return cmd
}

// printTests prints tests for the configuration at path, unless w is one of its files that would then have the key
// twice.
func (c Commands) printTests(w io.Writer, path string) error {
	file, err := c.openOffline(path)
	if err != nil {
		return err
	}
	if out, ok := w.(*os.File); ok {
		_, sources, _, _ := conf.LoadWithoutSecrets(path)
		target, _ := out.Stat() // without a result, no file is the same
		for _, name := range sources.Files() {
			source, _ := os.Stat(name)
			if os.SameFile(source, target) && strings.Contains("\n"+string(sources.Text(name)), "\ntests:") {
				return fmt.Errorf("%s has tests already; print the new ones elsewhere, and copy those that it lacks", name)
			}
		}
	}
	_, err = io.WriteString(w, file.Write())
	return err
}

// checked is the result of a check.
type checked struct {
	File       string        `json:"file"`
	OK         bool          `json:"ok"`
	Problems   conf.Problems `json:"problems"`
	NotChecked conf.Problems `json:"not_checked,omitempty"`
	Missing    []gap         `json:"missing,omitzero"`   // only with --production
	Untested   []string      `json:"untested,omitempty"` // likewise: protected routes without a test

	doc      *conf.Document
	sources  *conf.Sources
	complete bool // doc lacks no value that is needed to compile it
}

func check(path string, withoutSecrets bool, compile func(*conf.Document) conf.Problems) *checked {
	c := load(path, withoutSecrets, compile)
	if c.doc != nil {
		c.Problems = slices.Concat(c.Problems, c.doc.UnboundedIssuers(), c.testsNotRun())
		c.Problems.Sort()
	}
	c.Problems = withRestartWarning(c.Problems, outdatedVariables(path))
	c.Problems.Strict()
	c.OK = c.Problems.Err() == nil
	return c
}

// testsNotRun returns an error if missing values have kept the file's tests from running. CI reads only the exit code.
func (c *checked) testsNotRun() conf.Problems {
	if c.complete || len(c.doc.Tests) == 0 {
		return nil
	}
	return conf.Problems{{
		Position: c.doc.Pos("tests"), Path: "tests",
		Message: "they cannot run, because values other than secrets are missing",
		Hint: "set the variables and create the files that are listed as not checked, if only with placeholders; " +
			"passwords, tokens and keys that are settings of their own may stay missing",
	}}
}

// load reads the file at path, and compiles it if it is complete.
func load(path string, withoutSecrets bool, compile func(*conf.Document) conf.Problems) *checked {
	c := &checked{File: path}
	if withoutSecrets {
		c.doc, c.sources, c.Problems, c.complete = conf.LoadWithoutSecrets(path)
	} else {
		c.doc, c.sources, c.Problems = conf.LoadSources(path, os.LookupEnv)
		c.complete = c.doc != nil
	}
	if c.complete {
		c.Problems = append(c.Problems, compile(c.doc)...)
		c.Problems.Sort()
	}
	if withoutSecrets {
		c.Problems, c.NotChecked = c.Problems.SplitAbsent()
	}
	if c.doc != nil && !c.complete {
		c.NotChecked = append(c.NotChecked, conf.Problem{
			Position: conf.Position{File: path}, Severity: conf.SeverityWarning,
			Message: "rules in CEL, firewall rules, OpenAPI documents, certificates and tests",
			Hint:    "they are compiled only when all values but secrets are known; set the other variables",
		})
	}
	return c
}

// printProblems prints the problems, and what was not checked.
func (c *checked) printProblems(w io.Writer) error {
	if len(c.Problems) > 0 {
		if err := c.Problems.Render(w, c.sources.Text, w == os.Stdout && IsTerminal(os.Stdout)); err != nil {
			return err
		}
	}
	for _, p := range c.NotChecked {
		fmt.Fprintln(printable{w}, "not checked:", p.Error())
	}
	return nil
}

func (c *checked) print(w io.Writer, domains int) error {
	if err := c.printProblems(w); err != nil {
		return err
	}
	if slices.ContainsFunc(c.Problems, func(p conf.Problem) bool { return p.Absent }) {
		fmt.Fprintln(w, "Where the secrets are not available, as in CI, use --without-secrets.")
	}
	if !c.OK {
		return nil
	}
	more := ""
	if n := len(c.doc.Tests); n > 0 {
		more = ", " + plural(n, "test")
	}
	if n := len(c.sources.Files()); n > 1 {
		more += " in " + plural(n, "file")
	}
	if n := len(c.NotChecked); n > 0 {
		more += fmt.Sprintf("; %d not checked", n)
	}
	listeners := plural(len(c.doc.Listeners), "listener")
	services := plural(len(c.doc.Services), "service")
	routes := plural(len(c.doc.Routes), "route")
	fmt.Fprintf(w, "%s: ok: %s, %s, %s%s\n", c.File, listeners, services, routes, more)
	if domains > 0 {
		fmt.Fprintln(w, ordersTake(conf.TenantsACME(c.doc.Listeners), domains))
	}
	return nil
}
