//go:build integration

package access

import (
	"encoding/json"
	"flag"
	"go/build"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/access/model"
)

var (
	seconds   = flag.Int("seconds", 0, "play cases for this long, in place of a fixed number")
	first     = flag.Uint64("seed", 1, "the seed of the first case")
	number    = flag.Int("cases", 0, "play this many cases of each test")
	shrinking = flag.Duration("shrink", 20*time.Second, "how long to shrink each kind of fault")
	replay    = flag.String("case", "", "play only the case in this file")
	overrides = flag.Bool("overrides", true, "generate policies with overrides, which released versions do not know")
)

func TestMain(m *testing.M) { testkit.Main(m) }

func TestRoutesOfTheFileAdmitWhomTheManualSays(t *testing.T) {
	t.Parallel()
	search(t, false, generateFile, 200, "passed", "requests during changes", "rejected: ip", "rejected: authorizer",
		"rejected: write from another origin", "rejected: domain of another tenant", "idle: tenants or tiers",
		"passed to self-service", "rejected: self-service: permission", "rejected: self-service: suspended tenant",
		"rejected: self-service: read from another origin", "rejected: self-service: domain of another tenant",
		"predictions: passed", "predictions: rejected", "predictions: cannot tell")
}

func TestObjectsOfKubernetesAdmitWhomTheManualSays(t *testing.T) {
	t.Parallel()
	search(t, true, generateCluster, 100, "passed", "requests during changes", "troubled watches", "quotas",
		"connections", "requests to hosts of others", "rejected: tenants or tiers", "rejected: broken listener",
		"healthy policies", "idle: replaced", "idle: conflict")
}

// search plays cases, and reports the smallest one for each kind of fault. The usual run must have tried what is named.
func search(t *testing.T, withCluster bool, generate func(seed uint64) scenario, cases int, tried ...string) {
	if *replay != "" {
		playAgain(t, withCluster)
		return
	}
	g := startRig(t, withCluster)
	counts := tally{}
	failures := tally{}
	end := time.Now().Add(time.Duration(*seconds) * time.Second)
	usualRun := *seconds == 0 && *number == 0
	if !usualRun {
		cases = *number
	}
	for seed := *first; counts["cases"] < cases || time.Now().Before(end); seed++ {
		counts["cases"]++
		s := generate(seed)
		faults := g.play(s, counts)
		for _, kind := range slices.Sorted(maps.Keys(faults)) {
			failures[kind]++
			if failures[kind] == 1 {
				small, example := g.shrink(s, kind, faults[kind], *shrinking)
				t.Errorf("seed %d: %s\n%s\n%s", seed, kind, example, encode(small))
			}
		}
	}
	t.Logf("from seed %d: %s", *first, encode(counts))
	if len(failures) > 0 {
		t.Logf("cases with faults: %s", encode(failures))
	}
	for _, what := range tried {
		if usualRun && counts[what] == 0 {
			t.Errorf("no case has %q, so the generator has become too narrow", what)
		}
	}
}

func playAgain(t *testing.T, withCluster bool) {
	text, err := os.ReadFile(*replay)
	if err != nil {
		t.Fatal(err)
	}
	var s scenario
	if err := json.Unmarshal(text, &s); err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(s.Requests, func(r model.Request) bool { return r.Gateway != "" }) != withCluster {
		return
	}
	for kind, example := range startRig(t, withCluster).play(s, tally{}) {
		t.Errorf("%s\n%s", kind, example)
	}
}

func TestTheModelSharesNoCodeWithTheGateway(t *testing.T) {
	context := build.Default
	context.BuildTags = []string{"integration"}
	p, err := context.ImportDir("model", 0)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Imports) == 0 || len(p.IgnoredGoFiles) > 0 {
		t.Fatalf("the list of imports is not complete: it has %v, and lacks those of %v", p.Imports, p.IgnoredGoFiles)
	}
	for _, path := range p.Imports {
		root, _, _ := strings.Cut(path, "/")
		if root == "sluice" || strings.Contains(root, ".") {
			t.Errorf("the model imports %s, which is not of the standard library", path)
		}
	}
}
