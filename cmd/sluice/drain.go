package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"sluice/cmd/cli"
	"sluice/node/admin/configapi"
	"sluice/node/upgrade"
)

func newDrain() *cobra.Command {
	var generation int
	var patience time.Duration
	cmd := &cobra.Command{
		Use:        "drain",
		SuggestFor: []string{"stop", "quit", "shutdown"},
		Short:      "Stop the running gateway gracefully, or end old streams after an upgrade",
		Long: `drain stops the gateway that runs with this configuration file: it sends TERM to the process in
node.data_dir/sluice.pid, and waits until it has ended. /readyz returns 503 at once. Requests in
progress finish. WebSockets and event streams may continue for node.drain_timeout.

With --generation it does not stop the gateway. A process that an upgrade has replaced, and that
still drains, then ends its WebSockets and event streams at once instead of after
node.drain_timeout. GET /api/v1/status shows how many it has.`,
		Example: "  sluice drain                 # before the machine is switched off\n  sluice drain --generation 3  # generation 4 serves",
		Args:    cli.NoArgs,
	}
	target := cli.AddTarget(cmd)
	out := cli.AddOutput(cmd)
	cmd.Flags().String("reason", "", "with --generation: reason, for the audit log")
	cmd.Flags().IntVar(&generation, "generation", 0, "end the streams of an old process after an upgrade, by its number")
	cmd.Flags().DurationVar(&patience, "wait", 3*time.Minute, "how long to wait for the end of the process")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("generation") {
			drained, err := drainGeneration(cmd.Context(), out.Text(cmd), target, generation)
			if err != nil {
				return err
			}
			return out.Result(cmd, drained)
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), patience)
		defer cancel()
		doc, err := cli.LoadSettings(cli.FindConfig(target.Config), "node.data_dir", "node.drain_timeout")
		if err != nil {
			return err
		}
		pid, err := upgrade.Stop(ctx, out.Text(cmd), doc)
		if err != nil {
			return err
		}
		return out.Result(cmd, map[string]int{"pid": pid})
	}
	return cmd
}

// drainGeneration makes a predecessor end its streams.
func drainGeneration(ctx context.Context, w io.Writer, target *cli.Target, generation int) (configapi.Drained, error) {
	var d configapi.Drained
	path := "/api/v1/generations/" + strconv.Itoa(generation) + "/drain"
	if err := target.Call(ctx, http.MethodPost, path, nil, &d); err != nil {
		return d, err
	}
	streams := 0
	for _, n := range d.Streams {
		streams += n
	}
	fmt.Fprintf(w, "process %d (generation %d) ends its streams now; it had %d\n", d.PID, d.Generation, streams)
	return d, nil
}
