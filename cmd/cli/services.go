package cli

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/node/admin/configapi"
)

func newService() *cobra.Command {
	cmd := newCommand("service", "Show services and their instances, and drain an instance")
	cmd.Example = `  sluice service list
  sluice service drain items http://10.0.0.7:8000 --for 1h --reason "a new kernel"
  sluice service undrain k3v9q2xw7d`
	a := view[configapi.Service]{newAPI(Group(cmd)), printServices}
	list := newCommand("list", "List the services, and their instances as every node sees them")
	undrain := newCommand("undrain DRAIN", "End the drain of an instance")
	cmd.AddCommand(
		a.listingWhole(list, "services"),
		serviceDrain(view[configapi.Drain]{a.api, printDrains}),
		a.deleting(undrain, itemIn("drains"), saying("The drain %s has ended.")),
	)
	return cmd
}

func serviceDrain(a view[configapi.Drain]) *cobra.Command {
	cmd := newCommand("drain SERVICE INSTANCE", "Stop sending new requests to an instance, on every node")
	cmd.Long = `Requests in progress finish; list shows when none is left. With --for the drain ends by itself,
otherwise after undrain. Reloads, restarts and upgrades do not end it. With all instances of a split's
service drained, its callers get the route's own service.`
	cmd.Args = argsFrom(2, 2, "a SERVICE and an INSTANCE, such as items http://10.0.0.7:8000")
	cmd.Flags().String("for", "", "how long, such as 15m, 2h or 7d. Default: until undrain")
	addReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body := given(cmd, "for", "reason").with("service", args[0]).with("endpoint", args[1])
		return a.show(cmd, http.MethodPost, "/api/v1/drains", body)
	}
	return cmd
}

func printServices(w io.Writer, list []configapi.Service) {
	fmt.Fprintln(w, "SERVICE\tENDPOINT\tSTATE\tIN FLIGHT\tREQUESTS\tFAILURES\t5XX\tDRAIN")
	for _, s := range list {
		for _, e := range s.Endpoints {
			var inFlight int
			var requests, failures, serverErrors uint64
			states := map[string]int{}
			for _, n := range e.Nodes {
				states[n.State]++
				inFlight += n.Inflight
				requests += n.Requests
				failures += n.Failures
				if n.ServerErrors != nil {
					serverErrors += *n.ServerErrors
				}
			}
			words := stateWords(states, len(e.Nodes))
			if e.Backup {
				words = append(words, "backup")
			}
			drain := "-"
			if e.Drain != nil {
				drain = e.Drain.ID
			}
			row(w, s.Name, e.URL, orDash(strings.Join(words, ", ")), inFlight, requests, failures, serverErrors, drain)
		}
	}
	if !slices.ContainsFunc(list, func(s configapi.Service) bool { return s.Capacity != nil }) {
		return
	}
	fmt.Fprintln(w, "\nSERVICE\tNODE\tCAPACITY\tIN FLIGHT\tWAITING\tREJECTED\tHELD BY")
	for _, s := range list {
		for _, c := range s.Capacity {
			capacity := fmt.Sprint(c.Requests)
			if c.PerTenant {
				capacity += " for each tenant"
			}
			row(w, s.Name, c.Node, capacity, c.InFlight, c.Waiting, c.Refused, heldBy(c))
		}
	}
}

// heldBy names the callers with the most slots, as in "globex 31, acme 2".
func heldBy(c configapi.CapacitySeen) string {
	var words []string
	for _, h := range c.Holders {
		words = append(words, fmt.Sprintf("%s %d", cmp.Or(h.Tenant, h.Address.String()), h.Slots))
	}
	return orDash(strings.Join(words, ", "))
}

// stateWords describes an instance by how many of the nodes see it in each state.
func stateWords(states map[string]int, nodes int) (words []string) {
	for _, state := range configapi.EndpointStates {
		if n := states[state]; n == nodes {
			words = append(words, state)
		} else if n > 0 {
			words = append(words, fmt.Sprintf("%s on %d of %d", state, n, nodes))
		}
	}
	return words
}

var printDrains = tableOf("DRAIN\tSERVICE\tENDPOINT\tENDS\tBY\tREASON", func(d configapi.Drain) []any {
	return []any{d.ID, d.Service, d.Endpoint, relativeTime(d.Until), d.By, d.Reason}
})
