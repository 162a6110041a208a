package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"sluice/telemetry/alert"
)

func newAlertCommands() *cobra.Command {
	cmd := newCommand("alert", "List and silence alerts, set their rules, and test the receivers")
	cmd.Long = `Every node shows the alerts of the whole cluster. To stop notifications for a while, see
sluice alert silence.`
	cmd.Example = "  sluice alert list\n  sluice alert test"
	a := newAPI(Group(cmd))
	cmd.AddCommand(
		alertsList(view[alert.View]{a, printAlerts}),
		newSilence(),
		newAlertRule(),
		receiverTest(a, "alerts", "Send a test to every receiver"),
	)
	return cmd
}

func alertsList(a view[alert.View]) *cobra.Command {
	cmd := newCommand("list", "List alerts")
	state := cmd.Flags().String("state", "", "only alerts in this state: pending, firing, recovering, resolved")
	cmd.Flags().String("rule", "", "only alerts of this rule")
	all := cmd.Flags().Bool("all", false, "include pending alerts and those that ended within a day")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !*all {
			*state = cmp.Or(*state, "active")
		} else if *state != "" {
			return Usagef("give --all or --state, not both")
		}
		err := a.list(cmd, withFlags("/api/v1/alerts", cmd, "state", "rule"))
		if err != nil || a.out.format != "table" {
			return err
		}
		if !*all && !cmd.Flags().Changed("state") && isInteractive(cmd.ErrOrStderr()) {
			fmt.Fprintln(cmd.ErrOrStderr(), "note: --all also lists pending alerts, and those that ended within a day.")
		}
		// Problems of the nodes may be the reason why nobody was notified.
		list, err := a.troubles(cmd.Context(), false)
		for _, t := range list {
			fmt.Fprintf(cmd.OutOrStdout(), "degraded  %s\n", noControls(t.String()))
		}
		return err
	}
	return cmd
}

func newNotice() *cobra.Command {
	cmd := newCommand("notice", "Test the webhook that gets the notices for your customers")
	cmd.Example = "  sluice tenant notice test"
	cmd.AddCommand(receiverTest(newAPI(Group(cmd)), "notices", "Send a signed sample to the receiver"))
	return cmd
}

// receiverTest returns the test command for a section of the configuration. It fails when a receiver was not reached.
func receiverTest(target api, section, summary string) *cobra.Command {
	a := view[alert.Delivery]{target, printDeliveries}
	cmd := newCommand("test", summary)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var result struct{ Deliveries []alert.Delivery }
		if err := a.send(cmd, http.MethodPost, "/api/v1/"+section+":test", nil, &result); err != nil {
			return err
		}
		if len(result.Deliveries) == 0 && a.out.format == "table" {
			fmt.Fprintf(cmd.ErrOrStderr(), "There is no receiver: add one to %s in the configuration.\n", section)
			return nil
		}
		if err := a.printAll(cmd, result.Deliveries); err != nil {
			return err
		}
		if slices.ContainsFunc(result.Deliveries, func(d alert.Delivery) bool { return d.Error != "" }) {
			return ErrReported
		}
		return nil
	}
	return cmd
}

var printDeliveries = tableOf("RECEIVER\tRESULT", func(d alert.Delivery) []any {
	return []any{d.Receiver, cmp.Or(d.Error, "sent")}
})

var printAlerts = tableOf("RULE\tSEVERITY\tSTATE\tSINCE\tSUMMARY\tNEXT", func(a alert.View) []any {
	state := string(a.State)
	if a.Silenced {
		state += ", silenced"
	}
	if a.Cause != "" {
		state += ", by " + a.Cause
	}
	return []any{a.Rule, a.Severity, state, relativeTime(a.Since.Local()), a.Summary, orDash(a.Command)}
})
