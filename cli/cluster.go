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

	"sluice/admin"
	"sluice/internal/textfile"
)

// clusterStatus is what the command prints: one node's view of the cluster, and the problems of all nodes.
type clusterStatus struct {
	admin.ClusterStatus
	Troubles []trouble `json:"troubles,omitempty"`
}

func newCluster() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Show the cluster and the leases of a quota, and change the gossip key",
		Args:  NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	show := func(use, short string, table func(io.Writer, clusterStatus)) *cobra.Command {
		return &cobra.Command{Use: use, Short: short, Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
			var s clusterStatus
			client, err := target.Client()
			if err != nil {
				return err
			}
			if _, err := client.Call(cmd.Context(), http.MethodGet, "/api/v1/cluster", nil, &s); err != nil {
				return err
			}
			if s.Troubles, err = client.troubles(cmd.Context(), false); err != nil {
				return err
			}
			return out.print(cmd.OutOrStdout(), s, func(w io.Writer) { table(w, s) })
		}}
	}
	cmd.AddCommand(
		show("status", "Show members, clocks, gossip and the authority of limits, as this node sees them", printStatus),
		show("members", "Show only the members", printMembers),
		newKeyring(target, out),
		newQuota(target, out))
	return cmd
}

func newKeyring(target *Target, out *outputFlag) *cobra.Command {
	keyring := &cobra.Command{
		Use:   "keyring",
		Short: "Show the members' gossip keys by fingerprint, and change the key",
		Long: `Without a subcommand, keyring asks every member which keys it has.

To change the key of a running cluster, install the new key, use it, write
it into every node's configuration, and remove the old one.`,
		Args: NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return callKeyring(cmd, target, out, http.MethodGet, "/api/v1/cluster/keys", nil)
		},
	}
	keyring.AddCommand(&cobra.Command{
		Use: "install", Short: "Give every member another key, read from standard input", Args: NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			// The key is not an argument, because all users of the machine can see arguments.
			text, err := textfile.ReadFrom(cmd.InOrStdin(), 1<<10)
			if err != nil {
				return err
			}
			return callKeyring(cmd, target, out, http.MethodPost, "/api/v1/cluster/keys:install", map[string]string{"secret": strings.TrimSpace(string(text))})
		},
	})
	for action, short := range map[string]string{"use": "Make every member encrypt with an installed key", "remove": "Make every member forget a key"} {
		keyring.AddCommand(&cobra.Command{
			Use: action + " FINGERPRINT", Short: short,
			Args: func(_ *cobra.Command, args []string) error {
				if len(args) != 1 {
					return usageError{fmt.Errorf("keyring %s takes one fingerprint; sluice cluster keyring lists them", action)}
				}
				return nil
			},
			RunE: func(cmd *cobra.Command, args []string) error {
				return callKeyring(cmd, target, out, http.MethodPost, "/api/v1/cluster/keys:"+action, map[string]string{"fingerprint": args[0]})
			},
		})
	}
	return keyring
}

func callKeyring(cmd *cobra.Command, target *Target, out *outputFlag, method, resource string, body any) error {
	var list []admin.GossipKeys
	client, err := target.Client()
	if err != nil {
		return err
	}
	if _, err := client.Call(cmd.Context(), method, resource, body, &list); err != nil {
		return err
	}
	return out.print(cmd.OutOrStdout(), list, func(w io.Writer) {
		fmt.Fprintln(w, "MEMBER\tUSES\tACCEPTS\tERROR")
		for _, k := range list {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", k.Name, k.Primary, strings.Join(k.Keys, " "), k.Error)
		}
	})
}

func printMembers(w io.Writer, s clusterStatus) {
	fmt.Fprintln(w, "MEMBER\tSTATE\tADDRESS\tSINCE\tVERSION\tGENERATION")
	for _, m := range s.Members {
		name := m.Name
		if m.Self {
			name += " (this node)"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\n", name, m.State, m.Address, m.Since.Format(time.RFC3339), m.Version, m.Generation)
	}
}

func printStatus(w io.Writer, s clusterStatus) {
	printMembers(w, s)
	if len(s.Troubles) > 0 {
		fmt.Fprintln(w)
	}
	for _, t := range s.Troubles {
		fmt.Fprintln(w, t.String())
	}
	fmt.Fprintln(w, "\nPEER\tCLOCK AHEAD\tROUND TRIP")
	for _, p := range s.Peers {
		fmt.Fprintf(w, "%s\t%.1f ms\t%.1f ms\n", p.Name, p.SkewMS, p.RTTMS)
	}
	printLimits(w, &s.Limits)
	fmt.Fprintf(w, "\nreplicated entries\t%d\n", s.Replicated)
	fmt.Fprintf(w, "gossip received\t%d bytes\ngossip sent\t%d bytes\n", s.Gossip.BytesIn, s.Gossip.BytesOut)
	for _, reason := range slices.Sorted(maps.Keys(s.Dropped)) {
		if n := s.Dropped[reason]; n > 0 {
			fmt.Fprintf(w, "dropped: %s\t%d\n", reason, n)
		}
	}
}

// printLimits prints which authority has the allocation tables.
func printLimits(w io.Writer, l *admin.LimitsStatus) {
	state := "grants"
	switch {
	case l.Fenced && l.Epoch != 0:
		state = "no authority answers: this node spends its own share, or nothing in strict mode"
	case !l.Ready:
		state = "grants nothing at the moment"
	}
	fmt.Fprintf(w, "\nlimits\t%s, epoch %d, %s\n", l.Authority, l.Epoch, state)
	fmt.Fprintf(w, "keys here\t%d, allocation tables %d\n", l.Keys, l.Tables)
	fmt.Fprintf(w, "asked\t%d for tokens, %d to report; %d recalls, %d reclaims\n", l.Takes, l.Reports, l.Recalls, l.Reclaims)
	if r := l.Redis; r != nil {
		up := "answers"
		if !r.Up {
			up = "does not work"
		}
		fmt.Fprintf(w, "redis\t%s %s, last in %.1f ms, %d errors\n", strings.Join(r.Addresses, " "), up, r.LatencyMS, r.Errors)
		if r.Trouble != "" {
			fmt.Fprintf(w, "\t%s\n", r.Trouble)
		}
	}
}
