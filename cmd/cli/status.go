package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/node/admin/clusterapi"
	"sluice/telemetry"
)

func newStatus() *cobra.Command {
	cmd := newCommand("status", "Show whether every node serves, and its problems")
	cmd.Long = `status asks one node, which asks all other nodes of its cluster. It shows whether they are ready,
since when, their version and configuration, and their problems. It also shows which nodes do not
respond, and the warnings about the configuration in force. The alerts that page come first, each
with the command to run next.

With --verbose it also shows the cluster as that node sees it: members, clocks, gossip, and the
term and allocation tables of limits. JSON is then an object, with the list under nodes.`
	a := view[clusterapi.Node]{newAPI(cmd), printNodes}
	verbose := cmd.Flags().BoolP("verbose", "v", false, "also show members, clocks, gossip, terms and allocation tables")
	ready := cmd.Flags().Bool("ready", false, "only check this node, and exit with 1 unless it is ready")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *ready {
			return reportReadiness(cmd, a.api)
		}
		nodes, err := a.nodes(cmd.Context())
		if err != nil {
			return err
		}
		printPages(cmd, a.api)
		if !*verbose {
			return a.printAll(cmd, nodes)
		}
		s := verboseStatus{Nodes: nodes, Troubles: troublesOf(nodes)}
		err = a.get(cmd.Context(), "/api/v1/cluster", &s.Status)
		if err != nil && statusOf(err) != http.StatusConflict { // which means that the node is in no cluster
			return err
		}
		return oneOf(a.api, printVerboseStatus).print(cmd, s)
	}
	return cmd
}

// verboseStatus has all nodes, and one node's view of their cluster.
type verboseStatus struct {
	Nodes              []clusterapi.Node `json:"nodes"`
	Troubles           []trouble         `json:"troubles,omitempty"`
	*clusterapi.Status                   // nil: the node is alone
}

func printVerboseStatus(w io.Writer, s *verboseStatus) {
	printNodes(w, s.Nodes)
	if s.Status == nil {
		fmt.Fprintln(w, "\nThe node is in no cluster.")
		return
	}
	fmt.Fprintln(w)
	printMembers(w, s.Status)
	printGossip(w, s.Status)
}

// nodes returns the state of every node of the cluster.
func (t *Target) nodes(ctx context.Context) ([]clusterapi.Node, error) {
	var result struct{ Nodes []clusterapi.Node }
	err := t.get(ctx, "/api/v1/cluster/nodes", &result)
	return result.Nodes, err
}

// troubles returns the problems of all nodes, or with own only those of the node that is called.
func (t *Target) troubles(ctx context.Context, own bool) ([]trouble, error) {
	nodes, err := t.nodes(ctx)
	if own {
		nodes = slices.DeleteFunc(nodes, func(n clusterapi.Node) bool { return !n.Self })
	}
	return troublesOf(nodes), err
}

func printNodes(w io.Writer, nodes []clusterapi.Node) {
	fmt.Fprintln(w, "NODE\tSTATE\tSINCE\tVERSION\tCONFIGURATION")
	for _, n := range nodes {
		configuration := "-"
		if c := n.Config; c != nil {
			configuration = c.Hash
			if c.Refused {
				configuration += ", a newer one was rejected"
			}
		}
		row(w, n.Name, n.State, relativeTime(n.Since), orDash(n.Version), configuration)
	}
	printTroubles(w, troublesOf(nodes))
	printConfigWarnings(w, nodes)
}

// printConfigWarnings prints the warnings about the configurations in force. It prints one of several nodes once.
func printConfigWarnings(w io.Writer, nodes []clusterapi.Node) {
	var texts []string
	nodesOf := map[string][]string{}
	add := func(node, text string) {
		if nodesOf[text] == nil {
			texts = append(texts, text)
		}
		nodesOf[text] = append(nodesOf[text], node)
	}
	for _, n := range nodes {
		if n.Config == nil {
			continue
		}
		for _, p := range n.Config.Warnings {
			add(n.Name, p.Error())
		}
		if more := n.Config.MoreWarnings; more > 0 {
			add(n.Name, fmt.Sprintf("and %d more; see sluice reload", more))
		}
	}
	if len(texts) > 0 {
		fmt.Fprintln(w)
	}
	for _, text := range texts {
		fmt.Fprintln(w, noControls(strings.Join(nodesOf[text], " ")+": warning: "+text))
	}
}

// printTroubles prints problems below a table.
func printTroubles(w io.Writer, list []trouble) {
	if len(list) > 0 {
		fmt.Fprintln(w)
	}
	for _, t := range list {
		fmt.Fprintln(w, t.String())
	}
}

// trouble is a problem, and the nodes that have it.
type trouble struct {
	Nodes []string             `json:"nodes"`
	State clusterapi.NodeState `json:"state"`
	telemetry.Reason
}

// String returns the problem as one line.
func (t *trouble) String() string {
	text := strings.Join(t.Nodes, " ")
	switch t.State {
	case clusterapi.NodeDead, clusterapi.NodeSilent:
		since := t.Since.Local().Format(time.DateTime)
		return fmt.Sprintf("%s is %s since %s: %s", text, t.State, since, t.Reason.Reason)
	case clusterapi.NodeUnready:
		text += " not ready"
	}
	return fmt.Sprintf("%s: %s: %s", text, t.Name, t.Reason.Reason)
}

// troublesOf lists the problems, the worst first. It lists a problem of several nodes once.
func troublesOf(nodes []clusterapi.Node) []trouble {
	list := []trouble{}
	add := func(node string, state clusterapi.NodeState, r telemetry.Reason) {
		i := slices.IndexFunc(list, func(t trouble) bool {
			return t.State == state && t.Name == r.Name && t.Reason.Reason == r.Reason && state != clusterapi.NodeDead
		})
		if i < 0 {
			list = append(list, trouble{Nodes: []string{node}, State: state, Reason: r})
			return
		}
		t := &list[i]
		if !slices.Contains(t.Nodes, node) {
			t.Nodes = append(t.Nodes, node)
		}
		if r.Since.Before(t.Since) {
			t.Since = r.Since
		}
	}
	for _, n := range nodes {
		for _, r := range n.Reasons {
			add(n.Name, n.State, r)
		}
		for _, r := range n.Degraded {
			same := func(why telemetry.Reason) bool { return why.Name == r.Name && why.Reason == r.Reason }
			if r.Name != "nodes" && !slices.ContainsFunc(n.Reasons, same) { // dead nodes have their own entries
				add(n.Name, clusterapi.NodeReady, r)
			}
		}
	}
	worst := map[clusterapi.NodeState]int{
		clusterapi.NodeDead: -3, clusterapi.NodeSilent: -2, clusterapi.NodeUnready: -1,
	}
	slices.SortStableFunc(list, func(a, b trouble) int { return cmp.Compare(worst[a.State], worst[b.State]) })
	return list
}
