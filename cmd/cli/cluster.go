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

	"sluice/internal/textfile"
	"sluice/node/admin/clusterapi"
)

func newCluster(database *cobra.Command) *cobra.Command {
	cmd := Group(newCommand("cluster", "Change the gossip key, move to a shared database, recover from a loss"))
	cmd.Long = "For the state of the nodes, see sluice status --verbose."
	newAPI(cmd) // the flags may stand before the subcommand
	keepFlagsLocal(cmd)
	cmd.AddCommand(newKeyring(), newQuota(), database, newLoss(), newLostChange(), newPolicyCopy())
	return cmd
}

func newKeyring() *cobra.Command {
	keyring := newCommand("keyring", "Show the members' gossip keys by fingerprint, and change the key")
	keyring.Long = `Without a subcommand, keyring asks every member which keys it has.

To change the key of a running cluster, install the new key, use it, write
it into every node's configuration, and delete the old one.`
	a := oneOf(newAPI(keyring), printKeyring)
	keyring.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.show(cmd, http.MethodGet, "/api/v1/cluster/keys", nil)
	}
	use := newCommand("use FINGERPRINT", "Make every member encrypt with an installed key")
	forget := newCommand("delete FINGERPRINT", "Make every member forget a key")
	keyring.AddCommand(keyringInstall(a), keyringAction(a, use, "use"), keyringAction(a, forget, "remove"))
	return keyring
}

func keyringInstall(a view[[]clusterapi.GossipKeys]) *cobra.Command {
	cmd := newCommand("install", "Give every member another key, read from standard input")
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		// The key is not an argument, because all users of the machine can see arguments.
		text, err := textfile.ReadFrom(cmd.InOrStdin(), 1<<10)
		if err != nil {
			return err
		}
		body := members{"secret": strings.TrimSpace(string(text))}
		return a.show(cmd, http.MethodPost, "/api/v1/cluster/keys:install", body)
	}
	return cmd
}

// keyringAction makes cmd call an action of the API for an installed key.
func keyringAction(a view[[]clusterapi.GossipKeys], cmd *cobra.Command, action string) *cobra.Command {
	cmd.Args = exactlyOne("FINGERPRINT, as sluice cluster keyring lists it")
	addOptionalReason(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.show(cmd, http.MethodPost, "/api/v1/cluster/keys:"+action, members{"fingerprint": args[0]})
	}
	return cmd
}

func printKeyring(w io.Writer, list *[]clusterapi.GossipKeys) {
	fmt.Fprintln(w, "MEMBER\tUSES\tACCEPTS\tERROR")
	for _, k := range *list {
		row(w, k.Name, k.Primary, strings.Join(k.Keys, " "), k.Error)
	}
}

func printMembers(w io.Writer, s *clusterapi.Status) {
	fmt.Fprintln(w, "MEMBER\tSTATE\tADDRESS\tSINCE\tVERSION\tGENERATION")
	for _, m := range s.Members {
		name := m.Name
		if m.Self {
			name += " (this node)"
		}
		row(w, name, m.State, m.Address, m.Since.Format(time.RFC3339), m.Version, m.Generation)
	}
}

// printGossip prints the peers, the limits and the gossip of one node.
func printGossip(w io.Writer, s *clusterapi.Status) {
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

// limitsState says who keeps the counts of quotas, and whether that works.
func limitsState(l *clusterapi.LimitsStatus) string {
	keeper := "the nodes"
	if l.Authority == "redis" {
		keeper = "Redis"
	}
	switch {
	case l.Fenced && l.Term != 0:
		return fmt.Sprintf("out of reach: this node uses only its own share, or none in strict mode (term %d)", l.Term)
	case !l.Ready:
		return fmt.Sprintf("not ready: nodes get no new shares of quotas at the moment (term %d)", l.Term)
	}
	return fmt.Sprintf("working: quotas are counted by %s (term %d)", keeper, l.Term)
}

func printLimits(w io.Writer, l *clusterapi.LimitsStatus) {
	fmt.Fprintf(w, "\nlimits\t%s\n", limitsState(l))
	fmt.Fprintf(w, "keys here\t%d, allocation tables %d\n", l.Keys, l.Tables)
	fmt.Fprintf(w, "asked\t%d for tokens, %d to report; %d recalls, %d reclaims\n", l.Takes, l.Reports, l.Recalls,
		l.Reclaims)
	if r := l.Redis; r != nil {
		up := "answers"
		if !r.Up {
			up = "does not work"
		}
		fmt.Fprintf(w, "redis\t%s %s, last in %.1f ms, %d errors\n", strings.Join(r.Addresses, " "), up, r.LatencyMS,
			r.Errors)
		if r.Trouble != "" {
			fmt.Fprintf(w, "\t%s\n", r.Trouble)
		}
	}
}
