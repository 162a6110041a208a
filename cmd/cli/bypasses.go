package cli

import (
	"cmp"
	"net/http"

	"github.com/spf13/cobra"

	"sluice/node/admin/tenantapi"
)

func newBypass() *cobra.Command {
	cmd := newCommand("bypass", "In an emergency, switch limits off for a while")
	cmd.Long = `A bypass is in force on every node within a second, with or without the database, and expires.
Requests are still counted, so the limits apply afterwards as if there had been no bypass.`
	cmd.Example = `  sluice tenant bypass create --tenant acme --for 30m --reason "incident 7 is our fault"
  sluice tenant bypass create --all --for 15m --reason "limits misconfigured"
  sluice tenant bypass delete k3v9q2xw7d`
	a := view[tenantapi.Bypass]{newAPI(Group(cmd)), printBypasses}
	end := newCommand("delete BYPASS", "End a bypass")
	cmd.AddCommand(
		bypassCreate(a),
		a.deleting(end, itemIn("bypasses"), saying("The bypass %s has ended, and no longer lifts any limit.")),
		a.listing(newCommand("list", "List the bypasses in force"), "bypasses"),
	)
	return cmd
}

func bypassCreate(a view[tenantapi.Bypass]) *cobra.Command {
	cmd := newCommand("create", "Start a bypass for a tenant, a route, both, or all requests")
	f := cmd.Flags()
	f.String("tenant", "", "for this tenant")
	f.String("route", "", "for the route with this name")
	f.Bool("all", false, "for all requests")
	lasts := f.String("for", "", "how long, such as 15m or 2h; at most 24h (required)")
	addReason(addCreate(cmd))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *lasts == "" {
			return Usagef("--for is required, such as --for 15m")
		}
		return a.show(cmd, http.MethodPost, "/api/v1/bypasses", given(cmd, "tenant", "route", "all", "for", "reason"))
	}
	return cmd
}

var printBypasses = tableOf("BYPASS\tTENANT\tROUTE\tENDS\tBY\tREASON", func(b tenantapi.Bypass) []any {
	return []any{b.ID, cmp.Or(b.Tenant, "all"), cmp.Or(b.Route, "all"), relativeTime(b.Until), b.By, b.Reason}
})
