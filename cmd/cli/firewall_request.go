package cli

import (
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"sluice/node/admin/firewallapi"
)

// excludeForRequest excludes the rules that have matched a request.
func excludeForRequest(cmd *cobra.Command, a api, id string) error {
	dry := isSet(cmd, "dry-run")
	if !cmd.Flags().Changed("reason") && !dry {
		return Usagef("--reason is required, unless you give --dry-run")
	}
	v := oneOf(a, func(w io.Writer, x *firewallapi.FalseAlarm) { printFalseAlarm(w, x, dry) })
	return v.show(cmd, http.MethodPost, resource("requests", id, "/allow"), given(cmd, "reason", "tenant-only"))
}

func printFalseAlarm(w io.Writer, x *firewallapi.FalseAlarm, dry bool) {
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
		for _, e := range x.Exclusions {
			if e.Exists {
				fmt.Fprintf(w, "%s exists already, and stays as it is\n", e.Name)
			}
		}
	}
	if x.Warning != "" {
		fmt.Fprintf(w, "warning: %s\n\n", x.Warning)
	}
	switch {
	case x.Passes && len(x.Exclusions) == 0:
		fmt.Fprintln(w, "the request passes already, so it needs no exclusion")
		return
	case x.Passes:
		fmt.Fprintln(w, "with these exclusions, the request passes")
	case x.Limit == "work":
		fmt.Fprintln(w, "the request is beyond the limit work")
	case x.Limit != "":
		fmt.Fprintf(w, "no exclusion helps, because the request is beyond the limit %s\n", x.Limit)
	case x.Tried:
		fmt.Fprintln(w, "even with these exclusions, the request is still rejected")
	default:
		fmt.Fprintln(w,
			"not tried: no node has the request any more, so the exclusions follow its line in the access log")
	}
	if x.Advice != "" {
		fmt.Fprintf(w, "\n%s\n\n", x.Advice)
	}
	atLeast := ""
	if !x.Others.Complete {
		atLeast = "at least "
	}
	fmt.Fprintf(w, "other requests of the last 24 hours that would have passed: %s%d, addresses: %d\n", atLeast,
		x.Others.Requests, x.Others.Clients)
	for _, r := range x.Others.Latest {
		row(w, r.ID, relativeTime(r.Time), r.Client, orDash(r.Tenant), r.Path)
	}
}
