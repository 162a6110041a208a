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

	"sluice/node/admin/usageapi"
	"sluice/tenant/store"
)

func newTenant() *cobra.Command {
	cmd := newCommand("tenant", "Manage tenants: tiers, limits, suspensions, credits, domains and sessions")
	cmd.Long = `Settings made here are in force on every node within a second. They have priority over a tenant's
credentials and the configuration. Counts stay: a new limit does not reset what a tenant has
used.

TENANT is an id, or with --by-name a name. Commands that only read, suspend and resume also take a
bare name. A tenant has one tier for all its credentials: the one set here, or else the one in
its newest token, or else limits.default_tier.`
	cmd.Example = `  sluice tenant list
  sluice tenant set acme --tier premium
  sluice tenant set acme --requests 20000 --per 1h
  sluice tenant raise acme --requests 100000 --for 2h --reason "launch day"
  sluice tenant suspend acme --reason "invoice 4711 unpaid"`
	a := oneOf(newAPI(Group(cmd)), printTenant)
	suspend := newCommand("suspend TENANT", "Reject all requests of a tenant, with 403 and the reason")
	addReason(addCreate(suspend))
	resume := newCommand("resume TENANT", "End a suspension")
	addOptionalReason(resume)
	remove := newCommand("delete TENANT", "Delete all settings and domains of a tenant, and revoke its API keys")
	remove.Long = `delete also removes credits. Tokens stay valid, so a suspension holds until you resume it, and
what the tenant has used of its quota stays used. Earlier usage is billed to its billing id, and
later usage is not. A tenant that has sent a JWT within a day must be suspended first.`
	addByName(remove)
	addForceDeletion(remove)
	cmd.AddCommand(
		tenantList(view[store.Tenant]{a.api, printTenants}),
		tenantSet(a),
		a.posting(suspend, itemIn("tenants", "/suspend"), "reason"),
		tenantRaise(a),
		tenantGet(a.api),
		tenantHits(a.api),
		tenantDomain(a.api),
		a.posting(resume, itemIn("tenants", "/resume")),
		a.deleting(remove, itemIn("tenants"), saying("%s has no settings any more; its API keys are revoked")),
	)
	cmd.AddCommand(accountCommands(a.api)...)
	cmd.AddCommand(newBypass(), newSession(), newNotice())
	return cmd
}

func addForceDeletion(cmd *cobra.Command) {
	cmd.Flags().Bool("force", false, "also delete a tenant whose JWTs would still be accepted, as it is not suspended")
}

// optionalTenant accepts one tenant as the argument, or none.
func optionalTenant(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return exactlyOne("TENANT")(cmd, args)
}

func tenantList(a view[store.Tenant]) *cobra.Command {
	cmd := newCommand("list", "List the tenants that have settings")
	cmd.Flags().StringP("query", "q", "", "part of the id or name")
	cmd.Flags().String("tier", "", "only tenants with this tier")
	cmd.Flags().Bool("suspended", false, "only suspended tenants")
	all := cmd.Flags().Bool("all", false, "also list tenants that have sent requests but have no stored settings")
	withSettings := a.listing(cmd, "tenants", "query", "tier", "suspended").RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		known := withFlags("/api/v1/usage", cmd, "query", "tier", "suspended")
		if *all {
			return view[usageapi.TenantUsage]{a.api, printKnownTenants}.list(cmd, known)
		}
		if err := withSettings(cmd, args); err != nil || a.out.format != "table" {
			return err
		}
		var others struct{ Total int }
		_ = a.get(cmd.Context(), withQuery(known, "configured", "false", "limit", "1"), &others) // only for the note
		if others.Total > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "note: --all also lists %s without settings.\n", plural(others.Total, "tenant"))
		}
		return nil
	}
	return cmd
}

var printKnownTenants = tableOf("TENANT\tNAME\tTIER\tTIER FROM\tSTATUS\tLAST SEEN", func(t usageapi.TenantUsage) []any {
	status := tenantStatus(&store.Tenant{Suspended: t.Suspended})
	return []any{t.Tenant, orDash(t.Name), t.Tier, orDash(t.TierSource), status, relativeTime(t.LastSeen)}
})

