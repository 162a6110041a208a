package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"sluice/store"
)

func newRule() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rule", Short: "Security rules: exclusions and modes of the firewall, on every node",
		Long: `A security rule either excludes rules of the firewall (--rule or --tag, for one --argument or
for all), or sets how the firewall works (--mode, --threshold). It applies to one route or all,
and to one tenant or all. It is in force until it is deleted, in addition to waf in the
configuration.`,
		Example: `  sluice rule set notes --route /notes/* --rule 942100 --argument json.note --reason "a forum about SQL"
  sluice rule set lab --tenant lab --mode detect --reason "they test their attacks here"`,
		Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	a := apiCall[store.SecurityRule]{target, out, printSecurityRules}
	a.addListGetDelete(cmd, "security-rules", "security rule")
	cmd.AddCommand(ruleSet(a))
	return cmd
}

func ruleSet(a apiCall[store.SecurityRule]) *cobra.Command {
	var r store.SecurityRule
	var dry bool
	cmd := &cobra.Command{Use: "set NAME", Short: "Create or replace a rule", Args: exactlyOne("NAME")}
	f := cmd.Flags()
	f.StringVar(&r.Route, "route", "", "only on the route with this name")
	f.StringVar(&r.Tenant, "tenant", "", "only for this tenant")
	f.IntVar(&r.Rule, "rule", 0, "exclude the rule with this id")
	f.StringVar(&r.Tag, "tag", "", "exclude all rules with this tag, such as attack-sqli")
	f.StringVar(&r.Argument, "argument", "", "only for this argument, such as json.note")
	f.StringVar(&r.Mode, "mode", "", "off, detect or block")
	f.IntVar(&r.Threshold, "threshold", 0, "score from which a request is refused")
	f.BoolVar(&dry, "dry-run", false, "show what would be written, and write nothing")
	reasonFlag(cmd, &r.Reason)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body := map[string]any{"reason": r.Reason}
		for name, value := range map[string]string{"route": r.Route, "tenant": r.Tenant, "tag": r.Tag, "argument": r.Argument, "mode": r.Mode} {
			setIfGiven(body, name, value)
		}
		for name, value := range map[string]int{"rule": r.Rule, "threshold": r.Threshold} {
			if f.Changed(name) {
				body[name] = value
			}
		}
		return a.put(cmd, resource("security-rules", args[0]), dry, body)
	}
	return cmd
}

func printSecurityRules(w io.Writer, rules []store.SecurityRule) {
	fmt.Fprintln(w, "NAME\tROUTE\tTENANT\tSAYS\tREASON\tCHANGED\tBY")
	for _, r := range rules {
		var says []string
		switch {
		case r.Rule != 0:
			says = append(says, fmt.Sprintf("exclude rule %d", r.Rule))
		case r.Tag != "":
			says = append(says, "exclude tag "+r.Tag)
		}
		if r.Argument != "" {
			says = append(says, "of "+r.Argument)
		}
		if r.Mode != "" {
			says = append(says, "mode "+r.Mode)
		}
		if r.Threshold != 0 {
			says = append(says, fmt.Sprintf("threshold %d", r.Threshold))
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Name, orDash(r.Route), orDash(r.Tenant), strings.Join(says, " "), r.Reason, relativeTime(r.UpdatedAt), orDash(r.UpdatedBy))
	}
}
