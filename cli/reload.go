package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"sluice/admin"
	"sluice/conf"
)

func newReload() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Apply the configuration on disk to the running gateway",
		Long: `reload tells the gateway that runs with this configuration file to apply it now, and prints the
result. A file with errors is refused as a whole: the gateway keeps the current configuration, and
reload exits with 1.`,
		Args: NoArgs,
	}
	a := newAPI(cmd)
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return reload(cmd, a.Target, a.out) }
	return cmd
}

func reload(cmd *cobra.Command, target *Target, out *Output) error {
	ctx, w := cmd.Context(), out.Text(cmd)
	if err := target.connect(); err != nil {
		return err
	}
	config := FindConfigQuietly(target.Config)
	var outcome admin.Reloaded
	err := target.Call(ctx, http.MethodPost, "/api/v1/config:reload", nil, &outcome)
	for tries := 20; tries > 0 && statusOf(err) == http.StatusServiceUnavailable; tries-- {
		time.Sleep(100 * time.Millisecond) // the process is being replaced by an upgrade
		err = target.Call(ctx, http.MethodPost, "/api/v1/config:reload", nil, &outcome)
	}
	refused := statusOf(err) == http.StatusUnprocessableEntity
	if err != nil && !refused {
		// The gateway's address comes from the file, so a mistake there may be the reason.
		if _, problems := conf.Load(config); problems.Err() != nil && target.Config != "" {
			return cmp.Or(PrintProblems(os.Stderr, config, problems), err)
		}
		return err
	}
	outdated := outdatedVariables(config)
	outcome.Problems = withRestartWarning(outcome.Problems, outdated)
	if err := PrintProblems(os.Stderr, config, outcome.Problems); err != nil {
		return err
	}
	switch {
	case refused:
		return cmp.Or(out.Result(cmd, outcome), ErrReported)
	case len(outdated) > 0:
		fmt.Fprintf(w, "restart needed: configuration %s is in force, but with the former variables\n", outcome.Hash)
	case outcome.Changed:
		fmt.Fprintf(w, "applied: configuration %s is in force\n", outcome.Hash)
	default:
		fmt.Fprintf(w, "nothing to do: configuration %s is in force already\n", outcome.Hash)
	}
	return out.Result(cmd, outcome)
}
