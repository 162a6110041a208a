package bystander

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/production"
)

var (
	strict       = production.Replace(`\nlimits:\n`, "\nlimits:\n  partition: strict\n")
	withoutRedis = production.Replace(`\nredis:\n(  .*\n)+`, "\n")
)

// setups are the variants of the example in which deploys are played. A short run has only the first: on an
// overloaded machine, strict may reject requests, and Redis may miss its timeout.
var setups = []struct {
	name  string
	edits []production.Edit
}{
	{"available-without-redis", []production.Edit{withoutRedis}},
	{"available-with-redis", nil},
	{"strict-without-redis", []production.Edit{strict, withoutRedis}},
	{"strict-with-redis", []production.Edit{strict}},
}

// deploys are played one after the other, so that each meets what the earlier ones have left in the cluster.
var deploys = []script{
	{{name: "deploy", act: deployAtOnce}},
	{{name: "bad-revision", act: deployBadRevision}},
	{{name: "rolling-deploy", act: deployOneByOne}},
}

// patient reports whether the test must pass on a machine of any speed.
func patient() bool { return !long.On() }

func TestDeploysLoseNoRequest(t *testing.T) {
	played, scripts := setups[:1], deploys[:1]
	if !patient() {
		// The seed chooses the first setup, and there is one for each five minutes. A repetition has all.
		first := rand.New(rand.NewPCG(long.Seed(t, 0), 0)).IntN(len(setups))
		played = slices.Concat(setups[first:], setups[:first])
		if long.Length() > 0 {
			played = played[:min(len(played), max(1, int(long.Length()/(5*time.Minute))))]
		}
		scripts = append(deploys, namedScripts(t, "issuer-stops+restart")...)
	}
	for _, setup := range played {
		t.Run(setup.name, func(t *testing.T) {
			tasks := 3 * len(deploys)
			example := production.Start(t, append(setup.edits, meteredTier, production.ExpectTasks(tasks))...)
			defer func() {
				for _, n := range example.Nodes {
					n.Process.Kill() // a stop would wait for drain_delay
				}
			}()
			for i := range tasks { // HAProxy sends clients to a server until its first check
				example.Balancer.WaitOutput(fmt.Sprintf("gw-%d is DOWN", len(example.Nodes)+1+i), testkit.Timeout)
			}
			for i, s := range scripts {
				if !t.Run(s.String(), func(t *testing.T) { t.Log("latency:", play(t, example, i, s)) }) {
					return // the next round would start from a broken cluster
				}
			}
		})
	}
}
