package cli

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/node/admin/configapi"
	"sluice/node/upgrade"
)

func newReload() *cobra.Command {
	cmd := newCommand("reload", "Apply the configuration on disk; with --upgrade also a new binary")
	cmd.SuggestFor = []string{"restart"}
	cmd.Long = `reload tells the gateway that runs with this configuration file to apply it now, and prints the
changed settings with their old and new values. A file with errors is rejected as a whole: the
gateway keeps the current configuration, and reload exits with 1. Some settings, such as admin.token
and redis, need an upgrade. reload names them, and never upgrades by itself, because an upgrade ends
WebSockets and event streams.

reload also prints the warnings of the last change, even if saving the file has applied it.

With --upgrade, a new process starts from the binary and the configuration on disk, and takes over
all sockets and counts. No request is lost, and no quota starts again from zero. The old process
ends its streams after node.drain_timeout, and by default gives other requests an hour. If the new
process does not become ready, the old one keeps serving, and reload prints the reason and exits
with 1. This works only on the gateway's machine: it sends HUP to the process in
node.data_dir/sluice.pid.`
	cmd.Example = "  sluice reload\n  sluice reload --upgrade --config /etc/sluice/sluice.yaml"
	a := newAPI(cmd)
	addOptionalReason(cmd)
	upgrades := cmd.Flags().Bool("upgrade", false, "replace the process, for a new binary and for all settings")
	cmd.Flags().Duration("wait", 3*time.Minute, "how long to wait for the upgrade, and for an earlier one to drain")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *upgrades {
			if err := checkLocalUpgrade(cmd, a.Target); err != nil {
				return err
			}
			return runUpgrade(cmd, a.Config, a.out)
		}
		if cmd.Flags().Changed("wait") {
			return Usagef("--wait needs --upgrade")
		}
		return reload(cmd, a.Target, a.out)
	}
	return cmd
}

// checkLocalUpgrade returns an error if the call means the admin API. Otherwise a command for a remote gateway would
// upgrade the one on this machine.
func checkLocalUpgrade(cmd *cobra.Command, target *Target) error {
	const why = "--upgrade sends a signal to the gateway on this machine"
	for _, name := range []string{"admin", "admin-ca", "token", "reason"} {
		if cmd.Flags().Changed(name) {
			return Usagef("%s, and does not go with --%s", why, name)
		}
	}
	if target.namedAddress() != "" {
		return Usagef("%s, not to that of $SLUICE_ADMIN; name its file with --config", why)
	}
	return nil
}

func reload(cmd *cobra.Command, target *Target, out *Output) error {
	ctx, w := cmd.Context(), out.Text(cmd)
	if err := target.connect(); err != nil {
		return err
	}
	config := FindConfigQuietly(target.Config)
	var outcome configapi.Reloaded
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
		if statusOf(err) == 0 && target.namedAddress() == "" && isRunning(config) {
			const hint = "A change of admin.address, admin.tls or admin.token needs sluice reload --upgrade."
			return fmt.Errorf("%w\n%s", err, hint)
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
	case outcome.Applied != nil:
		when := relativeTime(outcome.Applied.Time)
		fmt.Fprintf(w, "applied: configuration %s is in force since the file was saved, %s\n", outcome.Hash, when)
	case len(outcome.NeedsUpgrade) == 0:
		fmt.Fprintf(w, "nothing to do: configuration %s is in force already\n", outcome.Hash)
	}
	if outcome.Applied != nil {
		printChanges(w, outcome.Applied)
	}
	printNeededUpgrade(w, outcome.NeedsUpgrade, outcome.Problems)
	return out.Result(cmd, outcome)
}

func printChanges(w io.Writer, applied *configapi.Applied) {
	for _, c := range applied.Changes {
		fmt.Fprintln(w, noControls("  "+c.Path+": "+cmp.Or(c.Old, "(absent)")+" -> "+cmp.Or(c.New, "(absent)")))
	}
	if applied.More > 0 {
		fmt.Fprintf(w, "  and %d more\n", applied.More)
	}
}

// printNeededUpgrade says how the settings that a reload cannot change get into force.
func printNeededUpgrade(w io.Writer, settings []string, problems conf.Problems) {
	list := strings.Join(settings, ", ")
	isolates := func(p conf.Problem) bool { return p.Message == configapi.IsolatingSecret }
	switch {
	case slices.ContainsFunc(problems, isolates):
		fmt.Fprintf(w, "upgrade needed for %s, but it would isolate this node: use cluster.accept_secrets first\n", list)
	case slices.Contains(settings, "node.data_dir"):
		fmt.Fprintf(w, "restart needed for %s: stop the gateway, move its data directory, and start it\n", list)
	case len(settings) > 0:
		fmt.Fprintf(w, "upgrade needed for %s: run sluice reload --upgrade, which ends open streams\n", list)
	}
}

// isRunning reports whether a gateway on this machine runs with the configuration at path.
func isRunning(path string) bool {
	doc, _ := conf.LoadSettings(path, "node.data_dir")
	if doc == nil {
		return false
	}
	_, err := upgrade.RunningPID(doc)
	return err == nil
}