func tenantSet(a view[store.Tenant]) *cobra.Command {
	cmd := newCommand("set TENANT", "Set a tenant's tier, limit, name or notes; the rest stays")
	cmd.Long = `set changes only the settings that you name. A tenant's own limit on a route counts all its
callers together, even if the route's limit counts each user or address.`
	cmd.Example = `  sluice tenant set acme --tier premium
  sluice tenant set acme --requests 50 --route export
  sluice tenant set acme --limit ai --budget 49.90 --billing-day 17
  sluice tenant set acme --reset-limit --tier ''`
	f := cmd.Flags()
	addOwnLimitFlags(cmd)
	f.String("name", "", "display name")
	f.String("tier", "", "tier for all its credentials; '' uses the tier in its newest token")
	f.String("notes", "", "notes")
	f.String("billing-id", "", "its name in the billing system, such as a customer id of Stripe")
	f.Bool("no-raise", false, "end its raises, or that of the limit that --limit or --route names")
	addClientFlags(cmd)
	addCreate(cmd)
	addDryRun(cmd)
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body := changed(cmd, "name", "tier", "notes", "billing-id")
		if err := patchOwnLimits(cmd, body); err != nil {
			return err
		}
		if err := patchEndedRaises(cmd, body); err != nil {
			return err
		}
		header, err := changeClients(cmd, a.api, resource("tenants", args[0]), body)
		if err != nil {
			return err
		}
		if len(body) == 0 {
			return Usagef("say what to set: --tier, --requests, --name, --notes …")
		}
		return a.show(cmd, http.MethodPatch, resource("tenants", args[0]), body, header...)
	}
	return cmd
}

func tenantRaise(a view[store.Tenant]) *cobra.Command {
	cmd := newCommand("raise TENANT", "Give a tenant a higher limit for some time")
	addBudgetFlags(cmd)
	cmd.Example = `  sluice tenant raise acme --requests 100000 --for 2h --reason "launch day"
  sluice tenant raise acme --limit monthly --requests 500000 --for 7d --reason "launch week"`
	addLimitChoice(cmd, "its quota")
	addEndFlags(cmd)
	addCreate(cmd)
	addReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		limit, err := raisedLimit(cmd)
		if err != nil {
			return err
		}
		name, route, err := chosenLimit(cmd)
		if err != nil {
			return err
		}
		body := given(cmd, "for", "until", "reason").with("limit", limit)
		if name != "" {
			body["name"] = name
		}
		if route != "" {
			body["route"] = route
		}
		return a.show(cmd, http.MethodPost, resource("tenants", args[0], "/raise"), body)
	}
	return cmd
}

var printTenants = tableOf("TENANT\tNAME\tTIER\tLIMIT\tSTATUS\tCHANGED", func(t store.Tenant) []any {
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
	for _, name := range slices.Sorted(maps.Keys(t.LimitRaises)) {
		limits = append(limits, name+" "+raiseText(t.LimitRaises[name]))
	}
	if n := len(limits); n > 3 {
		limits = append(limits[:2], fmt.Sprintf("%d more routes", n-2))
	}
	return []any{t.ID, orDash(t.Name), orDash(t.Tier), orDash(strings.Join(limits, ", ")), tenantStatus(&t),
		relativeTimeBy(t.UpdatedAt, t.UpdatedBy)}
})

func raiseText(r store.Raise) string {
	return limitText(&r.Limit) + " for " + roundedDuration(time.Until(r.Until))
}

// raiseDetails is raiseText with the exact end, since a date alone means the start of that day, and the reason.
func raiseDetails(r store.Raise) string {
	return raiseText(r) + ", until " + r.Until.UTC().Format("2006-01-02 15:04 MST") + ": " + r.Reason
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
func printTenant(w io.Writer, t *store.Tenant) {
	printField(w, "tenant", t.ID)
	printField(w, "name", t.Name)
	printField(w, "tier", t.Tier)
	if t.Limit != nil {
		printField(w, "limit", limitText(t.Limit))
	}
	if isRaised(t) {
		printField(w, "raised to", raiseDetails(*t.Raise))
	}
	for _, name := range slices.Sorted(maps.Keys(t.RouteRaises)) {
		printField(w, "raised on", name+" to "+raiseDetails(t.RouteRaises[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(t.Routes)) {
		printField(w, "limit of "+name, limitText(new(t.Routes[name])))
	}
	printOwnTerms(w, t)
	printField(w, "status", tenantStatus(t))
	printField(w, "clients", strings.Join(t.Clients, " "))
	printField(w, "billing id", t.BillingID)
	printField(w, "notes", t.Notes)
	if !t.UpdatedAt.IsZero() {
		printField(w, "changed", relativeTimeBy(t.UpdatedAt, t.UpdatedBy))
	}
}
