package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/conf"
	adminapi "sluice/node/admin/api"
	"sluice/node/admin/tenantapi"
)

func newTier() *cobra.Command {
	cmd := newCommand("tier", "Show and set tiers")
	cmd.Long = `A tier that is set here replaces the tier of the same name in the configuration, on every node
within a second, until it is deleted here.`
	cmd.Example = "  sluice tier list\n  sluice tier set premium --requests 8000 --per 1h"
	a := view[tenantapi.Tier]{newAPI(Group(cmd)), printTiers}
	remove := newCommand("delete TIER", "Delete a tier; the configuration's tier of that name applies again")
	cmd.AddCommand(
		a.listing(newCommand("list", "List the tiers in force"), "tiers"),
		a.getting(newCommand("get TIER", "Show a tier"), itemIn("tiers")),
		a.deleting(remove, itemIn("tiers"), saying("%s is deleted; the configuration's tier applies, if there is one")),
		tierSet(a))
	return cmd
}

func tierSet(a view[tenantapi.Tier]) *cobra.Command {
	cmd := newCommand("set TIER", "Set a tier's quota, or another of its limits; the rest stays")
	cmd.Example = `  sluice tier set pro --requests 1000 --per 1h
  sluice tier set pro --limit monthly --requests 200000 --per month --overage 100000
  sluice tier set pro --limit ai --budget 20 --unit USD --per month --routes chat,embed
  sluice tier set pro --limit user --by subject --requests 500 --mode shadow
  sluice tier set pro --limit ai --remove`
	addBudgetFlags(cmd)
	f := cmd.Flags()
	f.String("limit", "", "name of the limit that is changed or added; default: the first")
	f.String("unit", "", "unit of the budget, such as USD")
	f.StringSlice("routes", nil, "names of the routes that count together; '' for all")
	f.Var(new(amountFlag), "overage", "how much more a tenant may use and be billed for; 0: nothing")
	f.String("by", "", "subject: count each user and API key of a tenant; tenant: count them together")
	f.String("mode", "", "shadow: only report whom the limit would reject; enforce: reject")
	f.Bool("remove", false, "remove the limit that --limit names")
	f.String("notes", "", "notes")
	addDryRun(cmd)
	top := addPreviewTop(cmd)
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		patch, err := tierLimitPatch(cmd)
		if err != nil {
			return err
		}
		path := resource("tiers", args[0])
		var now tenantapi.Tier
		if err := a.get(cmd.Context(), path, &now); err != nil && statusOf(err) != http.StatusNotFound {
			return err
		}
		limits, err := changeLimits(cmd, limitsOf(&now), patch)
		if err != nil {
			return err
		}
		body := tierBody(limits, len(now.Limits) > 0)
		if now.Notes != "" {
			body["notes"] = now.Notes
		}
		adminapi.MergePatch(body, changed(cmd, "notes"))
		if err := a.show(cmd, http.MethodPut, path, body, unlessChanged(now.Revision)...); err != nil {
			return err
		}
		if len(patch) > 0 && now.Name != "" {
			fmt.Fprintf(a.out.Text(cmd), "Before this change: %s.\n", strings.Join(limitTexts(&now), "; "))
		}
		a.preview(cmd, previewTier(limits[0], now.Limit), args[0])
		if len(patch) > 0 {
			a.preview(cmd, previewLimit(body, textOf(cmd, "limit"), *top), args[0])
		}
		return nil
	}
	return cmd
}

// tierLimitPatch returns the flags as a merge patch of one of a tier's limits.
func tierLimitPatch(cmd *cobra.Command) (members, error) {
	patch, err := limitPatch(cmd)
	if err != nil {
		return nil, err
	}
	maps.Copy(patch, changed(cmd, "unit", "routes", "overage", "by", "mode"))
	patch.removeIfZero(cmd, "overage")
	if routes, named := patch["routes"].([]string); named && len(routes) == 0 {
		patch["routes"] = nil
	}
	switch remove := isSet(cmd, "remove"); {
	case remove && (len(patch) > 0 || textOf(cmd, "limit") == ""):
		return nil, Usagef("--remove takes --limit, and no settings of the limit")
	case !remove && len(patch) == 0 && !cmd.Flags().Changed("notes"):
		return nil, Usagef("say what to set: --requests, --budget, --per, --overage, --notes …")
	}
	return patch, nil
}

// limitsOf returns the limits of a tier; none if it does not exist.
func limitsOf(t *tenantapi.Tier) (limits []members) {
	if t.Requests > 0 && len(t.Listed()) == 0 {
		limits = append(limits, membersOf(t.Limit))
	}
	for _, l := range t.Listed() {
		limits = append(limits, membersOf(l))
	}
	return limits
}

// changeLimits applies a patch to the limit that --limit names, or adds or removes that limit.
func changeLimits(cmd *cobra.Command, limits []members, patch members) ([]members, error) {
	names := make([]string, len(limits))
	for i, l := range limits {
		name, _ := l["name"].(string)
		names[i] = cmp.Or(name, conf.QuotaName)
	}
	name := textOf(cmd, "limit")
	at := slices.Index(names, name)
	if name == "" && len(limits) > 0 {
		at = 0
	}
	hasSize := patch["requests"] != nil || patch["budget"] != nil
	switch {
	case at < 0 && !hasSize && len(limits) == 0:
		return nil, Usagef("--requests is required for a new tier")
	case at < 0 && !hasSize:
		return nil, Usagef("the tier has no limit %q; %s. A new one needs --requests or --budget",
			name, conf.DidYouMean(name, "limits", names))
	case isSet(cmd, "remove") && len(limits) == 1:
		return nil, Usagef("this is the tier's only limit; sluice tier delete removes the tier")
	case isSet(cmd, "remove"):
		return slices.Delete(limits, at, at+1), nil
	case at < 0:
		at = len(limits)
		limits = append(limits, members{})
		if name != "" {
			limits[at]["name"] = name
		}
	}
	patchLimit(limits[at], patch)
	return limits, nil
}

// tierBody returns a tier with these limits. One that needs no list, and had none, gets none.
func tierBody(limits []members, hadList bool) members {
	onlyInList := func(member string) bool { return limits[0][member] != nil }
	listMembers := []string{"name", "budget", "unit", "routes", "overage", "by", "mode"}
	needsList := len(limits) > 1 || slices.ContainsFunc(listMembers, onlyInList)
	if hadList || needsList {
		return members{"limits": limits}
	}
	return limits[0]
}

// limitTexts describes each limit of a tier.
func limitTexts(t *tenantapi.Tier) (texts []string) {
	for _, l := range t.Listed() {
		texts = append(texts, tierLimitText(&l))
	}
	if len(texts) == 0 {
		return []string{limitText(&t.Limit)}
	}
	return texts
}

func printTiers(w io.Writer, tiers []tenantapi.Tier) {
	fmt.Fprintln(w, "TIER\tLIMIT\tSOURCE\tCHANGED\tBY")
	for _, t := range tiers {
		texts := limitTexts(&t)
		source := t.Source
		if t.ReplacesFile {
			source += ", in place of the file's"
		}
		row(w, t.Name, texts[0], source, relativeTime(t.UpdatedAt), orDash(t.UpdatedBy))
		for _, text := range texts[1:] {
			row(w, "", text, "", "", "")
		}
	}
}
