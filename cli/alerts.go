package cli

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/admin"
)

func newAlertCommands() *cobra.Command {
	cmd := &cobra.Command{
		Use: "alerts", Short: "See and silence alerts",
		Long: `Every node shows the alerts of the whole cluster. Receivers get no notifications of silenced
alerts, but the alerts are still shown.`,
		Example: `  sluice alerts list
  sluice alerts silence --rule p99 --label route=/search --for 2h --reason "reindexing"
  sluice alerts test`,
		Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	silences := apiCall[admin.AlertSilence]{target, out, printSilences}
	cmd.AddCommand(alertsList(apiCall[admin.Alert]{target, out, printAlerts}), alertsSilence(silences),
		deleteCommand(target, "unsilence SILENCE", "End a silence", itemIn("silences"), saying("no longer silenced")),
		&cobra.Command{Use: "silences", Short: "The silences in force", Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
			return silences.list(cmd, "/api/v1/silences", nil)
		}},
		&cobra.Command{Use: "rules", Short: "The rules in force and their sources", Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
			return apiCall[admin.AlertRule]{target, out, printAlertRules}.list(cmd, "/api/v1/alerts/rules", nil)
		}},
		alertsTest(target, out))
	return cmd
}

func alertsList(a apiCall[admin.Alert]) *cobra.Command {
	var state, rule string
	var all bool
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List alerts", Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		if all && state != "" {
			return usageError{fmt.Errorf("give --all or --state, not both")}
		}
		if !all && state == "" {
			state = "active"
		}
		if err := a.list(cmd, "/api/v1/alerts", filters("state", state, "rule", rule)); err != nil || a.out.format != "table" {
			return err
		}
		return a.printDegraded(cmd)
	}}
	cmd.Flags().StringVar(&state, "state", "", "only alerts in this state: pending, firing, recovering, resolved")
	cmd.Flags().StringVar(&rule, "rule", "", "only alerts of this rule")
	cmd.Flags().BoolVar(&all, "all", false, "include pending alerts and those that ended within a day")
	return cmd
}

// printDegraded prints problems of the nodes, which may be the reason why nobody was notified.
func (a apiCall[T]) printDegraded(cmd *cobra.Command) error {
	client, err := a.target.Client()
	if err != nil {
		return err
	}
	list, err := client.troubles(cmd.Context(), false)
	for _, t := range list {
		fmt.Fprintf(cmd.OutOrStdout(), "degraded  %s\n", noControls(t.String()))
	}
	return err
}

func alertsSilence(a apiCall[admin.AlertSilence]) *cobra.Command {
	var rule, lasts, reason string
	var labels []string
	cmd := &cobra.Command{Use: "silence", Short: "Stop notifications of some alerts for a while", Args: NoArgs}
	f := cmd.Flags()
	f.StringVar(&rule, "rule", "", "alerts of this rule")
	f.StringArrayVar(&labels, "label", nil, "alerts with this label, such as route=/search or node=gw-1; can be repeated")
	f.StringVar(&lasts, "for", "", "how long, such as 1h or 7d; at most 30d (required)")
	reasonFlag(cmd, &reason)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		body := map[string]any{"reason": reason}
		setIfGiven(body, "rule", rule)
		setIfGiven(body, "for", lasts)
		if len(labels) > 0 {
			of := map[string]string{}
			for _, l := range labels {
				name, value, ok := strings.Cut(l, "=")
				if !ok {
					return usageError{fmt.Errorf("--label is NAME=VALUE, not %q", l)}
				}
				of[name] = value
			}
			body["labels"] = of
		}
		return a.send(cmd, http.MethodPost, "/api/v1/silences", body)
	}
	return cmd
}

// alertsTest returns the test command, which fails when a receiver was not reached.
func alertsTest(target *Target, out *outputFlag) *cobra.Command {
	return &cobra.Command{Use: "test", Short: "Send a test to every receiver", Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		client, err := target.Client()
		if err != nil {
			return err
		}
		var answer struct {
			Deliveries []admin.AlertDelivery `json:"deliveries"`
		}
		if _, err := client.Call(cmd.Context(), http.MethodPost, "/api/v1/alerts:test", nil, &answer); err != nil {
			return err
		}
		if len(answer.Deliveries) == 0 && out.format == "table" {
			fmt.Fprintln(cmd.ErrOrStderr(), "There is no receiver: add one to alerts in the configuration.")
			return nil
		}
		failed := false
		err = out.print(cmd.OutOrStdout(), answer.Deliveries, func(w io.Writer) {
			fmt.Fprintln(w, "RECEIVER\tRESULT")
			for _, d := range answer.Deliveries {
				result := "sent"
				if d.Error != "" {
					result = d.Error
				}
				fmt.Fprintf(w, "%s\t%s\n", d.Receiver, result)
			}
		})
		for _, d := range answer.Deliveries {
			failed = failed || d.Error != ""
		}
		if err == nil && failed {
			return ErrReported
		}
		return err
	}}
}

func printAlerts(w io.Writer, list []admin.Alert) {
	fmt.Fprintln(w, "RULE\tSEVERITY\tSTATE\tSINCE\tSUMMARY\tNEXT")
	for _, a := range list {
		state := string(a.State)
		if a.Silenced {
			state += ", silenced"
		}
		if a.Cause != "" {
			state += ", by " + a.Cause
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", a.Rule, a.Severity, state, relativeTime(a.Since.Local()), a.Summary, orDash(a.Command))
	}
}

func printSilences(w io.Writer, list []admin.AlertSilence) {
	fmt.Fprintln(w, "SILENCE\tRULE\tLABELS\tLEFT\tBY\tREASON")
	for _, s := range list {
		var labels []string
		for _, name := range slices.Sorted(maps.Keys(s.Labels)) {
			labels = append(labels, name+"="+s.Labels[name])
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", s.ID, orDash(s.Rule), orDash(strings.Join(labels, ",")), time.Until(s.Until).Round(time.Second), s.By, s.Reason)
	}
}

func printAlertRules(w io.Writer, list []admin.AlertRule) {
	fmt.Fprintln(w, "RULE\tSEVERITY\tFROM\tCONDITION")
	for _, r := range list {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", r.Name, r.Severity, r.Source, r.Condition)
	}
}
