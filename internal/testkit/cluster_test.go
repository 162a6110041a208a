package testkit

import (
	"fmt"
	"os"
	"testing"
)

// pretender is a command that ignores the arguments of sluice and prints its configuration file.
var pretender = Command{Path: "/bin/sh", Args: []string{"-c", `cat "$3"`, "sluice"}}

func TestNodesKnowTheAddressesOfEachOther(t *testing.T) {
	c := NewCluster(t, ClusterOptions{Nodes: 3, Command: pretender, GossipProxies: true})
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	if first.Host == second.Host {
		t.Errorf("two nodes have the host %s", first.Host)
	}
	for name, want := range map[string]any{
		"Name": "gw-2", "Nodes": 3, "Secret": c.Secret, "Advertise": second.GossipProxy.Addr,
		"Seed": first.GossipProxy.Addr, "Peers": fmt.Sprintf("%q, %q", first.GossipProxy.Addr, third.GossipProxy.Addr),
	} {
		if got := second.Vars[name]; got != want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}

func TestOnlyTheFirstLaunchWritesTheConfiguration(t *testing.T) {
	g := NewCluster(t, ClusterOptions{
		Config: "{{.Name}} [{{.Peers}}] {{.Late}}", Vars: map[string]any{"Name": "alone"}, Command: pretender,
	}).Nodes[0]
	wantConfig := func(want string) {
		t.Helper()
		g.Launch()
		if code := g.Wait(Timeout); code != 0 || g.Output() != want {
			t.Errorf("exit %d with the configuration %q, want %q", code, g.Output(), want)
		}
	}
	g.Vars["Late"] = "set"
	wantConfig("alone [] set")
	if err := os.WriteFile(g.Config, []byte("edited"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantConfig("edited")
}
