package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"sluice/telemetry/usage"
)

func newUsageWaiting() *cobra.Command {
	cmd := newCommand("waiting", "List the usage that has not reached a billing system, and why")
	cmd.Example = `  sluice usage waiting
  sluice usage waiting --tenant acme -o json`
	a := view[usage.Waiting]{newAPI(cmd), printWaiting}
	tenant := cmd.Flags().String("tenant", "", "only this tenant")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkTenantFlag(cmd); err != nil {
			return err
		}
		a.timeout = usageTimeout
		var list struct{ Items []usage.Waiting }
		if err := a.get(cmd.Context(), withQuery("/api/v1/usage/waiting", "tenant", *tenant), &list); err != nil {
			return err
		}
		return a.printAll(cmd, list.Items)
	}
	return cmd
}

func newUsageSend() *cobra.Command {
	cmd := newCommand("send", "Send usage to the billing systems now")
	cmd.Long = `send has every export send what the nodes have counted until now, and try again what waits.
Run it before you end a subscription or finalize an invoice. It lists what could not be
sent, and then fails.`
	cmd.Example = `  sluice usage send
  sluice usage send --tenant acme`
	target := AddTarget(cmd)
	out := AddOutput(cmd)
	addOptionalReason(cmd)
	var request usage.SendRequest
	f := cmd.Flags()
	f.StringVar(&request.Tenant, "tenant", "", "send and list only the unsent usage of this tenant")
	f.BoolVar(&request.Unconfirmed, "unconfirmed", false,
		"also send events that the receiver has not confirmed; it may then bill them twice")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkTenantFlag(cmd); err != nil {
			return err
		}
		target.timeout = usageTimeout
		var result usage.SendResult
		err := target.Call(cmd.Context(), http.MethodPost, "/api/v1/usage:send", request, &result)
		if err != nil {
			return err
		}
		err = out.print(cmd.OutOrStdout(), result, func(w io.Writer) { printWaiting(w, result.Waiting) })
		switch {
		case err != nil:
			return err
		case len(result.Waiting) > 0:
			return errors.New("some usage was not sent")
		case len(result.Missing) > 0:
			return fmt.Errorf("the latest usage of %s was not sent: no response, or no database",
				strings.Join(result.Missing, ", "))
		}
		return nil
	}
	return cmd
}

func printWaiting(w io.Writer, list []usage.Waiting) {
	if len(list) == 0 {
		fmt.Fprintln(w, "No usage waits.")
		return
	}
	fmt.Fprintln(w, "EXPORT\tTENANT\tREASON\tSINCE\tEVENTS\tSERVED\tAMOUNTS\tDETAIL")
	for _, row := range list {
		reason := row.Reason
		if row.GivenUp {
			reason += " (given up)"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%d\t%s\t%s\n", oneCell(row.Export), oneCell(row.Tenant), reason,
			row.From.Format(minuteLayout), row.Events, row.Served(), cmp.Or(row.AmountsText(), "-"),
			orDash(oneCell(row.Detail)))
	}
}
