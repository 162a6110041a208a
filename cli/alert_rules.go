package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"sluice/store"
)

func newAlertRule() *cobra.Command {
	cmd := &cobra.Command{
		Use: "alert-rule", Short: "Alert rules in the database, for every node",
		Long: `An alert rule in the database replaces the rule of the same name in alerts.rules of the
configuration, and the default rule, until it is deleted. The condition off disables a rule.
sluice alerts rules lists all rules in force.`,
		Example: `  sluice alert-rule set error_rate "by route > 2% for 2m until < 1% for 5m severity page" --reason "ticket 7"
  sluice alert-rule set traffic_low off --reason "nobody comes at night"`,
		Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	a := apiCall[store.AlertRule]{target, out, printStoredAlertRules}
	a.addListGetDelete(cmd, "alert-rules", "alert rule")
	cmd.AddCommand(alertRuleSet(a))
	return cmd
}

func alertRuleSet(a apiCall[store.AlertRule]) *cobra.Command {
	var reason string
	var dry bool
	cmd := &cobra.Command{Use: "set NAME CONDITION", Short: "Set a rule", Args: func(cmd *cobra.Command, args []string) error {
		if len(args) < 2 {
			return usageError{fmt.Errorf("%s takes a NAME and a CONDITION, such as \"> 5%% for 2m\"", cmd.CommandPath())}
		}
		return nil
	}}
	cmd.Flags().BoolVar(&dry, "dry-run", false, "say what would be written, and write nothing")
	reasonFlag(cmd, &reason)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body := map[string]any{"condition": strings.Join(args[1:], " "), "reason": reason}
		return a.put(cmd, resource("alert-rules", args[0]), dry, body)
	}
	return cmd
}

func printStoredAlertRules(w io.Writer, rules []store.AlertRule) {
	fmt.Fprintln(w, "NAME\tCONDITION\tREASON\tCHANGED\tBY")
	for _, r := range rules {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", r.Name, r.Condition, r.Reason, relativeTime(r.UpdatedAt), orDash(r.UpdatedBy))
	}
}
