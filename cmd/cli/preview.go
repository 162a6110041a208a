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
	adminapi "sluice/node/admin/api"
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

// addPreviewTop adds the flag for the length of a preview's lists.
func addPreviewTop(cmd *cobra.Command) *int {
	return cmd.Flags().Int("top", 20, "with --dry-run: how many of the affected callers to list, from 1 to 10000")
}

// topParameter returns the value nearest to top that the API accepts.
func topParameter(top int) string { return fmt.Sprint(min(max(top, 1), adminapi.MaxPreviewTop)) }

// printRest ends a list of a preview that has only the first of total callers.
func printRest(w io.Writer, listed, total int) {
	switch {
	case listed >= total:
	case total > adminapi.MaxPreviewTop:
		fmt.Fprintf(w, "  and %d more; --top lists up to %d\n", total-listed, adminapi.MaxPreviewTop)
	default:
		fmt.Fprintf(w, "  and %d more; --top %d lists them\n", total-listed, total)
	}
}

// previewBan returns the previewer that lists the top callers whom a ban would have hit.
func previewBan(top int) previewer {
	return func(ctx context.Context, t *Target, w io.Writer, target string) error {
		var p banapi.Preview
		path := withQuery("/api/v1/bans:preview", "target", target, "top", topParameter(top))
		if err := t.get(ctx, path, &p); err != nil {
			return err
		}
		var tenants []string
		for _, tenant := range p.Hit["tenant"] {
			tenants = append(tenants, tenant.Value)
		}
		printBanPreview(w, &p, t.tenantNames(ctx, tenants...))
		return nil
	}
}

func printBanPreview(w io.Writer, p *banapi.Preview, names map[string]string) {
	unsuccessful := max(p.Total.Refused+p.Total.Failed-p.PassedAttacks, 0)
	fmt.Fprintf(w, "In the last 15 minutes, a ban of %s would have matched %d successful and %s.\n",
		p.Target, p.Total.Good, plural(int(unsuccessful), "unsuccessful request"))
	if p.PassedAttacks > 0 {
		fmt.Fprintf(w, "It would also have matched %s that got through.\n", plural(int(p.PassedAttacks), "attack"))
	}
	if p.Exempt > 0 {
		fmt.Fprintf(w, "Ban exceptions and allowlists exempt %s, not counted above.\n", plural(int(p.Exempt), "request"))
	}
	for _, kind := range []string{"tenant", "key", "subject", "address"} { // only the widest identity that they have
		if len(p.Hit[kind]) > 0 {
			printHitCallers(w, p, kind, names)
			break
		}
	}
	if p.Sample || !p.Complete || len(p.Missing) > 0 {
		fmt.Fprintln(w, "Not all requests could be counted, so the real numbers may be higher.")
	}
	if p.Self {
		fmt.Fprintln(w, "This ban includes your own address.")
	}
}

func printHitCallers(w io.Writer, p *banapi.Preview, kind string, names map[string]string) {
	for _, caller := range p.Hit[kind] {
		fmt.Fprintf(w, "  %s %s: %d successful\n", kind, nameWithID(names[caller.Value], caller.Value), caller.Good)
	}
	listed, total := len(p.Hit[kind]), p.HitTotal[kind]
	switch {
	case p.HitTotal == nil:
		fmt.Fprintln(w, "This node's version lists only the five busiest callers, so there may be more.")
	case slices.Contains(p.Cut, kind):
		fmt.Fprintf(w, "There are at least %d, of which --top lists only the busiest. "+
			"Search for others with sluice logs --since 15m --grep TEXT.\n", total)
	default:
		printRest(w, listed, total)
	}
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
			fmt.Fprintf(w, "The new quota is already used up by %d of them.\n", len(over))
		}
		return nil
	}
}

// previewLimit returns the previewer that compares one limit of a changed tier with past usage. "" is its first limit.
func previewLimit(changedTier members, limit string, top int) previewer {
	return func(ctx context.Context, t *Target, w io.Writer, tier string) error {
		var r preview.Result
		path := withQuery(resource("tiers", tier)+"/preview", "limit_name", limit, "top", topParameter(top))
		if err := t.Call(ctx, http.MethodPost, path, changedTier, &r); err != nil {
			return err
		}
		fmt.Fprintln(w, r.Summary)
		printPreviewed(w, r.Items, r.Unit)
		printRest(w, len(r.Items), r.Total)
		printPreviewed(w, r.Spared, r.Unit)
		printRest(w, len(r.Spared), r.SparedTotal)
		for _, note := range r.Notes {
			fmt.Fprintln(w, note)
		}
		return nil
	}
}

func printPreviewed(w io.Writer, list []preview.Hit, unit string) {
	for _, hit := range list {
		who := nameWithID(hit.Name, hit.Tenant)
		if hit.SparedBy != "" {
			who += ", which has " + hit.SparedBy + " for now"
		}
		peak := withUnit(conf.Amount(hit.Peak).String(), unit)
		from := hit.PeakFrom.Local().Format("2006-01-02 15:04 MST")
		fmt.Fprintf(w, "  %s: %s, with a peak of %s from %s\n", who, plural(hit.Windows, "time"), peak, from)
	}
}
