package cli

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/node/admin/alertapi"
	"sluice/tenant/store"
)

func newAlertRule() *cobra.Command {
	cmd := newCommand("rule", "Show the alert rules in force, and set them for every node")
	cmd.Long = `A rule that is set here is kept in the database. It replaces the rule of the same name in
alerts.rules of the configuration, and the default rule, until it is deleted. The condition off
disables a rule, and list still shows its text.`
	cmd.Example = `  sluice alert rule list
  sluice alert rule set error_rate "by route > 2% for 2m until < 1% for 5m widespread" --reason "ticket 7"
  sluice alert rule set traffic_low off --reason "nobody comes at night"`
	a := view[alertRule]{newAPI(Group(cmd)), printAlertRulesWithReasons}
	list := newCommand("list", "List the rules in force and their sources")
	list.RunE = func(cmd *cobra.Command, _ []string) error {
		rules, err := readAlertRules(cmd, a.Target)
		if err != nil {
			return err
		}
		return a.printAll(cmd, rules)
	}
	get := newCommand("get NAME", "Show one alert rule")
	get.RunE = func(cmd *cobra.Command, args []string) error {
		rules, err := readAlertRules(cmd, a.Target)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(rules, func(r alertRule) bool { return r.Name == args[0] })
		if i < 0 {
			return fmt.Errorf("there is no alert rule %q; see sluice alert rule list", args[0])
		}
		return a.print(cmd, rules[i])
	}
	remove := newCommand("delete NAME", "Delete a rule that was set here; the file's or the default one applies")
	cmd.AddCommand(list, get, alertRuleSet(view[store.AlertRule]{a.api, printStoredAlertRules}),
		a.deleting(remove, itemIn("alert-rules"), saying("%s is deleted")))
	return cmd
}

// alertRule is a rule in force, or one that the database switches off. Only those of the database have a reason.
type alertRule struct {
	alertapi.Rule
	Reason      string           `json:"reason,omitempty"`
	WhenEnabled *store.AlertText `json:"when_enabled,omitempty"`
	store.Update
}

func readAlertRules(cmd *cobra.Command, t *Target) ([]alertRule, error) {
	rules, err := listAll[alertRule](cmd.Context(), t, "/api/v1/alerts/rules")
	if err != nil {
		return nil, err
	}
	stored, err := listAll[store.AlertRule](cmd.Context(), t, "/api/v1/alert-rules")
	if err != nil && !lacksDatabase(err) { // rules are in force while the database is down
		t.operator.warn("this list lacks the rules that are turned off, and all reasons: " + inPlainWords(err))
	}
	for _, s := range stored {
		i := slices.IndexFunc(rules, func(r alertRule) bool { return r.Name == s.Name })
		if i < 0 {
			i = len(rules)
			off := alertapi.Rule{Name: s.Name, Condition: s.Condition, Source: "database"}
			rules = append(rules, alertRule{Rule: off})
		}
		rules[i].Reason = s.Reason
		rules[i].WhenEnabled = s.WhenEnabled
		rules[i].Update = s.Update
	}
	slices.SortFunc(rules, func(a, b alertRule) int { return cmp.Compare(a.Name, b.Name) })
	return rules, nil
}

var printAlertRulesWithReasons = tableOf("RULE\tSEVERITY\tSOURCE\tCONDITION\tREASON", func(r alertRule) []any {
	condition := r.Condition
	switch {
	case r.WhenEnabled != nil:
		condition += " (before: " + r.WhenEnabled.Condition + ")"
	case r.CannotFire != "":
		condition += " (It cannot fire. " + r.CannotFire + ")"
	}
	return []any{r.Name, orDash(r.Severity), r.Source, condition, orDash(r.Reason)}
})

func alertRuleSet(a view[store.AlertRule]) *cobra.Command {
	cmd := &cobra.Command{Use: "set NAME CONDITION...", Short: "Set an alert rule"}
	cmd.Args = argsFrom(2, math.MaxInt, `a NAME and a CONDITION, such as "> 5% for 2m"`)
	cmd.Flags().Bool("dry-run", false, "say what would be written, and write nothing")
	addReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name, condition := args[0], strings.Join(args[1:], " ")
		before, err := listAll[alertapi.Rule](cmd.Context(), a.Target, "/api/v1/alerts/rules")
		if err != nil {
			return err
		}
		body := given(cmd, "reason").with("condition", condition)
		if err := a.put(cmd, resource("alert-rules", name), body); err != nil {
			return err
		}
		i := slices.IndexFunc(before, func(r alertapi.Rule) bool { return r.Name == name })
		if i >= 0 && before[i].Condition != condition && a.out.format == "table" {
			fmt.Fprintf(cmd.ErrOrStderr(), "note: This replaces %s: %s\n",
				ruleSources[before[i].Source], noControls(before[i].Condition))
		}
		return nil
	}
	return cmd
}

var ruleSources = map[string]string{
	"default": "the default rule", "file": "the rule of the configuration", "database": "the stored rule",
}

var printStoredAlertRules = tableOf("NAME\tCONDITION\tREASON\tCHANGED\tBY", func(r store.AlertRule) []any {
	return []any{r.Name, r.Condition, r.Reason, relativeTime(r.UpdatedAt), orDash(r.UpdatedBy)}
})
