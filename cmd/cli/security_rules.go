package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/tenant/store"
)

func newRule() *cobra.Command {
	cmd := newCommand("rule", "Security rules: exclusions and modes of the firewall, on every node")
	cmd.Long = `A security rule either excludes rules of the firewall (--rule or --tag, for one --argument or
for all), or sets how the firewall works (--mode, --threshold). It applies to one route or all,
and to one tenant or all. It is in force until it is deleted, in addition to waf in the
configuration.`
	cmd.Example = `  sluice waf rule set notes --route /notes/* --rule 942100 --argument json.note --reason "SQL forum"
  sluice waf rule set lab --tenant lab --mode detect --reason "they test their attacks here"`
	a := view[store.SecurityRule]{newAPI(Group(cmd)), printSecurityRules}
	a.addListGetDelete(cmd, "security-rules", "security rule")
	cmd.AddCommand(ruleSet(a))
	return cmd
}

func ruleSet(a view[store.SecurityRule]) *cobra.Command {
	cmd := newCommand("set NAME", "Create a rule, or change the settings that you give; '' removes one")
	f := cmd.Flags()
	f.String("route", "", "only on the route with this name")
	f.String("tenant", "", "only for this tenant")
	f.Int("rule", 0, "exclude the rule with this id")
	f.String("tag", "", "exclude all rules with this tag, such as attack-sqli")
	f.String("argument", "", "only for this argument, such as json.note")
	f.String("mode", "", "off, detect or block")
	f.Int("threshold", 0, "score from which a request is rejected")
	addDryRun(cmd)
	addReason(addCreate(cmd))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		named := changed(cmd, "route", "tenant", "rule", "tag", "argument", "mode", "threshold", "reason")
		named.removeIfZero(cmd, "rule", "threshold")
		return a.update(cmd, resource("security-rules", args[0]), func(rule members) {
			for name, others := range excludedMembers {
				if named[name] != nil {
					maps.DeleteFunc(rule, func(member string, _ any) bool { return slices.Contains(others, member) })
				}
			}
			maps.Copy(rule, named)
		})
	}
	return cmd
}

// excludedMembers are those that a rule cannot have together with another one, which therefore replaces them.
var excludedMembers = map[string][]string{
	"rule": {"tag", "mode", "threshold"}, "tag": {"rule", "mode", "threshold"},
	"mode": {"rule", "tag", "argument"}, "threshold": {"rule", "tag", "argument"},
}

var printSecurityRules = tableOf("NAME\tROUTE\tTENANT\tSAYS\tREASON\tCHANGED\tBY", func(r store.SecurityRule) []any {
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
	return []any{r.Name, orDash(r.Route), orDash(r.Tenant), strings.Join(says, " "), r.Reason,
		relativeTime(r.UpdatedAt), orDash(r.UpdatedBy)}
})
