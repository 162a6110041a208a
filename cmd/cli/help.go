package cli

import (
	"regexp"

	"github.com/spf13/cobra"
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

// shortenHelp makes help show one spelling of each command, and the overview for root.
func shortenHelp(root *cobra.Command) {
	ofCommand := aliasesInHelp.ReplaceAllString(root.UsageTemplate(), "")
	root.SetUsageTemplate("{{if .HasParent}}" + ofCommand + "{{else}}" + overview + "{{end}}")
}
