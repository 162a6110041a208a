package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"sluice/internal/decimal"
	"sluice/node/admin/firewallapi"
	"sluice/telemetry/trace"
)

func newExplain() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "explain REQUEST_ID",
		Short: "Show why a request got its response",
		Long: `explain shows the route, the identity, the decision of each limit and of the firewall, and
every attempt at an upstream. It knows the latest requests of all nodes of the cluster. For
older requests it shows the line in the access log.`,
		Example: "  sluice explain 01JDCN3K5T8V7XQ2M4B6A9WZ0E",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return Usagef("explain needs one request id, which is the response's X-Request-ID")
			}
			return nil
		},
	}
	verbose := cmd.Flags().BoolP("verbose", "v", false,
		"also show each limit's zone: green (decided locally), amber (Redis or a node was asked), red (used up)")
	a := newAPI(cmd)
	nameOf := func(id string) string { return a.tenantNames(cmd.Context(), id)[id] }
	v := oneOf(a, func(w io.Writer, x *firewallapi.Explained) { printExplained(w, x, nameOf, *verbose) })
	return v.getting(cmd, itemIn("requests"))
}

// printExplained prints what happened to the request, in order.
func printExplained(w io.Writer, x *firewallapi.Explained, nameOf func(tenant string) string, verbose bool) {
	var line map[string]any
	_ = json.Unmarshal(x.Request, &line) // without a line, its rows are left out
	if !verbose {
		delete(line, "zone")
	}
	fieldsRow := func(title string, fields ...string) {
		var parts []string
		for _, f := range fields {
			text := logColumn{field: f}.text(line)
			if text == "-" {
				continue
			}
			name, isDuration := strings.CutSuffix(f, "_ms")
			if isDuration {
				text += " ms"
			}
			parts = append(parts, strings.ReplaceAll(name, "_", " ")+" "+text)
		}
		if len(parts) > 0 {
			fmt.Fprintf(w, "%s\t%s\n", title, strings.Join(parts, ", "))
		}
	}
	fieldsRow("request", "time", "method", "host", "path", "request_id")
	fieldsRow("from", "client_ip", "peer_ip", "protocol", "user_agent")
	for _, note := range x.Notes {
		fmt.Fprintf(w, "note\t%s\n", note)
	}
	fieldsRow("route", "route", "service", "operation")
	if x.Because != "" {
		fmt.Fprintf(w, "service\t%s\n", x.Because)
	}
	fieldsRow("identity", "auth", "tenant", "tenant_source", "tier", "subject", "key_id", "rejected_key_id")
	if id, ok := line["tenant"].(string); ok {
		printField(w, "name", plainName(nameOf(id)))
	}
	if tier, ok := line["tier"].(string); ok && x.TierFrom != "" {
		printField(w, "tier", tierText(tier, x.TierFrom, ""))
	}
	for _, l := range x.Limits {
		verdict := "admits"
		switch {
		case l.Refused:
			verdict = fmt.Sprintf("rejects for %.1f s", l.Wait)
		case l.Wait > 0:
			verdict = "is over, and only counts"
		}
		if l.ByBurst {
			verdict += ", its burst"
		}
		fmt.Fprintf(w, "limit\t%s %s: %s of %s left", l.Policy, verdict,
			amount(l.Remaining, l.Decimals, ""), amount(l.Limit, l.Decimals, l.Unit))
		if l.PerUser {
			fmt.Fprint(w, " for this user")
		}
		if l.BurstLimit > 0 { // in a cluster, each node has a share of the burst
			fmt.Fprintf(w, ", burst size %d with %d available on this node", l.BurstLimit, l.BurstRemaining)
		}
		for _, note := range termNotes(int(l.BillingDay), l.Corrected, l.Decimals, l.Unit) {
			fmt.Fprintf(w, ", %s", note)
		}
		if verbose && l.Zone != "" {
			fmt.Fprintf(w, " (%s)", l.Zone)
		}
		fmt.Fprintln(w)
	}
	fieldsRow("decided by", "limit", "limit_key", "limit_result", "zone", "limit_size", "remaining", "cost")
	fieldsRow("cost", "amount", "unit", "held", "estimated")
	found := func(name, key string, f *trace.Firewall) {
		if f == nil {
			fieldsRow(name, key)
			return
		}
		fmt.Fprintf(w, "%s\t%s, score %d %s\n", name, f.Action, f.Score, f.Limit)
		for _, r := range f.Findings {
			if r.Text != "" {
				r.Match = strconv.Quote(r.Text) // a client wrote it
			}
			fmt.Fprintf(w, "\trule %d %s %s\n", r.Rule, clientText(r.Part), r.Match)
		}
	}
	found("firewall", "waf", x.Firewall)
	for i, t := range x.Tries {
		result := t.Error
		if t.Status > 0 {
			result = fmt.Sprint(t.Status)
		}
		sent := t.Upstream
		if changed := strings.TrimSpace(t.Method + " " + t.Path); changed != "" {
			sent += " as " + changed
		}
		fmt.Fprintf(w, "try %d\t%s at %.1f ms, %.1f ms: %s\n", i+1, sent, t.At, t.Took, result)
	}
	if len(x.Tries) == 0 {
		fieldsRow("upstream", "upstream", "attempts")
	}
	found("in the response", "waf_response", x.Response)
	fieldsRow("answer", "status", "origin", "outcome", "ended", "error",
		"duration_ms", "upstream_ms", "overhead_ms", "bytes_out")
	fmt.Fprintf(w, "source\tthe %s of node %s\n", x.Source, x.Node)
	if len(x.Missing) > 0 {
		fmt.Fprintf(w, "\tno answer from %s\n", strings.Join(x.Missing, " "))
	}
}

// amount returns steps of so many decimal places with their unit, which may be empty.
func amount(n int64, decimals uint8, unit string) string {
	return strings.TrimSpace(decimal.String(n, decimals) + " " + unit)
}
