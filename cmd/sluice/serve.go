package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"sluice/cmd/cli"
	"sluice/conf"
	"sluice/internal/must"
	"sluice/node"
	"sluice/node/policies"
	"sluice/node/upgrade"
	"sluice/telemetry"
)

func newServe() *cobra.Command {
	var path string
	var withStdin bool
	cmd := &cobra.Command{
		Use:        "serve",
		SuggestFor: []string{"run", "start", "up"},
		Short:      "Run the gateway",
		Long: `serve runs the gateway until it is told to stop. It applies the configuration again whenever the
file changes. A file with errors is rejected, and the configuration in force stays.

Signals: After TERM or INT, the gateway accepts no more requests, finishes those in progress
(at most node.drain_timeout) and exits. A second INT ends it at once. HUP replaces the process
with a new one that uses the binary and the configuration on disk, without losing a request.
sluice reload --upgrade does the same and shows the result.`,
		Example: "  sluice serve --config /etc/sluice/sluice.yaml",
		Args:    cli.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return serve(cmd.Context(), path, withStdin) },
	}
	cli.ConfigFlag(cmd, &path)
	cmd.Flags().BoolVar(&withStdin, "stop-with-stdin", false, "stop when standard input ends, as after TERM")
	must.Do(cmd.Flags().MarkHidden("stop-with-stdin"))
	return cmd
}

// defaultUpgradeTimeout is used when the configuration cannot be read. Such a process never makes an
// upgrade.
const defaultUpgradeTimeout = 2 * time.Minute

func serve(ctx context.Context, path string, withStdin bool) error {
	path = cli.FindConfigQuietly(path)
	// The process that an upgrade starts must find the same file.
	if err := os.Setenv("SLUICE_CONFIG", path); err != nil {
		return fmt.Errorf("remember the configuration file: %w", err)
	}
	doc, problems := conf.Load(path)
	timeout := defaultUpgradeTimeout
	if doc != nil && problems.Err() == nil {
		timeout = doc.Node.UpgradeTimeout.Std()
		problems = append(problems, policies.CheckOwnDatabase(doc)...)
	}
	chain, err := upgrade.Join(version, timeout)
	if err != nil {
		return err
	}
	if err := cli.PrintProblems(os.Stderr, path, problems); err != nil {
		return chain.Fail(err)
	}
	if err := problems.Err(); err != nil {
		chain.Fail(fmt.Errorf("the configuration has errors: %w", err)) // explained above
		return cli.ErrReported
	}
	err = node.Run(ctx, doc, node.Options{Version: version, Chain: chain, StopWithStdin: withStdin})
	patience, cancel := context.WithTimeout(context.WithoutCancel(ctx), logFlushTime)
	defer cancel()
	if telemetry.Stderr.Flush(patience) != nil && err != nil {
		return cli.ErrReported // nobody reads standard error, so printing the error would hang
	}
	return err
}

// logFlushTime is how long the last lines of the log may wait for the reader of standard error.
const logFlushTime = time.Second
