package cli

import (
	"maps"

	"github.com/spf13/cobra"

	"sluice/admin"
)

func newTier() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "tier",
		Short: "Show and set tiers",
		Long: `A tier that is set here replaces the tier of the same name in the configuration, on every node
within a second, until it is deleted here.`,
		Example: "  sluice tier list\n  sluice tier set premium --requests 8000 --per 1h",
	}
	a := view[admin.Tier]{newAPI(Group(cmd)), printTiers}
	remove := newCommand("delete TIER", "Delete a tier; the configuration's tier of that name applies again")
	cmd.AddCommand(
		a.listing(newCommand("list", "List the tiers in force", "ls"), "tiers"),
		a.getting(newCommand("get TIER", "Show a tier"), itemIn("tiers")),
		a.deleting(remove, itemIn("tiers"), saying("%s is deleted; the configuration's tier applies, if there is one")),
		tierSet(a))
	return cmd
}

func tierSet(a view[admin.Tier]) *cobra.Command {
	cmd := newCommand("set TIER", "Set a tier's quota")
	addLimitFlags(cmd)
	cmd.Flags().String("notes", "", "notes")
	addDryRun(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := requiredLimit(cmd)
		if err != nil {
			return err
		}
		maps.Copy(body, given(cmd, "notes"))
		return a.put(cmd, resource("tiers", args[0]), body)
	}
	return cmd
}

var printTiers = tableOf("TIER\tLIMIT\tSOURCE\tCHANGED\tBY", func(t admin.Tier) []any {
	return []any{t.Name, limitText(&t.Limit), t.Source, relativeTime(t.UpdatedAt), orDash(t.UpdatedBy)}
})
