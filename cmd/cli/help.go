package cli

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// overview is the usage of sluice itself. It is shorter than Cobra's, so that it fits one screen.
const overview = `Usage: sluice COMMAND [flags]
{{range $group := .Groups}}
{{.Title}}{{range $.Commands}}{{if eq .GroupID $group.ID}}
  {{rpad .Name 11}} {{.Short}}{{end}}{{end}}
{{end}}
Other commands: version, completion, help. "sluice COMMAND --help" has flags and examples.
`

var aliasesInHelp = regexp.MustCompile(`(?s)\{\{if gt \(len \.Aliases\) 0\}\}.*?\{\{end\}\}`)

// shortenHelp makes help show one spelling of each command, the overview for root, and nothing for an unknown command.
func shortenHelp(root *cobra.Command) {
	ofCommand := aliasesInHelp.ReplaceAllString(root.UsageTemplate(), "")
	ofCommand = strings.ReplaceAll(ofCommand, ".FlagUsages", " | flagUsages")
	root.SetUsageTemplate("{{if .HasParent}}" + ofCommand + "{{else}}" + overview + "{{end}}")
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if unknownSubcommand(cmd) == nil { // otherwise Run reports the error
			help(cmd, args)
		}
	})
}

func init() { cobra.AddTemplateFunc("flagUsages", flagUsages) }

// flagUsages lists flags for the help. It shows a switch as --force, where pflag would write --force[=true|false].
func flagUsages(flags *pflag.FlagSet) string {
	shown := pflag.NewFlagSet("", pflag.ContinueOnError)
	shown.SortFlags = flags.SortFlags
	flags.VisitAll(func(f *pflag.Flag) {
		copied := *f
		if f.Value.Type() == "bool" {
			copied.Value = struct{ pflag.Value }{f.Value} // without the method IsBoolFlag
		}
		shown.AddFlag(&copied)
	})
	return shown.FlagUsages()
}
