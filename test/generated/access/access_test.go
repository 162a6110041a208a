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
	"sluice/internal/testkit/long"
	"sluice/test/generated/access/model"
)

var (
	replay    = flag.String("case", "", "play only the case in this file")
	overrides = flag.Bool("overrides", true, "generate policies with overrides, which released versions do not know")
)

// shrinking is how long the case for each kind of fault is made smaller.
var shrinking = long.Size(20*time.Second, time.Minute)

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

// search plays cases, and reports the smallest one for each kind of fault. A short run must have tried what is named.
func search(t *testing.T, withCluster bool, generate func(seed uint64) scenario, cases int, tried ...string) {
	if *replay != "" {
		playAgain(t, withCluster)
		return
	}
	g := startRig(t, withCluster)
	counts := tally{}
	failures := tally{}
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: cases}) { // the tests of this package run at once
		counts["cases"]++
		s := generate(seed)
		faults := g.play(s, counts)
		for _, kind := range slices.Sorted(maps.Keys(faults)) {
			failures[kind]++
			if failures[kind] == 1 {
				small, example := g.shrink(s, kind, faults[kind], shrinking)
				t.Errorf("seed %d: %s\n%s\n%s", seed, kind, example, encode(small))
			}
		}
	}
	t.Logf("%s", encode(counts))
	if len(failures) > 0 {
		t.Logf("cases with faults: %s", encode(failures))
	}
	for _, what := range tried {
		if !long.On() && counts[what] == 0 {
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
	p, err := build.ImportDir("model", 0)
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
