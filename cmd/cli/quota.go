package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"sluice/node/admin/clusterapi"
)

// newQuota returns the command sluice cluster key.
func newQuota() *cobra.Command {
	cmd := newCommand("key TENANT", "Show how a tenant's quota is shared among the nodes")
	cmd.Long = `key shows how much of a tenant's quota is used in the window, how much each node holds, and how
much is free. The numbers come from the authority: Redis, or the quota's owner node.

With --route it shows the limit of that route instead.`
	cmd.Example = "  sluice cluster key acme\n  sluice cluster key acme --route /api/items/export"
	a := oneOf(newAPI(cmd), printQuota)
	addTierFlag(cmd)
	cmd.Flags().String("route", "", "name of a route with its own limit")
	return a.getting(cmd, itemIn("cluster/quotas"), "route", "tier")
}

func printQuota(w io.Writer, q *clusterapi.QuotaStatus) {
	var authority string
	switch q.Authority {
	case "local":
		authority = "this node"
	case "redis":
		authority = "Redis"
	case "home":
		authority = q.Owner
		if q.Replica != "" {
			authority += ", copy at " + q.Replica
		}
	case "none":
		authority = "none at the moment"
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
		row(w, n.Node, n.Incarnation, n.Leased, n.Used, note)
	}
}
