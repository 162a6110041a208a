package cli

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/admin"
	"sluice/alert"
)

func newAlertCommands() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "alerts",
		Short: "See and silence alerts",
		Long: `Every node shows the alerts of the whole cluster. Receivers get no notifications of silenced
alerts, but the alerts are still shown.`,
		Example: `  sluice alerts list
  sluice alerts silence --rule p99 --label route=/search --for 2h --reason "reindexing"
  sluice alerts test`,
	}
	a := newAPI(Group(cmd))
	silences := view[alert.Silence]{a, printSilences}
	rules := view[admin.AlertRule]{a, printAlertRules}
	cmd.AddCommand(
		alertsList(view[alert.View]{a, printAlerts}),
		alertsSilence(silences),
		a.deleting(newCommand("unsilence SILENCE", "End a silence"), itemIn("silences"), saying("no longer silenced")),
		silences.listing(newCommand("silences", "The silences in force"), "silences"),
		rules.listing(newCommand("rules", "The rules in force and their sources"), "alerts/rules"),
		alertsTest(view[alert.Delivery]{a, printDeliveries}),
	)
	return cmd
}

func alertsList(a view[alert.View]) *cobra.Command {
	cmd := newCommand("list", "List alerts", "ls")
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
		// Problems of the nodes may be the reason why nobody was notified.
		list, err := a.troubles(cmd.Context(), false)
		for _, t := range list {
			fmt.Fprintf(cmd.OutOrStdout(), "degraded  %s\n", noControls(t.String()))
		}
		return err
	}
	return cmd
}

func alertsSilence(a view[alert.Silence]) *cobra.Command {
	cmd := newCommand("silence", "Stop notifications of some alerts for a while")
	f := cmd.Flags()
	f.String("rule", "", "alerts of this rule")
	pairs := f.StringArray("label", nil, "alerts with this label, such as route=/search or node=gw-1; can be repeated")
	f.String("for", "", "how long, such as 1h or 7d; at most 30d (required)")
	addReason(addCreate(cmd))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		body := given(cmd, "rule", "for", "reason")
		labels := members{}
		for _, pair := range *pairs {
			name, value, ok := strings.Cut(pair, "=")
			if !ok {
				return Usagef("--label is NAME=VALUE, not %q", pair)
			}
			labels[name] = value
		}
		if len(labels) > 0 {
			body["labels"] = labels
		}
		return a.show(cmd, http.MethodPost, "/api/v1/silences", body)
	}
	return cmd
}

// alertsTest returns the test command, which fails when a receiver was not reached.
func alertsTest(a view[alert.Delivery]) *cobra.Command {
	cmd := newCommand("test", "Send a test to every receiver")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var result struct{ Deliveries []alert.Delivery }
		if err := a.send(cmd, http.MethodPost, "/api/v1/alerts:test", nil, &result); err != nil {
			return err
		}
		if len(result.Deliveries) == 0 && a.out.format == "table" {
			fmt.Fprintln(cmd.ErrOrStderr(), "There is no receiver: add one to alerts in the configuration.")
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

var printSilences = tableOf("SILENCE\tRULE\tLABELS\tLEFT\tBY\tREASON", func(s alert.Silence) []any {
	var labels []string
	for _, name := range slices.Sorted(maps.Keys(s.Labels)) {
		labels = append(labels, name+"="+s.Labels[name])
	}
	return []any{s.ID, orDash(s.Rule), orDash(strings.Join(labels, ",")), time.Until(s.Until).Round(time.Second), s.By,
		s.Reason}
})

var printAlertRules = tableOf("RULE\tSEVERITY\tFROM\tCONDITION", func(r admin.AlertRule) []any {
	return []any{r.Name, r.Severity, r.Source, r.Condition}
})
