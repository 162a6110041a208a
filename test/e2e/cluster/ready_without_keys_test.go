package cluster

import (
	"net/http"
	"path/filepath"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// tasksWithIssuer prepares two nodes with empty disks, and returns their issuer.
func tasksWithIssuer(t *testing.T) (*testkit.Cluster, *issuertest.Issuer) {
	t.Helper()
	provider := issuertest.Start(t, issuer.Options{Audience: issuers.Audience})
	vars := map[string]any{"Store": "sqlite://" + filepath.Join(t.TempDir(), "shared.db"), "Issuer": provider.URL()}
	return testkit.NewCluster(t, testkit.ClusterOptions{Nodes: 2, Config: newTaskConfig, Vars: vars}), provider
}

func TestANewNodeIsUnreadyWithoutTheKeysThatOthersHave(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"the issuer returns", "the other node stops"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			tasks, provider := tasksWithIssuer(t)
			old, fresh := tasks.Nodes[0], tasks.Nodes[1]
			old.Start()
			provider.SetDown(true)
			fresh.Launch()
			const reason = "it has the keys of no issuer"
			fresh.WaitOutput(`ERROR.*this node stays unready: `+reason, testkit.Timeout)
			cli.Says(t, 1, []string{reason}, "status", "--ready", "-c", fresh.Config)
			fresh.Client(t).Get("/readyz").Want(http.StatusServiceUnavailable)

			if end == "the issuer returns" {
				gateways.Upgrade(t, fresh)
				cli.Says(t, 1, []string{reason}, "status", "--ready", "-c", fresh.Config)
				provider.SetDown(false)
			} else {
				wantCommand(t, old, 0, "", "drain")
			}
			cli.Says(t, 0, []string{"The node is ready"}, "status", "--ready", "-c", fresh.Config)
			if end == "the other node stops" {
				old.Start() // with the keys on its disk
				cli.Says(t, 1, []string{reason}, "status", "--ready", "-c", fresh.Config)
			}
		})
	}
}

func TestNodesThatAllLackTheKeysDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	tasks, provider := tasksWithIssuer(t)
	provider.SetDown(true)
	tasks.StartTogether()
}
