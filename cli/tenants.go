package cli

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/store"
)

func newTenant() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "tenant",
		Short: "Show and set tenants' tiers and limits; suspend them",
		Long: `Settings made here are in force on every node within a second. They have priority over a tenant's
credentials and the configuration. Counts stay: a new limit does not reset what a tenant has
used.`,
		Example: `  sluice tenant list
  sluice tenant set acme --tier premium
  sluice tenant set acme --requests 20000 --per 1h
  sluice tenant raise acme --requests 100000 --for 2h --reason "launch day"
  sluice tenant suspend acme --reason "invoice 4711 unpaid"`,
		Args: NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	a := apiCall[store.Tenant]{target, out, printTenant}
	cmd.AddCommand(tenantList(apiCall[store.Tenant]{target, out, printTenants}), tenantSet(a), tenantSuspend(a), tenantRaise(a), tenantUsage(target, out),
		tenantGet(target, out), tenantDomain(target, out),
		&cobra.Command{Use: "resume TENANT", Short: "End a suspension", Args: exactlyOne("TENANT"), RunE: func(cmd *cobra.Command, args []string) error {
			return a.send(cmd, http.MethodPost, resource("tenants", args[0], "/resume"), nil)
		}},
		deleteCommand(target, "delete TENANT", "Delete all settings and domains of a tenant, and revoke its API keys", itemIn("tenants"),
			saying("%s has no settings any more; its API keys are revoked")))
	return cmd
}

func tenantList(a apiCall[store.Tenant]) *cobra.Command {
	var q, tier string
	var suspended bool
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the tenants that have settings", Args: NoArgs}
	cmd.Flags().StringVarP(&q, "query", "q", "", "part of the id or name")
	cmd.Flags().StringVar(&tier, "tier", "", "only tenants with this tier")
	cmd.Flags().BoolVar(&suspended, "suspended", false, "only suspended tenants")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		query := filters("q", q, "tier", tier)
		if cmd.Flags().Changed("suspended") {
			query.Set("suspended", fmt.Sprint(suspended))
		}
		return a.list(cmd, "/api/v1/tenants", query)
	}
	return cmd
}

func tenantSet(a apiCall[store.Tenant]) *cobra.Command {
	var l limitFlags
	var name, tier, notes, billingID, route string
	var noLimit, noRaise, dry bool
	cmd := &cobra.Command{
		Use: "set TENANT", Short: "Set a tenant's tier, limit, name or notes; the rest stays", Args: exactlyOne("TENANT"),
		Example: "  sluice tenant set acme --tier premium\n  sluice tenant set acme --requests 50 --route export\n  sluice tenant set acme --no-limit --tier ''",
	}
	f := cmd.Flags()
	l.add(cmd)
	f.StringVar(&name, "name", "", "display name")
	f.StringVar(&tier, "tier", "", "tier; '' uses the tier in the credentials")
	f.StringVar(&notes, "notes", "", "notes")
	f.StringVar(&billingID, "billing-id", "", "its name in the billing system, such as a customer id of Stripe")
	f.StringVar(&route, "route", "", "set only the limit of the route with this name")
	f.BoolVar(&noLimit, "no-limit", false, "remove the tenant's own limit (with --route, that of the route)")
	f.BoolVar(&noRaise, "no-raise", false, "end its raises")
	f.BoolVar(&dry, "dry-run", false, "show what would be written, and write nothing")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		limit, err := l.body()
		if err != nil {
			return err
		}
		body := map[string]any{}
		for member, value := range map[string]string{"name": name, "tier": tier, "notes": notes, "billing_id": billingID} {
			if f.Changed(strings.ReplaceAll(member, "_", "-")) {
				body[member] = value
				if value == "" {
					body[member] = nil
				}
			}
		}
		var set any = limit
		if limit == nil {
			set = nil
		}
		switch {
		case noLimit && limit != nil:
			return usageError{fmt.Errorf("use either --no-limit or --requests")}
		case (limit != nil || noLimit) && route != "":
			body["routes"] = map[string]any{route: set}
		case limit != nil || noLimit:
			body["limit"] = set
		}
		if noRaise {
			body["raise"], body["route_raises"] = nil, nil
		}
		if len(body) == 0 {
			return usageError{fmt.Errorf("say what to set: --tier, --requests, --name, --notes …")}
		}
		path := resource("tenants", args[0])
		if dry {
			path += "?dry_run=true"
		}
		return a.send(cmd, http.MethodPatch, path, body)
	}
	return cmd
}

