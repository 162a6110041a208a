package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/node/admin/banapi"
	"sluice/node/admin/usageapi"
	"sluice/tenant/preview"
	"sluice/tenant/store"
)

// previewer prints the effect that a change of a ban or a tier would have, as the admin UI shows it.
type previewer func(ctx context.Context, t *Target, w io.Writer, name string) error

// preview follows the result of a dry run. It goes to standard error, and leaves the exit code to the dry run.
func (a api) preview(cmd *cobra.Command, print previewer, names ...string) {
	if !isSet(cmd, "dry-run") {
		return
	}
	for _, name := range names {
		if err := print(cmd.Context(), a.Target, printable{cmd.ErrOrStderr()}, name); err != nil {
			a.operator.warn("there is no preview of " + name + ": " + err.Error())
		}
	}
}

func previewBan(ctx context.Context, t *Target, w io.Writer, target string) error {
	var p banapi.Preview
	if err := t.get(ctx, withQuery("/api/v1/bans:preview", "target", target), &p); err != nil {
		return err
	}
	fmt.Fprintf(w, "In the last 15 minutes, a ban of %s would have matched %d successful and %s.\n",
		p.Target, p.Total.Good, plural(int(p.Total.Refused+p.Total.Failed), "unsuccessful request"))
	for _, kind := range []string{"tenant", "key", "subject", "address"} { // only the widest identity that they have
		for _, caller := range p.Hit[kind] {
			fmt.Fprintf(w, "  %s %s: %d successful\n", kind, caller.Value, caller.Good)
		}
		if len(p.Hit[kind]) > 0 {
			break
		}
	}
	if p.Sample || !p.Complete || len(p.Missing) > 0 {
		fmt.Fprintln(w, "Not all requests could be counted, so the real numbers may be higher.")
	}
	fmt.Fprintln(w, "Requests that a ban exception exempts are counted, too.")
	if p.Self {
		fmt.Fprintln(w, "This ban includes your own address.")
	}
	return nil
}

// previewTier returns the previewer of a tier whose first limit changes from was to quota.
func previewTier(quota members, was store.Limit) previewer {
	requests, _ := membersOf(quota)["requests"].(float64)
	per, _ := membersOf(quota)["per"].(string)
	window, _ := conf.ParsePeriod(cmp.Or(per, "1h")) // the dry run has checked it
	resized := int64(requests) != was.Requests
	return func(ctx context.Context, t *Target, w io.Writer, tier string) error {
		tenants, err := listAll[usageapi.TenantUsage](ctx, t, withQuery("/api/v1/usage", "tier", tier))
		if err != nil {
			return err
		}
		affected := plural(len(tenants), "active tenant")
		over := slices.DeleteFunc(tenants, func(u usageapi.TenantUsage) bool {
			counted, _ := conf.ParsePeriod(u.Per)
			// The use of another window says nothing.
			return u.Overridden || counted != window || float64(u.Used) < requests
		})
		fmt.Fprintf(w, "This change affects %s.\n", affected)
		if resized && requests > 0 && len(over) > 0 {
			fmt.Fprintf(w, "%d would be rate limited immediately.\n", len(over))
		}
		return nil
	}
}

// previewedTenants is the number of tenants that the preview of a limit prints.
const previewedTenants = 20

// previewLimit returns the previewer that compares one limit of a changed tier with past usage. "" is its first limit.
func previewLimit(changedTier members, limit string) previewer {
	return func(ctx context.Context, t *Target, w io.Writer, tier string) error {
		var r preview.Result
		path := withQuery(resource("tiers", tier)+"/preview", "limit_name", limit)
		if err := t.Call(ctx, http.MethodPost, path, changedTier, &r); err != nil {
			return err
		}
		fmt.Fprintln(w, r.Summary)
		printPreviewed(w, r.Items, r.Unit)
		if r.Total > previewedTenants {
			fmt.Fprintf(w, "  and %d more\n", r.Total-previewedTenants)
		}
		printPreviewed(w, r.Spared, r.Unit)
		for _, note := range r.Notes {
			fmt.Fprintln(w, note)
		}
		return nil
	}
}

func printPreviewed(w io.Writer, list []preview.Hit, unit string) {
	for _, hit := range list[:min(len(list), previewedTenants)] {
		who := hit.Tenant
		if hit.Name != "" {
			who = hit.Name + " (" + hit.Tenant + ")"
		}
		if hit.SparedBy != "" {
			who += ", which has " + hit.SparedBy + " for now"
		}
		peak := withUnit(conf.Amount(hit.Peak).String(), unit)
		from := hit.PeakFrom.Local().Format("2006-01-02 15:04 MST")
		fmt.Fprintf(w, "  %s: %s, with a peak of %s from %s\n", who, plural(hit.Windows, "time"), peak, from)
	}
}
