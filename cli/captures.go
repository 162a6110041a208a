package cli

import (
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"sluice/admin"
)

func newCapture() *cobra.Command {
	cmd := &cobra.Command{
		Use: "capture", Short: "Log redacted headers and bodies of some requests for a while",
		Long: `A capture is in force on every node and ends by itself, at most seven days after its start.
The captured requests are in the payload log: sluice logs payload.`,
		Example: `  sluice capture start acme-500s --tenant acme --status 5xx --for 15m --reason "ticket 4711"
  sluice logs payload -f --tenant acme
  sluice capture stop acme-500s`,
		Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	a := apiCall[admin.Capture]{target, out, printCaptures}
	cmd.AddCommand(captureStart(a),
		deleteCommand(target, "stop CAPTURE", "End a capture", itemIn("captures"), saying("payloads are logged no longer")),
		&cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the captures in force, including those of the file", Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
			return a.list(cmd, "/api/v1/captures", nil)
		}})
	return cmd
}

func captureStart(a apiCall[admin.Capture]) *cobra.Command {
	var tenant, route, status, lasts, reason string
	var sample float64
	cmd := &cobra.Command{Use: "start CAPTURE", Short: "Start a capture of requests that meet all conditions", Args: exactlyOne("CAPTURE")}
	f := cmd.Flags()
	f.StringVar(&tenant, "tenant", "", "only requests of this tenant")
	f.StringVar(&route, "route", "", "only requests to the route with this name or path")
	f.StringVar(&status, "status", "", "only requests with this status: 503, 5xx or >=400")
	f.Float64Var(&sample, "sample", 1, "share of these requests, such as 0.1")
	f.StringVar(&lasts, "for", "", "how long, such as 15m or 2h; at most 7d (required)")
	reasonFlag(cmd, &reason)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if lasts == "" {
			return usageError{fmt.Errorf("--for is required, such as --for 15m")}
		}
		body := map[string]any{"name": args[0], "for": lasts, "reason": reason, "sample": sample}
		setIfGiven(body, "tenant", tenant)
		setIfGiven(body, "route", route)
		setIfGiven(body, "status", status)
		return a.send(cmd, http.MethodPost, "/api/v1/captures", body)
	}
	return cmd
}

func printCaptures(w io.Writer, list []admin.Capture) {
	fmt.Fprintln(w, "CAPTURE\tTENANT\tROUTE\tSTATUS\tSAMPLE\tENDS\tSOURCE\tBY\tREASON")
	any := func(s string) string {
		if s == "" {
			return "any"
		}
		return s
	}
	for _, c := range list {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%g%%\t%s\t%s\t%s\t%s\n", c.Name, any(c.Tenant), any(c.Route), any(c.Status), c.Sample*100, relativeTime(c.Until), c.Source, c.By, c.Reason)
	}
}
