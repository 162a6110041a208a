package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/redisd"
)

func TestMain(m *testing.M) {
	redisd.SilenceClientLog()
	testkit.Main(m)
}

// The shares of a long run in which each test begins lives. The rest is for the lives that are then in progress.
const (
	generatedShare = 0.4
	releasesShare  = 0.13 // for each of three tests
)

func TestLivesOfProcesses(t *testing.T) {
	long.Only(t, "lives")
	binary := testkit.Sluice(t)
	seeds := long.SharedSeeds(long.Plan{Share: generatedShare})
	threeAtATime(func() {
		for s := range seeds {
			t.Run(fmt.Sprint(s), func(t *testing.T) {
				t.Cleanup(func() {
					if t.Failed() {
						t.Log(long.Repeat(t, s))
					}
				})
				play(t, Generate(s), binary)
			})
		}
	})
}

// Each upgrade takes a node to the other version. So the cluster goes from the release to this version and back, and
// is mixed while a node is replaced and while one leaves.
func TestALifeOfTwoVersions(t *testing.T) {
	long.Only(t, "lives")
	var all []mixedLife
	for _, l := range []Life{{Redis: true}, {}, {Redis: true, Strict: true}, {Strict: true}} {
		l.Nodes = 4
		l.Tenants = []Tenant{
			{Name: "hourly", Tier: "premium"}, {Name: "monthly", Tier: "pro"}, {Name: "small", Tier: "small"},
		}
		l.Changes = []Change{
			{Kind: Upgrade, Nodes: []int{0, 1}}, {Kind: ReplaceNodes, Nodes: []int{0, 2}},
			{Kind: Upgrade, Nodes: []int{2, 3}}, {Kind: Upgrade, Nodes: []int{3, 0}},
			{Kind: RemoveNodes, Nodes: []int{1}}, {Kind: Upgrade, Nodes: []int{1}},
		}
		all = append(all, mixedLife{testkit.LastRelease, fmt.Sprintf("redis %v, strict %v", l.Redis, l.Strict), l})
	}
	playSample(t, all)
}

// Each upgrade takes a node to the other version, so each version gets tables of many rows from the other one: in
// messages, handovers, journals and Redis.
func TestAMonthOfTwoVersions(t *testing.T) {
	long.Only(t, "lives")
	seed := runSeed()
	var all []mixedLife
	for s := seed; s < seed+4; s++ {
		all = append(all, mixedLife{testkit.LastRelease, fmt.Sprint(s), Month(s, 24)})
	}
	playSample(t, all)
}

// All nodes of a release stop, and this version starts from their folders, their database and their Redis. It then
// gets an empty Redis, which it must fill from what it has read.
func TestARestartFromTheDataOfARelease(t *testing.T) {
	long.Only(t, "lives")
	const first = "30eff10" // 0.4.0
	var all []mixedLife
	for _, commit := range testkit.Releases[slices.Index(testkit.Releases, first):] {
		for _, strict := range []bool{false, true} {
			l := Life{Nodes: MinNodes, Redis: true, Strict: strict}
			l.Tenants = []Tenant{{Name: "hourly", Tier: "premium"}, {Name: "monthly", Tier: "pro"}}
			l.OnlyCheap = commit == first // that release rejects the last costly request
			l.Changes = []Change{{Kind: RestartAll, ToThisVersion: true}, {Kind: MoveRedis}}
			all = append(all, mixedLife{commit, fmt.Sprint("strict ", strict), l})
		}
	}
	playSample(t, all)
}

// mixedLife is a life whose nodes begin with the release of a commit.
type mixedLife struct {
	commit, name string
	life         Life
}

// playSample plays lives in the order that the seed gives, until all are played or the test has used its share of the
// time. A run that repeats a failure has no length, and plays those that -run selects.
func playSample(t *testing.T, all []mixedLife) {
	order := rand.New(rand.NewPCG(runSeed(), 0)).Perm(len(all))
	end := time.Now().Add(time.Duration(releasesShare * float64(long.Length())))
	var taken atomic.Int64
	threeAtATime(func() {
		for long.Length() == 0 || time.Now().Before(end) {
			i := int(taken.Add(1)) - 1
			if i >= len(all) {
				return
			}
			m := all[order[i]]
			t.Run(m.commit+"/"+m.name, func(t *testing.T) {
				long.Seed(t, 0) // logs the command that repeats only this life
				play(t, m.life, testkit.Released(t, m.commit))
			})
		}
	})
	t.Logf("%d of %d lives were chosen", min(int(taken.Load()), len(all)), len(all))
}

// runSeed returns the seed of a long run. Unlike long.Seed, it logs no command that would repeat all subtests.
func runSeed() (seed uint64) {
	for seed = range long.SharedSeeds(long.Plan{}) {
		break
	}
	return seed
}

// threeAtATime runs three copies of play, whatever -parallel says. A life mostly waits, so three fit on two cores.
func threeAtATime(play func()) {
	var all sync.WaitGroup
	for range 3 {
		all.Go(play)
	}
	all.Wait()
}

func play(t *testing.T, l Life, firstBinary string) {
	c := startProcesses(t, l, firstBinary)
	defer c.stopAll()
	t.Logf("strict %v, %d nodes, Redis %v, %v", l.Strict, l.Nodes, l.Redis, l.Changes)
	if err := Play(l, c); err != nil {
		t.Errorf("%v\n%s", err, c.warnings())
	}
}
