package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"sluice/cmd/cli"
	"sluice/conf"
	"sluice/node/policies"
)

func newDatabase() *cobra.Command {
	var path string
	copyCmd := &cobra.Command{
		Use: "copy", Short: "Copy this node's own database to the one in store.url", Args: cli.NoArgs,
		Long: `copy adds the tenants, tiers, API keys, lists, rules, audit log and usage of DATA_DIR/sluice.db to the
database that the configuration names in store.url. Run it on the first node before that node
joins a cluster. It overwrites nothing, leaves the file as it is, and can be repeated.`,
		Example: "  sluice cluster database copy --config sluice.yaml",
	}
	out := cli.AddOutput(copyCmd)
	copyCmd.RunE = func(cmd *cobra.Command, _ []string) error {
		doc, problems := conf.Load(cli.FindConfig(path))
		if err := problems.Err(); err != nil {
			return err
		}
		copied, err := policies.CopyOwnDatabase(cmd.Context(), doc)
		if err != nil {
			return err
		}
		again := ""
		if !copied.AllUsage {
			again = " run this command again for the usage of the last hour,"
		}
		fmt.Fprintf(out.Text(cmd),
			"policies copied: %d\nRestart the node with this configuration,%s and then move %s away.\n",
			copied.Policies, again, copied.File)
		return out.Result(cmd, copied)
	}
	cli.ConfigFlag(copyCmd, &path)
	cmd := cli.Group(&cobra.Command{Use: "database", Short: "Move policies to the database of a cluster"})
	cmd.AddCommand(copyCmd)
	return cmd
}
