package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"sluice/telemetry"
)

func newVersion(b telemetry.Build) *cobra.Command {
	cmd := newCommand("version", "Print the version")
	out := AddOutput(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		fmt.Fprintln(out.Text(cmd), b)
		return out.Result(cmd, b)
	}
	return cmd
}
