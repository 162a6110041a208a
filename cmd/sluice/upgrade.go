package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"sluice/cli"
	"sluice/conf"
	"sluice/node/upgrade"
)

func newUpgrade() *cobra.Command {
	var path string
	var patience time.Duration
	cmd := &cobra.Command{
		Use:        "upgrade",
		SuggestFor: []string{"restart"},
		Short:      "Replace the running gateway with the binary and the configuration on disk",
		Long: `upgrade tells the gateway that runs with this configuration file to start the binary on disk with
the configuration on disk, and waits. It sends HUP to the process in node.data_dir/sluice.pid. The
new process takes over all sockets and counts. When it is ready, the old process finishes its
requests. No connection is refused, and no quota starts again from zero.

When the new process does not become ready, the old one continues as if nothing had happened.
Then upgrade prints the reason and exits with 1.`,
		Args: cli.NoArgs,
	}
	out := cli.AddOutput(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, cancel := context.WithTimeout(cmd.Context(), patience)
		defer cancel()
		done, err := requestUpgrade(ctx, out.Text(cmd), cli.FindConfig(path))
		if err != nil {
			return err
		}
		return out.Result(cmd, done)
	}
	cli.ConfigFlag(cmd, &path)
	cmd.Flags().DurationVar(&patience, "wait", 3*time.Minute,
		"how long to wait for the result, including the drain of an earlier process")
	return cmd
}

// requestUpgrade checks the configuration as the successor will read it, and then upgrades the gateway.
func requestUpgrade(ctx context.Context, w io.Writer, path string) (*upgrade.Attempt, error) {
	doc, err := cli.LoadSettings(path, "node.data_dir")
	if err != nil {
		return nil, err
	}
	pid, err := upgrade.RunningPID(doc)
	if err != nil {
		return nil, err
	}
	doc, _, problems := conf.LoadSources(path, upgrade.VariablesOf(pid))
	if problems.Err() != nil {
		if err := cli.PrintProblems(os.Stderr, path, problems); err != nil {
			return nil, err
		}
		fmt.Fprintln(os.Stderr, "Nothing was changed: the running gateway goes on.")
		return nil, cli.ErrReported
	}
	return upgrade.Request(ctx, w, doc, pid)
}
