package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/internal/must"
	adminapi "sluice/node/admin/api"
	"sluice/node/admin/usageapi"
	"sluice/tenant/account"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// addOwnLimitFlags adds the flags by which a tenant's limits differ from those of its tier.
func addOwnLimitFlags(cmd *cobra.Command) {
	addBudgetFlags(cmd)
	f := cmd.Flags()
	addLimitChoice(cmd, "its quota")
	f.Var(new(amountFlag), "overage", "with --limit: how much more it may use and be billed for; 0: nothing")
	f.Bool("unlimited", false, "with --limit: turn this limit for each user off for the tenant")
	addResetLimit(cmd, "remove the tenant's own quota, or its own limit that --limit or --route names")
	f.Int64("billing-day", 0, "first day of its billing period, 1 to 31; 0: calendar months")
}

// patchOwnLimits adds the flags of addOwnLimitFlags to the merge patch of a tenant.
func patchOwnLimits(cmd *cobra.Command, body members) error {
	maps.Copy(body, changed(cmd, "billing-day"))
	body.removeIfZero(cmd, "billing-day")
	limit, err := limitPatch(cmd)
	if err != nil {
		return err
	}
	maps.Copy(limit, changed(cmd, "overage"))
	name, route, err := chosenLimit(cmd)
	if err != nil {
		return err
	}
	if err := checkOwnLimitFlags(cmd, name, route, limit); err != nil {
		return err
	}
	if isSet(cmd, "unlimited") {
		limit["requests"] = plan.Unlimited
	}
	if isSet(cmd, "reset-limit") {
		limit = nil
	} else if len(limit) == 0 {
		return nil
	}
	switch {
	case route != "":
		body["routes"] = members{route: limit}
	case name != "":
		body["limits"] = members{name: limit}
	default:
		body["limit"] = limit
	}
	return nil
}

// checkOwnLimitFlags returns an error for flags that do not go together. limit has those that describe the limit.
func checkOwnLimitFlags(cmd *cobra.Command, name, route string, limit members) error {
	numbers := changed(cmd, "requests", "budget", "overage")
	switch {
	case isSet(cmd, "unlimited") && (name == "" || len(limit) > 0 || isSet(cmd, "reset-limit")):
		return Usagef("--unlimited takes --limit with the name of a limit for each user, and no other setting of it")
	case isSet(cmd, "reset-limit") && len(limit) > 0:
		return Usagef("use either --reset-limit or --requests")
	case name != "" && len(limit) > len(numbers):
		return Usagef("--limit takes --requests, --budget and --overage; the rest is as in the tier")
	case name == "" && limit["overage"] != nil:
		return Usagef("--overage needs --limit with the name of a limit of the tier; its quota is called tenant")
	case route == "" && name == "" && limit["budget"] != nil:
		return Usagef("--budget needs --route or --limit; sluice tenant get shows the tenant's budgets")
	}
	return nil
}

// patchEndedRaises adds --no-raise to the merge patch of a tenant.
func patchEndedRaises(cmd *cobra.Command, body members) error {
	name, route, err := chosenLimit(cmd)
	switch {
	case err != nil || !isSet(cmd, "no-raise"):
	case route != "":
		body["route_raises"] = members{route: nil}
	case name != "":
		body["limit_raises"] = members{name: nil}
	default:
		body["raise"] = nil
		body["route_raises"] = nil
		body["limit_raises"] = nil
	}
	return err
}

// raisedLimit returns the limit that the flags of addBudgetFlags describe.
func raisedLimit(cmd *cobra.Command) (members, error) {
	patch, err := limitPatch(cmd)
	if err != nil {
		return nil, err
	}
	if patch["requests"] == nil && patch["budget"] == nil {
		return nil, Usagef("--requests is required, or --budget with --limit or --route")
	}
	limit := members{}
	adminapi.MergePatch(limit, patch)
	return limit, nil
}

// printOwnTerms prints the settings of a tenant that concern its tier's limits.
func printOwnTerms(w io.Writer, t *store.Tenant) {
	for _, name := range slices.Sorted(maps.Keys(t.Limits)) {
		own := t.Limits[name]
		var parts []string
		size := max(own.Budget, float64(own.Requests))
		if own.Requests == plan.Unlimited {
			parts = append(parts, "unlimited")
		} else if size > 0 {
			parts = append(parts, conf.Amount(size).String())
		}
		if own.Overage != nil {
			parts = append(parts, "overage "+conf.Amount(*own.Overage).String())
		}
		printField(w, "limit "+name, strings.Join(parts, ", "))
	}
	for _, name := range slices.Sorted(maps.Keys(t.LimitRaises)) {
		printField(w, "raised "+name, "to "+raiseDetails(t.LimitRaises[name]))
	}
	if t.BillingDay != 0 {
		printField(w, "billing day", fmt.Sprint(t.BillingDay))
	}
}

// accountCommands returns the commands for a tenant's credits and corrections.
func accountCommands(a api) []*cobra.Command {
	v := oneOf(a, printAccount)
	credit := newCommand("credit", "Give a tenant credits that do not renew")
	credit.Long = `A credit is used when its limit is used up, and before overage. It expires after a year, or
sooner, and outlasts a change of tier. sluice tenant account shows the balance.`
	credit.Example = `  sluice tenant credit create acme --limit ai --amount 50 --id order-4711 --reason "bought"`
	Group(credit).AddCommand(creditCreate(v), creditDelete(v))
	return []*cobra.Command{credit, tenantCorrect(v), tenantAccount(a)}
}

// wholeAccount has a tenant's account with its balances and the newest entries of its ledger.
type wholeAccount struct {
	store.Account
	Balances []account.Balance      `json:"balances,omitempty"`
	Ledger   []usageapi.LedgerEntry `json:"ledger,omitempty"`
}

