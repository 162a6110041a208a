package cli

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"sluice/node/admin/logapi"
)

func newCapture() *cobra.Command {
	cmd := newCommand("capture", "Log redacted headers and bodies of some requests for a while")
	cmd.Long = `A capture is in force on every node and ends by itself, at most seven days after its start.
The captured requests are in the payload log: sluice logs payload.`
	cmd.Example = `  sluice logs capture create acme-500s --tenant acme --status 5xx --for 15m --reason "ticket 4711"
  sluice logs payload -f --tenant acme
  sluice logs capture delete acme-500s`
	a := view[logapi.Capture]{newAPI(Group(cmd)), printCaptures}
	stop := newCommand("delete CAPTURE", "End a capture")
	cmd.AddCommand(
		captureCreate(a),
		a.deleting(stop, itemIn("captures"), saying("The capture %s has stopped logging payloads.")),
		a.listing(newCommand("list", "List the captures in force, including those of the file"), "captures"),
	)
	return cmd
}

func captureCreate(a view[logapi.Capture]) *cobra.Command {
	cmd := newCommand("create NAME", "Start a capture of requests that meet all conditions")
	f := cmd.Flags()
	f.String("tenant", "", "only requests of this tenant")
	f.String("route", "", "only requests to the route with this name or path")
	f.String("status", "", "only requests with this status: 503, 5xx or >=400")
	sample := f.Float64("sample", 1, "share of these requests, such as 0.1")
	lasts := f.String("for", "", "how long, such as 15m or 2h; at most 7d (required)")
	addReason(addCreate(cmd))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *lasts == "" {
			return Usagef("--for is required, such as --for 15m")
		}
		body := given(cmd, "tenant", "route", "status", "for", "reason").with("name", args[0]).with("sample", *sample)
		return a.show(cmd, http.MethodPost, "/api/v1/captures", body)
	}
	return cmd
}

var printCaptures = tableOf("CAPTURE\tTENANT\tROUTE\tSTATUS\tSAMPLE\tENDS\tSOURCE\tBY\tREASON",
	func(c logapi.Capture) []any {
		return []any{c.Name, cmp.Or(c.Tenant, "any"), cmp.Or(c.Route, "any"), cmp.Or(c.Status, "any"),
			fmt.Sprint(c.Sample*100, "%"), relativeTime(c.Until), c.Source, c.By, c.Reason}
	})
