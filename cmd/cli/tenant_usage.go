package cli

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/node/admin/banapi"
	"sluice/node/admin/logapi"
	"sluice/node/admin/tenantref"
	"sluice/node/admin/usageapi"
	"sluice/tenant/auth"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// readUsage returns the limits of a tenant, with the flags of addUsageFlags as parameters.
func readUsage(cmd *cobra.Command, a api, tenant string) (used usageapi.TenantLimits, err error) {
	err = a.get(cmd.Context(), withFlags(resource("tenants", tenant, "/usage"), cmd, "tier", "by"), &used)
	if err == nil && used.Unknown != "" {
		a.operator.warn(used.Unknown + " These are the limits that it would have.")
	}
	return used, err
}

// tierText returns a tier with its source. tokenTier is the tier in the tenant's tokens, if that is known.
func tierText(tier, source, tokenTier string) string {
	switch {
	case source == auth.TierFromOperator && tokenTier != "" && tokenTier != tier:
		return tier + ", set by an operator, which wins over " + tokenTier + " in its tokens"
	case source == auth.TierFromOperator:
		return tier + ", set by an operator"
	case source == auth.TierFromToken:
		return tier + ", from the tenant's newest token"
	case source == auth.TierFromDefault && tokenTier != "":
		return tier + ", the default tier: its tokens name " + tokenTier + ", which is not configured"
	case source == auth.TierFromDefault:
		return tier + ", the default tier, until an operator or a token of the tenant names another"
	}
	return tier
}

// tenantWhole has a tenant's settings and its usage.
type tenantWhole struct {
	store.Tenant
	Applied       tenantref.Facts    `json:"applied,omitzero"`
	Usage         []usageapi.Usage   `json:"usage"`
	AppliedLimits []usageapi.Limit   `json:"applied_limits,omitempty"`
	SideLimits    []usageapi.Limit   `json:"side_limits,omitempty"`
	AppliedNotes  []string           `json:"applied_notes,omitempty"`
	UsageBy       *logapi.UsageParts `json:"usage_by,omitempty"`
	Bans          *banapi.TenantBans `json:"bans,omitempty"` // nil: there is nothing to report
}

func tenantGet(a api) *cobra.Command {
	cmd := newCommand("get TENANT", "Show a tenant's settings, and how much of its limits it has used")
	cmd.Long = `get shows a tenant's settings, and how much of each limit it has used in the current window: in
the whole cluster, and on each node. VIEW is "node" when the numbers are only those of the node
that is called: it is in no cluster, or cannot read the shared counts at the moment.

With --by it also counts the window's requests in the access logs of all nodes: by key,
route, subject, address, agent (the client's software) or node. For earlier periods, see
sluice usage --tenant.`
	cmd.Example = "  sluice tenant get acme\n  sluice tenant get acme --by key,route"
	addUsageFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		used, err := readUsage(cmd, a, args[0])
		if err != nil {
			return err
		}
		t := tenantWhole{
			Tenant: store.Tenant{ID: used.Tenant}, Applied: used.Facts,
			Usage: used.Items, AppliedLimits: used.Limits, AppliedNotes: used.Notes, UsageBy: used.UsageParts,
			SideLimits: used.SideLimits,
		}
		t.Bans = readBans(cmd, a, used.Tenant)
		printUsed := func(w io.Writer) {
			printUsage(w, &used)
			printUsageParts(w, t.UsageBy)
		}
		// A tenant has limits without any settings, too.
		err = a.get(cmd.Context(), resource("tenants", used.Tenant), &t.Tenant)
		hasNone := statusOf(err) == http.StatusNotFound || lacksDatabase(err)
		if err != nil && !hasNone {
			if a.out.format == "table" { // the usage is known while the database is down
				return cmp.Or(a.out.print(cmd.OutOrStdout(), t, printUsed), err)
			}
			return err
		}
		return a.out.print(cmd.OutOrStdout(), t, func(w io.Writer) {
			shown := t.Tenant
			shown.Tier = cmp.Or(tierText(used.Tier, used.TierSource, used.TokenTier), shown.Tier)
			if used.MissingTier != "" {
				shown.Tier = used.Tier + ", the default tier: an operator has set " + used.MissingTier +
					", which does not exist"
			}
			if shown.Name == "" && used.TokenName != "" {
				shown.Name = used.TokenName + ", from its tokens"
			}
			printTenant(w, &shown)
			printTenantBans(w, t.Bans)
			if t.Revision == 0 {
				printField(w, "set", "no settings are stored; its limits come from its credentials and the file")
			}
			fmt.Fprintln(w)
			printUsed(w)
		})
	}
	return cmd
}

// readBans returns the bans that requests of a tenant meet, or nil. It warns if they are not all known.
func readBans(cmd *cobra.Command, a api, tenant string) *banapi.TenantBans {
	var b banapi.TenantBans
	err := a.get(cmd.Context(), resource("tenants", tenant, "/bans"), &b)
	if b.Incomplete || err != nil {
		a.operator.warn("Not all access logs were read, so its requests may meet bans that are not shown.")
	}
	if len(b.Targets) == 0 && b.Rejected == 0 {
		return nil
	}
	return &b
}

func printTenantBans(w io.Writer, b *banapi.TenantBans) {
	switch {
	case b == nil:
	case len(b.Targets) > 0:
		printField(w, "bans", "some of its requests meet a ban: "+strings.Join(b.Targets, ", ")+"; see sluice ban list")
	default:
		printField(w, "bans", fmt.Sprintf("bans have rejected %d of its requests in the last hour", b.Rejected))
	}
}

