package cli

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"sluice/telemetry/alert"
)

// printPages prints the pages that fire, for the top of a table about the nodes. These may all be well.
func printPages(cmd *cobra.Command, a api) {
	if a.out.format != "table" {
		return
	}
	alerts, err := listAll[alert.View](cmd.Context(), a.Target, "/api/v1/alerts?state=active")
	if err != nil {
		a.operator.warn("The alerts cannot be read, so pages are not shown: " + err.Error())
	}
	writePages(cmd.OutOrStdout(), alerts)
}

// writePages writes the alerts that page. An outage comes first, whatever its severity. An alert that is still held
// back after its cause has ended is left out, because nobody was paged for it.
func writePages(w io.Writer, active []alert.View) {
	var outages, others []*alert.View
	for i := range active {
		v := &active[i]
		isHeldBack := v.Cause != "" && !v.LateCause
		switch {
		case v.Kind == alert.Outage:
			outages = append(outages, v)
		case isHeldBack && !slices.ContainsFunc(active, func(cause alert.View) bool { return cause.Rule == v.Cause }):
		case v.Severity == "page":
			others = append(others, v)
		}
	}
	for _, v := range slices.Concat(outages, others) {
		fmt.Fprintln(w, noControls(pageLabel(v)+": "+v.Summary))
		if v.Command != "" && v.Command != "sluice status" {
			fmt.Fprintln(w, "next: "+noControls(v.Command))
		}
		fmt.Fprintln(w)
	}
}

// pageLabel returns the alert's rule, and why it may not need the reader's attention.
func pageLabel(v *alert.View) string {
	label := v.Rule
	if v.Kind == alert.Outage {
		label = alert.Outage
	}
	if v.State == alert.Recovering {
		label += ", recovering"
	}
	if v.Silenced {
		label += ", silenced"
	}
	if v.Cause != "" {
		label += ", by " + v.Cause
	}
	return label
}
