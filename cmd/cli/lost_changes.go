package cli

import (
	"net/url"

	"github.com/spf13/cobra"

	"sluice/tenant/store"
)

func newLostChange() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "lost-change",
		Short: "Revocations and suspensions that nodes still enforce after the database has lost them",
		Long: `After a failover or a restore, the database may lack the revocation or rotation of a key, the
suspension of a tenant, or denied networks. Nodes that had applied such a change keep enforcing
it, and are degraded. Make the change again, or discard it. Ask a node that is degraded.`,
		Example: `  sluice cluster lost-change list
  sluice cluster lost-change discard tenant acme --reason "they have paid meanwhile"`,
	}
	a := view[store.LostChange]{newAPI(Group(cmd)), printLostChanges}
	discard := &cobra.Command{
		Use: "discard KIND ID", Short: "Enforce an object as the database has it, on every node",
		Args: argsFrom(2, 2, "a kind and an id"),
	}
	path := func(args []string) string { return resource("lost-changes/"+url.PathEscape(args[0]), args[1]) }
	cmd.AddCommand(
		a.listingWhole(newCommand("list", "List the lost changes that this node enforces"), "lost-changes"),
		a.deleting(discard, path, saying("the lost change of %s is discarded")),
	)
	return cmd
}

var printLostChanges = tableOf("KIND\tID\tLOST\tCHANGED\tBY", func(c store.LostChange) []any {
	return []any{c.Kind, c.ID, c.Change, relativeTime(c.UpdatedAt), c.UpdatedBy}
})
