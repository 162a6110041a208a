package cli

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"sluice/telemetry"
)

func newVersion(b telemetry.Build) *cobra.Command {
	cmd := newCommand("version", "Print the version")
	out := AddOutput(cmd)
	out.addFormerJSONFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("json") && out.format == "json" { // scripts expect one line
			return json.NewEncoder(cmd.OutOrStdout()).Encode(b)
		}
		fmt.Fprintln(out.Text(cmd), b)
		return out.Result(cmd, b)
	}
	return cmd
}
