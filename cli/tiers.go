package cli

import (
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"sluice/admin"
)

func newTier() *cobra.Command {
	cmd := &cobra.Command{
		Use: "tier", Short: "Show and set tiers",
		Long: `A tier that is set here replaces the tier of the same name in the configuration, on every node
within a second, until it is deleted here.`,
		Example: "  sluice tier list\n  sluice tier set premium --requests 8000 --per 1h",
		Args:    NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	a := apiCall[admin.Tier]{target, out, printTiers}
	cmd.AddCommand(
		&cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the tiers in force", Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
			return a.list(cmd, "/api/v1/tiers", nil)
		}},
		&cobra.Command{Use: "get TIER", Short: "Show a tier", Args: exactlyOne("TIER"), RunE: func(cmd *cobra.Command, args []string) error {
			return a.send(cmd, http.MethodGet, resource("tiers", args[0]), nil)
		}},
		deleteCommand(target, "delete TIER", "Delete a tier; the configuration's tier of that name applies again", itemIn("tiers"), saying("%s is deleted; the configuration's tier applies, if there is one")),
		tierSet(a))
	return cmd
}

func tierSet(a apiCall[admin.Tier]) *cobra.Command {
	var l limitFlags
	var notes string
	var dry bool
	cmd := &cobra.Command{Use: "set TIER", Short: "Set a tier's quota", Args: exactlyOne("TIER")}
	l.add(cmd)
	cmd.Flags().StringVar(&notes, "notes", "", "notes")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show what would be written, and write nothing")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := l.body()
		if err != nil {
			return err
		}
		if body == nil {
			return usageError{fmt.Errorf("--requests is required")}
		}
		setIfGiven(body, "notes", notes)
		return a.put(cmd, resource("tiers", args[0]), dry, body)
	}
	return cmd
}

func printTiers(w io.Writer, list []admin.Tier) {
	fmt.Fprintln(w, "TIER\tLIMIT\tSOURCE\tCHANGED\tBY")
	for _, t := range list {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", t.Name, limitText(&t.Limit), t.Source, relativeTime(t.UpdatedAt), orDash(t.UpdatedBy))
	}
}
