package cli

import (
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"sluice/admin"
)

func firewallAllow(target *Target, out *outputFlag) *cobra.Command {
	var reason string
	var tenantOnly, dry bool
	cmd := &cobra.Command{
		Use: "allow REQUEST_ID", Short: "Let a request pass that the firewall took for an attack", Args: exactlyOne("REQUEST_ID"),
		Long: `allow excludes all rules that match the request, on its route and only for the parts in which they
match. It tries them against the same request first, and shows which other requests of the last 24
hours they would have let pass. sluice rule delete takes an exclusion back.`,
	}
	f := cmd.Flags()
	f.StringVar(&reason, "reason", "", "reason, for other operators (required without --dry-run)")
	f.BoolVar(&tenantOnly, "tenant-only", false, "only for the tenant of the request")
	f.BoolVar(&dry, "dry-run", false, "show what would be written, and write nothing")
	cmd.MarkFlagsOneRequired("reason", "dry-run")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		client, err := target.Client()
		if err != nil {
			return err
		}
		path, body := resource("requests", args[0])+"/allow", map[string]any{"tenant_only": tenantOnly}
		if setIfGiven(body, "reason", reason); dry {
			path += "?dry_run=true"
		}
		var x admin.FalseAlarm
		if _, err := client.Call(cmd.Context(), http.MethodPost, path, body, &x); err != nil {
			return err
		}
		return out.print(cmd.OutOrStdout(), x, func(w io.Writer) { printFalseAlarm(w, &x, dry) })
	}
	return cmd
}

func printFalseAlarm(w io.Writer, x *admin.FalseAlarm, dry bool) {
	if len(x.Exclusions) > 0 {
		done, whom := "excluded", "everybody"
		if dry {
			done = "would be excluded"
		}
		if x.Tenant != "" {
			whom = "the tenant " + x.Tenant
		}
		fmt.Fprintf(w, "%s on the route %s, for %s:\n\nRULE\tIN\tNAME\n", done, x.Route, whom)
		for _, e := range x.Exclusions {
			fmt.Fprintf(w, "%d\t%q\t%s\n", e.Rule, e.Argument, e.Name)
		}
		fmt.Fprintln(w)
	}
	switch {
	case x.Passes && len(x.Exclusions) == 0:
		fmt.Fprintln(w, "tried again: the request passes already")
		return
	case x.Passes:
		fmt.Fprintln(w, "tried again: the request passes")
	case x.Limit != "":
		fmt.Fprintf(w, "the request is beyond the limit %s, which no exclusion changes\n", x.Limit)
	case x.Tried:
		fmt.Fprintln(w, "tried again: the request is still refused")
	default:
		fmt.Fprintln(w, "not tried: no node has the request any more, so the exclusions follow its line in the access log")
	}
	atLeast := ""
	if !x.Others.Complete {
		atLeast = "at least "
	}
	fmt.Fprintf(w, "other requests of the last 24 hours that would have passed: %s%d, addresses: %d\n", atLeast, x.Others.Requests, x.Others.Clients)
	for _, r := range x.Others.Latest {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", r.ID, relativeTime(r.Time), r.Client, orDash(r.Tenant), r.Path)
	}
}