func tenantAccount(a api) *cobra.Command {
	cmd := newCommand("account TENANT", "Show a tenant's balance, and its grants, refunds, expiries and corrections")
	all := cmd.Flags().Bool("all", false, "the whole ledger, and not only its last 100 entries")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var whole wholeAccount
		if err := a.get(cmd.Context(), resource("tenants", args[0], "/account"), &whole.Account); err != nil {
			return err
		}
		for after, more := "", true; more; more = *all && after != "" {
			var page usageapi.Ledger
			err := a.get(cmd.Context(), withQuery(resource("tenants", whole.Tenant, "/ledger"), "after", after), &page)
			if err != nil {
				return err
			}
			whole.Balances = page.Balances
			whole.Ledger = append(whole.Ledger, page.Items...)
			after = page.Next
		}
		return oneOf(a, printLedger).print(cmd, whole)
	}
	return cmd
}

func printLedger(w io.Writer, a *wholeAccount) {
	if len(a.Ledger) == 0 {
		printAccount(w, &a.Account)
		return
	}
	size := func(n float64, unit string) string { return withUnit(conf.Amount(n).String(), unit) }
	if len(a.Balances) > 0 {
		fmt.Fprintln(w, "BALANCE\tAFTER THE LIMIT\tROUTES\tEXPIRES FIRST")
	}
	for _, b := range a.Balances {
		expires := "-"
		if !b.Expires.IsZero() {
			expires = size(b.Expiring, b.Unit) + " on " + dateText(b.Expires)
		}
		routes := cmp.Or(strings.Join(b.Routes, ", "), "all")
		row(w, size(b.Amount, cmp.Or(b.Unit, "requests")), cmp.Or(b.Limit, "none in this tier"), routes, expires)
	}
	if len(a.Balances) > 0 {
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, "KIND\tID\tLIMIT\tAMOUNT\tUNTIL\tADDED\tREASON")
	for _, e := range a.Ledger {
		amount, until := "not known", "-"
		if e.Amount != nil {
			amount = size(*e.Amount, e.Unit)
		}
		if !e.Until.IsZero() {
			until = dateText(e.Until)
		}
		row(w, e.Kind, e.ID, e.Limit, amount, until, relativeTimeBy(e.At, e.By), orDash(oneCell(e.Reason)))
	}
}

func creditCreate(v view[store.Account]) *cobra.Command {
	cmd := newCommand("create TENANT", "Give a tenant an amount that it can use once")
	cmd.Flags().Var(new(amountFlag), "amount", "how much, in the unit of the limit (required)")
	cmd.Flags().String("id", "", "such as the number of the order; a credit with the same id is added only once")
	addEndFlags(cmd)
	return booking(v, cmd, "/credits", "id", "for", "until")
}

func tenantCorrect(v view[store.Account]) *cobra.Command {
	cmd := newCommand("correct TENANT", "Correct what a tenant has used of a limit")
	cmd.Long = `correct adds an amount to what a tenant has used in the current window. A negative amount is
a refund, and --reset refunds all. Usage reports and billing exports do not change.`
	cmd.Example = `  sluice tenant correct acme --limit ai --amount -4.20 --reason "our retries, incident 7"
  sluice tenant correct acme --limit monthly --reset --reason "their load test"`
	cmd.Flags().Var(&amountFlag{signed: true}, "amount", "what is added, in the unit of the limit (required)")
	cmd.Flags().Bool("reset", false, "in place of --amount: set what it has used back to 0")
	checkArgs := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error { // it runs before required flags are checked
		if isSet(cmd, "reset") {
			delete(cmd.Flag("amount").Annotations, cobra.BashCompOneRequiredFlag)
		}
		return checkArgs(cmd, args)
	}
	return booking(v, cmd, "/corrections", "reset")
}

// booking makes cmd add its --amount to a tenant's account. more are further flags for the body.
func booking(v view[store.Account], cmd *cobra.Command, collection string, more ...string) *cobra.Command {
	must.Do(cmd.MarkFlagRequired("amount"))
	addLimitChoice(cmd, "the tenant's only one")
	addReason(cmd)
	addCreate(cmd)
	addDryRun(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body := given(cmd, append(more, "amount", "limit", "reason")...)
		_, route, err := chosenLimit(cmd)
		if err != nil {
			return err
		}
		if route != "" {
			body["limit"] = plan.RoutePrefix + route
		}
		return v.show(cmd, http.MethodPost, resource("tenants", args[0], collection), body)
	}
	return cmd
}

func creditDelete(v view[store.Account]) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete TENANT ID", Short: "Take away what is left of a credit",
		Args: argsFrom(2, 2, "a TENANT and the ID of a credit"),
	}
	addOptionalReason(addByName(cmd))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		path := resource("tenants", args[0], "/credits/", url.PathEscape(args[1]))
		return v.show(cmd, http.MethodDelete, path, nil)
	}
	return cmd
}

func printAccount(w io.Writer, a *store.Account) {
	if len(a.Credits)+len(a.Corrections) == 0 {
		fmt.Fprintf(w, "%s has no credits, and no corrections are in force\n", a.Tenant)
		return
	}
	fmt.Fprintln(w, "KIND\tID\tLIMIT\tAMOUNT\tUNTIL\tADDED\tREASON")
	line := func(kind string, b *store.Booking) {
		size := withUnit(conf.Amount(b.Amount).String(), b.Unit)
		row(w, kind, b.ID, b.Limit, size, dateText(b.Until), relativeTimeBy(b.At, b.By), oneCell(b.Reason))
	}
	for i := range a.Credits {
		line("credit", &a.Credits[i].Booking)
	}
	for i := range a.Corrections {
		line("correction", &a.Corrections[i].Booking)
	}
}
