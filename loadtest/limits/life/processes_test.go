//go:build drills

package life

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/loadtest/limits/redisd"
)

var (
	lives = flag.Int("lives", 20, "how many generated lives to play")
	seed  = flag.Uint64("seed", 0, "the first one")
)

func TestMain(m *testing.M) {
	redisd.SilenceClientLog()
	os.Exit(pgtest.Main(m))
}

// binary is the gateway under test.
func binary() string { return cmp.Or(os.Getenv("SLUICE_TEST_BINARY"), "sluice") }

func TestLivesOfProcesses(t *testing.T) {
	for s := *seed; s < *seed+uint64(*lives); s++ {
		t.Run(fmt.Sprint(s), func(t *testing.T) {
			t.Parallel()
			play(t, Generate(s), binary())
		})
	}
}

// Each upgrade takes a node to the other version. So the cluster goes from the release to this version and back, and
// is mixed while a node is replaced and while one leaves.
func TestALifeOfTwoVersions(t *testing.T) {
	for _, commit := range []string{"30eff10", "35aad04", "b64c779", "60e6cc9"} {
		t.Run(commit, func(t *testing.T) { playWithRelease(t, commit) })
	}
}

// Each upgrade takes a node to the other version, so each version gets tables of many rows from the other one: in
// messages, handovers, journals and Redis.
func TestAMonthOfTwoVersions(t *testing.T) {
	for _, commit := range []string{"35aad04", "b64c779", "60e6cc9"} {
		for s := *seed; s < *seed+4; s++ {
			t.Run(fmt.Sprint(commit, "/", s), func(t *testing.T) {
				t.Parallel()
				play(t, Month(s, 24), testkit.Released(t, commit))
			})
		}
	}
}

func playWithRelease(t *testing.T, commit string) {
	released := testkit.Released(t, commit)
	for _, l := range []Life{{Redis: true}, {}, {Redis: true, Strict: true}, {Strict: true}} {
		t.Run(fmt.Sprintf("redis %v, strict %v", l.Redis, l.Strict), func(t *testing.T) {
			t.Parallel()
			l.Nodes = 4
			l.Tenants = []Tenant{{Name: "hourly", Tier: "premium"}, {Name: "monthly", Tier: "pro"}}
			l.OnlyCheap = commit == "30eff10" // that release rejects the last costly request
			l.Changes = []Change{
				{Kind: Upgrade, Nodes: []int{0, 1}}, {Kind: ReplaceNodes, Nodes: []int{0, 2}}, {Kind: Upgrade, Nodes: []int{2, 3}},
				{Kind: Upgrade, Nodes: []int{3, 0}}, {Kind: RemoveNodes, Nodes: []int{1}}, {Kind: Upgrade, Nodes: []int{1}},
			}
			play(t, l, released)
		})
	}
}

func play(t *testing.T, l Life, firstBinary string) {
	c := startProcesses(t, l, firstBinary)
	defer c.stopAll()
	t.Logf("strict %v, %d nodes, Redis %v, %v", l.Strict, l.Nodes, l.Redis, l.Changes)
	if err := Play(l, c); err != nil {
		t.Errorf("%v\n%s", err, c.warnings())
	}
}
