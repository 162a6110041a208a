package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"sluice/tenant/hits"
)

func tenantHits(a api) *cobra.Command {
	cmd := newCommand("hits [TENANT]", "Show whom shadow limits would have rejected, and which users hit their limit")
	cmd.Long = `hits counts the requests that a limit with mode: shadow would have rejected, and those that a tier's
limit with by: subject has rejected. It adds up all nodes, and lists the most requests first.`
	cmd.Example = "  sluice tenant hits --name trial\n  sluice tenant hits acme --mode enforce"
	cmd.Args = optionalTenant
	name := cmd.Flags().String("name", "", "only the limit with this name, such as trial or route:export")
	mode := cmd.Flags().String("mode", "", "only limits in this mode: shadow or enforce")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		path := withQuery("/api/v1/limit-hits",
			"tenant", cmp.Or(args...), "name", *name, "mode", *mode, "limit", strconv.Itoa(hits.MaxReportRows))
		var r hits.Report
		if err := a.get(cmd.Context(), path, &r); err != nil {
			return err
		}
		table := a.withNames(cmd, func(w io.Writer) { printHits(w, &r, *name) })
		return a.out.print(cmd.OutOrStdout(), r, table)
	}
	return cmd
}

func printHits(w io.Writer, r *hits.Report, limitName string) {
	switch {
	case len(r.Items) > 0:
		printHitRows(w, r.Items)
	case limitName != "":
		fmt.Fprintf(w, "The limit %q has no hits, or does not exist. Leave out --name to see all limits.\n", limitName)
	default:
		fmt.Fprintln(w, "No hits are recorded.")
	}
	fmt.Fprintf(w, "Hits before the latest start of a node, %s, may be missing.\n", relativeTime(r.Since))
	if slices.ContainsFunc(r.Items, func(row hits.Row) bool { return row.Mode == hits.Shadow }) {
		fmt.Fprintln(w, "Shadow hits include requests that credits or overage would pay for.")
	}
	if r.More {
		fmt.Fprintln(w, "More callers may have hit a limit than this list has room for. Name a tenant, or add --name.")
	}
	if r.Unchecked > 0 {
		fmt.Fprintf(w, "Shadow limits have dropped %s, so their numbers may be too low. The nodes' logs say why.\n",
			plural(int(r.Unchecked), "charge"))
	}
	if len(r.Missing) > 0 {
		fmt.Fprintf(w, "No hits are known of nodes that have stopped or do not respond: %s.\n", strings.Join(r.Missing, ", "))
	}
}

var printHitRows = tableOf("TENANT\tCALLER\tLIMIT\tSIZE\tMODE\tHITS\tFIRST\tLAST", func(r hits.Row) []any {
	caller := cmp.Or(r.Subject, r.Address, "all")
	if r.Key != "" {
		caller = "key " + r.Key
	}
	return []any{
		orDash(r.Tenant), caller, r.Limit, r.Size, r.Mode, r.Requests, relativeTime(r.First), relativeTime(r.Last),
	}
})
