package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/telemetry/usage"
)

// usageTimeout is how long a report may take. One on all tenants reads much.
const usageTimeout = 6 * time.Minute

func newUsage() *cobra.Command {
	cmd := newCommand("usage", "Report requests, bytes and cost of any period, for invoices")
	cmd.Long = `usage reports what was used on all nodes, from --from until just before --to. Without them it
reports this month. Dates and times are those of usage.time_zone, and move back to whole hours.

-o invoice writes CSV with fixed columns, names and billing ids, and without totals.

What may be missing, such as the last seconds of a node that was killed, is said on
standard error; in JSON and YAML it is under notes.`
	cmd.Example = `  sluice usage --tenant acme --from 2026-11-01 --to 2026-12-01 --by route -o csv
  sluice usage --month 2026-11 -o invoice
  sluice usage --tenant acme --period last -o invoice
  sluice usage --tenant acme --by day,endpoint`
	target := AddTarget(cmd)
	out := AddOutput(cmd, "csv", "invoice")
	f := cmd.Flags()
	parameters := []string{"as-closed"}
	filters := map[string]string{
		"tenant":    "only this tenant",
		"key":       "only the API key with this id",
		"route":     "only the route with this name",
		"endpoint":  "only this endpoint, such as 'GET /items/{id}'",
		"from":      "the start, such as yesterday, 2026-11-01 or 2026-11-01T13:00; default: that of the month",
		"to":        "the end, which is not included; default: now",
		"month":     "a whole month, such as 2026-11, in place of --from and --to",
		"period":    "with --tenant: its current or last billing period, in place of --month",
		"time-zone": "another time zone than usage.time_zone, such as Asia/Kolkata",
	}
	for name, help := range filters {
		f.String(name, "", help)
		parameters = append(parameters, name)
	}
	by := f.StringSlice("by", nil,
		"one row for each "+strings.Join(usage.Dimensions, ", ")+"; or several, such as day,route")
	asClosed := f.Bool("as-closed", false, "leave out usage that nodes reported late, after its hour was closed")
	decimalComma := f.Bool("decimal-comma", false, "with -o invoice: write 1,5 for one and a half, and ; between fields")
	cmd.AddCommand(newUsageWaiting(), newUsageSend())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkTenantFlag(cmd); err != nil {
			return err
		}
		if *decimalComma && out.format != "invoice" {
			return Usagef("--decimal-comma needs -o invoice")
		}
		target.timeout = usageTimeout
		report := new(usage.Report)
		path := withQuery("/api/v1/usage/report", "by", strings.Join(*by, ","))
		if out.format == "invoice" {
			path = withQuery(path, "customers", "true")
		}
		err := target.get(cmd.Context(), withFlags(path, cmd, parameters...), report)
		if err != nil {
			return err
		}
		switch out.format {
		case "csv":
			err = report.WriteCSV(cmd.OutOrStdout())
		case "invoice":
			err = report.WriteInvoice(cmd.OutOrStdout(), *decimalComma)
		default:
			table := target.withNames(cmd, func(w io.Writer) { printReport(w, report) })
			err = out.print(cmd.OutOrStdout(), report, table)
		}
		if out.format != "json" && out.format != "yaml" {
			printReportNotes(printable{cmd.ErrOrStderr()}, report, *asClosed)
		}
		return err
	}
	return cmd
}

// checkTenantFlag refuses an empty --tenant, as from a variable of a script that is not set.
func checkTenantFlag(cmd *cobra.Command) error {
	if cmd.Flags().Changed("tenant") && textOf(cmd, "tenant") == "" {
		return Usagef("--tenant is empty; leave it out for the usage of all tenants")
	}
	return nil
}

// minuteLayout writes a time to the minute.
const minuteLayout = "2006-01-02 15:04"

func printReport(w io.Writer, r *usage.Report) {
	line := func(fields ...[]string) { fmt.Fprintln(w, strings.Join(slices.Concat(fields...), "\t")) }
	head := strings.NewReplacer("_", " ", "refused", "rejected").Replace(strings.Join(r.Columns(), "\t"))
	fmt.Fprintln(w, strings.ToUpper(head))
	names := make([]string, len(r.By))
	if len(names) > 0 {
		for i := range r.Rows {
			for j, name := range r.Rows[i].Of {
				names[j] = orDash(oneCell(name))
			}
			line(names, r.Figures(&r.Rows[i].Sums))
		}
		clear(names)
		names[0] = "total"
	}
	line(names, r.Figures(&r.Total))
	fmt.Fprintf(w, "\nfrom %s until %s, %s", r.From.Format(minuteLayout), r.To.Format(minuteLayout), r.TimeZone)
	switch {
	case !r.ClosedUntil.Before(r.To):
		fmt.Fprintln(w, "; closed")
	case r.ClosedUntil.After(r.From):
		fmt.Fprintf(w, "; still open from %s\n", r.ClosedUntil.Format(minuteLayout))
	default:
		fmt.Fprintln(w, "; still open")
	}
}

func printReportNotes(w io.Writer, r *usage.Report, asClosed bool) {
	switch {
	case r.Late > 0 && asClosed:
		fmt.Fprintf(w, "note: %d requests were added after their hours were closed, and are left out.\n", r.Late)
	case r.Late > 0:
		fmt.Fprintf(w, "note: %d requests were added after their hours were closed; --as-closed leaves them out.\n",
			r.Late)
	}
	for _, n := range r.Notes {
		fmt.Fprintln(w, "note:", n.Text)
	}
}