// reasonFlag adds the required flag --reason.
func reasonFlag(cmd *cobra.Command, reason *string) {
	cmd.Flags().StringVar(reason, "reason", "", "reason, for other operators (required)")
	if err := cmd.MarkFlagRequired("reason"); err != nil {
		panic("BUG: " + err.Error())
	}
}

func tenantSuspend(a apiCall[store.Tenant]) *cobra.Command {
	var reason string
	cmd := &cobra.Command{Use: "suspend TENANT", Short: "Refuse all requests of a tenant, with 403 and the reason", Args: exactlyOne("TENANT")}
	reasonFlag(cmd, &reason)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.send(cmd, http.MethodPost, resource("tenants", args[0], "/suspend"), map[string]string{"reason": reason})
	}
	return cmd
}

func tenantRaise(a apiCall[store.Tenant]) *cobra.Command {
	var l limitFlags
	var lasts, until, reason, route string
	cmd := &cobra.Command{Use: "raise TENANT", Short: "Give a tenant another limit for some time", Args: exactlyOne("TENANT")}
	l.add(cmd)
	cmd.Flags().StringVar(&route, "route", "", "raise its limit on this route; window and burst stay unless given")
	cmd.Flags().StringVar(&lasts, "for", "", "how long, such as 30m, 12h or 7d")
	cmd.Flags().StringVar(&until, "until", "", "end time instead of --for, such as 2026-12-31T18:00:00Z")
	reasonFlag(cmd, &reason)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		limit, err := l.body()
		if err != nil {
			return err
		}
		if limit == nil {
			return usageError{fmt.Errorf("--requests is required")}
		}
		body := map[string]any{"limit": limit, "reason": reason}
		setIfGiven(body, "for", lasts)
		setIfGiven(body, "until", until)
		setIfGiven(body, "route", route)
		return a.send(cmd, http.MethodPost, resource("tenants", args[0], "/raise"), body)
	}
	return cmd
}

func printTenants(w io.Writer, list []store.Tenant) {
	fmt.Fprintln(w, "TENANT\tNAME\tTIER\tLIMIT\tSTATUS\tCHANGED")
	for _, t := range list {
		limits := []string{}
		switch {
		case isRaised(&t):
			limits = append(limits, raiseText(*t.Raise))
		case t.Limit != nil:
			limits = append(limits, limitText(t.Limit))
		}
		for _, name := range slices.Sorted(maps.Keys(t.Routes)) {
			limits = append(limits, name+" "+limitText(new(t.Routes[name])))
		}
		for _, name := range slices.Sorted(maps.Keys(t.RouteRaises)) {
			limits = append(limits, name+" "+raiseText(t.RouteRaises[name]))
		}
		if n := len(limits); n > 3 {
			limits = append(limits[:2], fmt.Sprintf("%d more routes", n-2))
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", t.ID, orDash(t.Name), orDash(t.Tier), orDash(strings.Join(limits, ", ")), tenantStatus(&t), relativeTimeBy(t.UpdatedAt, t.UpdatedBy))
	}
}

func raiseText(r store.Raise) string {
	return limitText(&r.Limit) + " for " + roundedDuration(time.Until(r.Until))
}

// isRaised reports whether the tenant has a raised limit now.
func isRaised(t *store.Tenant) bool { return t.Raise != nil && t.Raise.Until.After(time.Now()) }

func tenantStatus(t *store.Tenant) string {
	if t.Suspended != "" {
		return "suspended: " + t.Suspended
	}
	return "active"
}

// printTenant prints all settings of a tenant.
func printTenant(w io.Writer, list []store.Tenant) {
	t := list[0]
	printField(w, "tenant", t.ID)
	printField(w, "name", t.Name)
	printField(w, "tier", t.Tier)
	if t.Limit != nil {
		printField(w, "limit", limitText(t.Limit))
	}
	if isRaised(&t) {
		printField(w, "raised to", raiseText(*t.Raise)+": "+t.Raise.Reason)
	}
	for _, name := range slices.Sorted(maps.Keys(t.RouteRaises)) {
		printField(w, "raised on", name+" to "+raiseText(t.RouteRaises[name])+": "+t.RouteRaises[name].Reason)
	}
	for _, name := range slices.Sorted(maps.Keys(t.Routes)) {
		printField(w, "limit of "+name, limitText(new(t.Routes[name])))
	}
	printField(w, "status", tenantStatus(&t))
	printField(w, "billing id", t.BillingID)
	printField(w, "notes", t.Notes)
	if !t.UpdatedAt.IsZero() {
		printField(w, "changed", relativeTimeBy(t.UpdatedAt, t.UpdatedBy))
	}
}