func addUsageFlags(cmd *cobra.Command) {
	addTierFlag(cmd)
	cmd.Flags().String("by", "", "break the window down, such as by key,route")
}

func addTierFlag(cmd *cobra.Command) {
	cmd.Flags().String("tier", "", "the tier in the tenant's credentials, when none is set or remembered")
}

// printUsageParts prints the requests of the window by the criteria of --by. u is nil without --by.
func printUsageParts(w io.Writer, u *logapi.UsageParts) {
	if u == nil {
		return
	}
	fmt.Fprintf(w, "\n%s\tREQUESTS\tUSED\tREJECTED\n", strings.ToUpper(strings.Join(u.By, "\t")))
	for _, p := range u.Parts {
		for _, of := range p.Of {
			fmt.Fprintf(w, "%s\t", orDash(of))
		}
		row(w, p.Requests, p.Used, p.Refused)
	}
	if u.MoreParts > 0 {
		fmt.Fprintf(w, "and %d more; sluice logs --tenant lists their requests\n", u.MoreParts)
	}
	fmt.Fprintf(w, "\nby the access logs since %s\n", u.Since.Local().Format(time.DateTime))
	if len(u.Missing) > 0 {
		fmt.Fprintf(w, "missing: the requests of %s\n", strings.Join(u.Missing, ", "))
	}
}

func printUsage(w io.Writer, limits *usageapi.TenantLimits) {
	items := usageapi.WithBalances(limits.Items)
	bounded := slices.ContainsFunc(items, func(u usageapi.Usage) bool { return u.Concurrent > 0 })
	head := "POLICY\tTIER\tLIMIT\tUSED\tREMAINING\tRESET"
	if bounded {
		head += "\tIN FLIGHT"
	}
	fmt.Fprintln(w, head+"\tVIEW\tUSED BY NODE")
	for _, u := range items {
		number := func(n int64) string { return amount(n, u.Decimals, u.Unit) }
		var parts []string
		for _, n := range u.Nodes {
			parts = append(parts, n.Node+": "+number(n.Used))
		}
		for _, name := range u.Silent {
			parts = append(parts, name+": did not answer")
		}
		limit := number(u.Limit) + "/" + cmp.Or(u.Per, u.Window.String())
		if u.Credit != "" {
			limit = number(u.Limit) + " once"
		}
		cells := []any{u.Policy, orDash(u.Tier), limit, number(u.Used), number(u.Remaining), relativeTime(u.Reset)}
		if u.Concurrent > 0 {
			cells = append(cells, fmt.Sprintf("%d of %d", u.InFlight, u.Concurrent))
		} else if bounded {
			cells = append(cells, "-")
		}
		cells = append(cells, u.Scope, orDash(strings.Join(parts, ", ")))
		row(w, cells...)
	}
	printUsageNotes(w, items, limits)
	if len(items) > 0 && len(items[0].Silent) > 0 && items[0].Limit > 0 {
		u := items[0]
		fmt.Fprintf(w, "\nwithout %s, at least %d %% of the quota is used\n", strings.Join(u.Silent, ", "),
			100*u.Used/u.Limit)
	}
}

// printUsageNotes prints what the table has no columns for.
func printUsageNotes(w io.Writer, items []usageapi.Usage, limits *usageapi.TenantLimits) {
	var lines []string
	for _, l := range limits.Limits {
		if text := originText(&l); text != "" {
			lines = append(lines, l.Name+": "+text)
		}
	}
	for _, l := range limits.SideLimits {
		lines = append(lines, l.Name+": "+sideLimitText(&l))
	}
	for _, u := range items {
		var notes []string
		if len(u.Routes) > 0 {
			notes = append(notes, "counts the routes "+strings.Join(u.Routes, ", "))
		}
		if u.Reserve == "" {
			notes = append(notes, termNotes(u.BillingDay, u.Corrected, u.Decimals, u.Unit)...)
		}
		if u.Credit != "" {
			notes = append(notes, u.Credit+" expires on "+dateText(u.Expires))
		}
		if len(notes) > 0 {
			lines = append(lines, u.Policy+": "+strings.Join(notes, "; "))
		}
	}
	lines = append(lines, limits.Notes...)
	if len(lines) > 0 {
		fmt.Fprintf(w, "\n%s\n", strings.Join(lines, "\n"))
	}
}

// sideLimitText describes a side limit as it applies to a tenant.
func sideLimitText(l *usageapi.Limit) string {
	if l.Usual.Requests == plan.Unlimited {
		return "unlimited"
	}
	return cmp.Or(originText(l), limitText(&l.Present)) + sideText(l.By, l.Mode)
}

// originText says why a limit differs from that of the tier or of the route, or returns "".
func originText(l *usageapi.Limit) string {
	usual := limitText(&l.Usual)
	if l.Source == plan.FromTenant {
		usual = "the tenant's own " + usual
	}
	switch {
	case l.Raise != nil:
		return fmt.Sprintf("raised from %s to %s for %s", usual, limitText(&l.Present),
			roundedDuration(time.Until(l.Raise.Until)))
	case l.Source == plan.FromTenant:
		return usual + " applies"
	}
	return ""
}

// termNotes says how a limit differs for a tenant.
func termNotes(billingDay int, corrected int64, decimals uint8, unit string) (notes []string) {
	if billingDay != 0 {
		notes = append(notes, fmt.Sprintf("the month begins on day %d", billingDay))
	}
	if corrected != 0 {
		notes = append(notes, "the use is corrected by "+amount(corrected, decimals, unit))
	}
	return notes
}
