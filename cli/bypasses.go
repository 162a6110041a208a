package cli

import (
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"sluice/admin"
)

func newBypass() *cobra.Command {
	cmd := &cobra.Command{
		Use: "bypass", Short: "In an emergency, switch limits off for a while",
		Long: `A bypass is in force on every node within a second, with or without the database, and expires.
Requests are still counted, so the limits apply afterwards as if there had been no bypass.`,
		Example: `  sluice bypass on --tenant acme --for 30m --reason "incident 7: their retry storm is our fault"
  sluice bypass on --all --for 15m --reason "limits misconfigured"
  sluice bypass off k3v9q2xw7d`,
		Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	a := apiCall[admin.Bypass]{target, out, printBypasses}
	cmd.AddCommand(bypassOn(a), deleteCommand(target, "off BYPASS", "End a bypass", itemIn("bypasses"), saying("limits hold again")),
		&cobra.Command{Use: "list", Aliases: []string{"ls", "status"}, Short: "List the bypasses in force", Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
			return a.list(cmd, "/api/v1/bypasses", nil)
		}})
	return cmd
}

func bypassOn(a apiCall[admin.Bypass]) *cobra.Command {
	var tenant, route, lasts, reason string
	var all bool
	cmd := &cobra.Command{Use: "on", Short: "Start a bypass for a tenant, a route, both, or all requests", Args: NoArgs}
	f := cmd.Flags()
	f.StringVar(&tenant, "tenant", "", "for this tenant")
	f.StringVar(&route, "route", "", "for the route with this name")
	f.BoolVar(&all, "all", false, "for all requests")
	f.StringVar(&lasts, "for", "", "how long, such as 15m or 2h; at most 24h (required)")
	reasonFlag(cmd, &reason)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if lasts == "" {
			return usageError{fmt.Errorf("--for is required, such as --for 15m")}
		}
		body := map[string]any{"for": lasts, "reason": reason}
		setIfGiven(body, "tenant", tenant)
		setIfGiven(body, "route", route)
		if all {
			body["all"] = true
		}
		return a.send(cmd, http.MethodPost, "/api/v1/bypasses", body)
	}
	return cmd
}

func printBypasses(w io.Writer, list []admin.Bypass) {
	fmt.Fprintln(w, "BYPASS\tTENANT\tROUTE\tENDS\tBY\tREASON")
	for _, b := range list {
		tenant, route := b.Tenant, b.Route
		if tenant == "" {
			tenant = "all"
		}
		if route == "" {
			route = "all"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", b.ID, tenant, route, relativeTime(b.Until), b.By, b.Reason)
	}
}
