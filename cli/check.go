package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"sluice/conf"
)

func newCheck(compile func(*conf.Document) conf.Problems) *cobra.Command {
	var path string
	var asJSON, schema bool
	var domains int
	cmd := &cobra.Command{
		Use:        "check [FILE]",
		Short:      "Show all problems of a configuration",
		SuggestFor: []string{"validate", "test", "configtest", "lint", "verify"},
		Long: `check loads FILE (by default the one that serve would use) as serve would, certificates included, and prints every
problem with its line and column and a hint how to solve it. It exits with 0 when the file can be
applied, even with warnings, and otherwise with 1. A token or key that lets others take over the gateway is an error
here, although serve only warns of it.`,
		Example: `  sluice check /etc/sluice/sluice.yaml
  sluice check --json sluice.yaml
  sluice check --schema > sluice.schema.json`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 || (len(args) == 1 && path != "") {
				return Usagef("check takes one file, not several")
			}
			return nil
		},
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return []string{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if schema {
				_, err := cmd.OutOrStdout().Write(conf.Schema())
				return err
			}
			if len(args) == 1 {
				path = args[0]
			}
			return check(cmd.OutOrStdout(), FindConfig(path), asJSON, domains, compile)
		},
	}
	ConfigFlag(cmd, &path)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the problems as JSON")
	cmd.Flags().IntVar(&domains, "domains", 0, "say how long the certificates for so many domains of tenants take")
	cmd.Flags().BoolVar(&schema, "schema", false, "print the JSON Schema of the configuration, for editors")
	return cmd
}

// checked is the JSON form of a check's result.
type checked struct {
	File     string        `json:"file"`
	OK       bool          `json:"ok"`
	Problems conf.Problems `json:"problems"`
}

func check(w io.Writer, path string, asJSON bool, domains int, compile func(*conf.Document) conf.Problems) error {
	doc, sources, problems := conf.LoadSources(path, os.LookupEnv)
	if problems.Err() == nil {
		problems = append(problems, compile(doc)...)
		problems.Sort()
	}
	problems.Strict()
	failed := problems.Err() != nil
	switch {
	case asJSON:
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		if err := enc.Encode(checked{File: path, OK: !failed, Problems: problems}); err != nil {
			return err
		}
	case len(problems) > 0:
		color := w == io.Writer(os.Stdout) && IsTerminal(os.Stdout)
		if err := problems.Render(w, sources.Text, color); err != nil {
			return err
		}
	}
	if failed {
		return ErrReported
	}
	if asJSON {
		return nil
	}
	files := ""
	if n := len(sources.Files()); n > 1 {
		files = " in " + plural(n, "file")
	}
	listeners := plural(len(doc.Listeners), "listener")
	services := plural(len(doc.Services), "service")
	routes := plural(len(doc.Routes), "route")
	fmt.Fprintf(w, "%s: ok: %s, %s, %s%s\n", path, listeners, services, routes, files)
	if domains > 0 {
		fmt.Fprintln(w, ordersTake(conf.TenantsACME(doc.Listeners), domains))
	}
	return nil
}
