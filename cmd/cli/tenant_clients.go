package cli

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"sluice/internal/must"
	"sluice/tenant/store"
)

func addClientFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSlice("add-client", nil, "client id whose machine tokens (client credentials) belong to the tenant")
	f.StringSlice("remove-client", nil, "client id whose machine tokens no longer do")
}

// changeClients adds what these flags say to the merge patch of the tenant at path. A patch replaces a whole list, so
// it returns the header by which the patch fails when somebody else changes the tenant first.
func changeClients(cmd *cobra.Command, a api, path string, patch members) (header []string, _ error) {
	added := must.Get(cmd.Flags().GetStringSlice("add-client"))
	removed := must.Get(cmd.Flags().GetStringSlice("remove-client"))
	if len(added)+len(removed) == 0 {
		return nil, nil
	}
	var t store.Tenant
	path = withSwitch(path, "by_name", isSet(cmd, "by-name"))
	if err := a.get(cmd.Context(), path, &t); err != nil && statusOf(err) != http.StatusNotFound {
		return nil, err
	}
	for _, client := range removed {
		i := slices.Index(t.Clients, client)
		if i < 0 {
			return nil, fmt.Errorf("the tenant has no client %q", client)
		}
		t.Clients = slices.Delete(t.Clients, i, i+1)
	}
	for _, client := range added {
		if !slices.Contains(t.Clients, client) {
			t.Clients = append(t.Clients, client)
		}
	}
	patch["clients"] = t.Clients
	if t.Revision == 0 {
		return nil, nil
	}
	return unlessChanged(t.Revision), nil
}
