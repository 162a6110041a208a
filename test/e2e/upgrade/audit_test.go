package upgrade

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

func TestAChangeThatARestartAppliesIsInTheAuditLog(t *testing.T) {
	t.Parallel()
	withQuota := func(n string) string { return strings.Replace(gateways.DefaultDrainConfig, "10000000", n, 1) }
	vars := peers.StartHeldService(t).Vars()
	vars["More"] = "store: {url: " + strconv.Quote(pgtest.Start(t).URL) + "}"
	g := testkit.StartGateway(t, withQuota("1111111"), vars)
	awaitStarts := func(want int) (log string) {
		t.Helper()
		testkit.Await(t, "the start is recorded", func() bool {
			log, _ = cli.Combined(t, "config", "audit", "-c", g.Config, "--kind", "configuration", "-o", "json")
			return strings.Count(log, `"start"`) >= want
		})
		if got := strings.Count(log, `"start"`); got != want {
			t.Errorf("%d starts are recorded, want %d: %s", got, want, log)
		}
		return log
	}
	awaitStarts(1)
	g.Stop()
	g.Start() // without a change
	g.Stop()
	g.WriteConfig(t, withQuota("2222222"), nil)
	g.Start()
	if log := awaitStarts(2); !strings.Contains(log, "1111111") || !strings.Contains(log, "2222222") {
		t.Errorf("the audit log lacks a quota: %s", log)
	}

	g.Stop()
	if err := os.Remove(filepath.Join(g.Dir, "data/configuration.json")); err != nil { // as in a new container
		t.Fatal(err)
	}
	g.WriteConfig(t, withQuota("3333333"), nil)
	g.Start()
	awaitStarts(3)
}
