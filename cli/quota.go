package cli

import (
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"sluice/admin"
)

// newQuota returns the command sluice cluster key.
func newQuota(target *Target, out *outputFlag) *cobra.Command {
	var route, tier string
	cmd := &cobra.Command{
		Use:   "key TENANT",
		Short: "Show the allocation table of a tenant's quota",
		Long: `key shows the allocation table of a tenant's quota: how much is used in the window, what each
node holds, and what is free. It is read from the authority: Redis, or the quota's owner node.

With --route it shows the limit of that route instead.`,
		Example: "  sluice cluster key acme\n  sluice cluster key acme --route /api/items/export",
		Args:    exactlyOne("TENANT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			client, err := target.Client()
			if err != nil {
				return err
			}
			quota := resource("cluster/quotas", args[0])
			if q := filters("route", route, "tier", tier); len(q) > 0 {
				quota += "?" + q.Encode()
			}
			var q admin.QuotaStatus
			if _, err := client.Call(cmd.Context(), http.MethodGet, quota, nil, &q); err != nil {
				return err
			}
			return out.print(cmd.OutOrStdout(), q, func(w io.Writer) { printQuota(w, &q) })
		},
	}
	cmd.Flags().StringVar(&tier, "tier", "", "the tier in the tenant's credentials, when none is set")
	cmd.Flags().StringVar(&route, "route", "", "name of a route with its own limit")
	return cmd
}

func printQuota(w io.Writer, q *admin.QuotaStatus) {
	authority := map[string]string{
		"local": "this node", "redis": "Redis", "home": q.Owner + ", copy at " + q.Replica, "none": "none at the moment",
	}[q.Authority]
	if q.Authority == "home" && q.Replica == "" {
		authority = q.Owner
	}
	fmt.Fprintf(w, "tenant\t%s\nlimit\t%s\nauthority\t%s\n", q.Tenant, q.Name, authority)
	if !q.Known {
		fmt.Fprintln(w, "no request has used it yet")
		return
	}
	fmt.Fprintf(w, "tokens\t%d = %d used + %d held + %d free\n", q.Limit, q.Used, q.Leased, q.Free)
	if len(q.Nodes) > 0 {
		fmt.Fprintln(w, "\nNODE\tINCARNATION\tHOLDS\tREPORTED AS USED\t")
	}
	for _, n := range q.Nodes {
		note := ""
		if n.Reclaimed {
			note = "gone: its tokens were taken back"
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%s\n", n.Node, n.Incarnation, n.Leased, n.Used, note)
	}
}
