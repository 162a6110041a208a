//go:build integration && drills

package test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/loadtest/limits/redisd"
	"sluice/loadtest/limits/rig"
)

// smallQuotaDrill is a fault that tenants with small quotas must hardly notice.
type smallQuotaDrill struct {
	name      string
	partition string
	nodes     int
	redis     bool
	released  bool          // the nodes begin with the released version
	within    time.Duration // from the fault; later requests count
	fault     func(t *testing.T, c *rig.Cluster, network *rig.Network) error
}

// afterwards counts requests from five seconds after the fault has ended.
const afterwards = -1

func oneWayLink(_ *testing.T, _ *rig.Cluster, network *rig.Network) error {
	return network.CutOneWay(0, 1)
}

func killTwo(_ *testing.T, c *rig.Cluster, _ *rig.Network) error {
	return errors.Join(c.KillNode(1), c.KillNode(3))
}

func killAllAndStart(_ *testing.T, c *rig.Cluster, _ *rig.Network) error {
	errs := []error{c.KillNode(0), c.KillNode(1), c.KillNode(2), nil, nil, nil}
	var starts sync.WaitGroup
	for i := range 3 {
		starts.Go(func() { errs[3+i] = c.StartNode(i) })
	}
	starts.Wait()
	return errors.Join(errs...)
}

func pauseOne(_ *testing.T, c *rig.Cluster, _ *rig.Network) error {
	err := c.PauseNode(1, true)
	time.Sleep(40 * time.Second)
	return errors.Join(err, c.ContinueNode(1))
}

// replaceBy replaces the nodes one after the other.
func replaceBy(nodes int, binary func(*testing.T) string) func(*testing.T, *rig.Cluster, *rig.Network) error {
	return func(t *testing.T, c *rig.Cluster, _ *rig.Network) (err error) {
		for i := 0; i < nodes && err == nil; i++ {
			err = c.ReplaceNode(i, binary(t))
		}
		return err
	}
}

func thisSluice(t *testing.T) string { return testkit.Sluice(t) }

// smallQuotaDrills have the goals of docs/failures.md. Released nodes refuse for seconds at each change of
// a strict cluster.
var smallQuotaDrills = []smallQuotaDrill{
	{"one-way link", "strict", 3, false, false, 5 * time.Second, oneWayLink},
	{"two of five killed", "strict", 5, false, false, 10 * time.Second, killTwo},
	{"all killed, Redis alive", "strict", 3, true, false, 10 * time.Second, killAllAndStart},
	{"restarts", "strict", 3, false, false, 0, replaceBy(3, thisSluice)},
	{"from the released version", "strict", 5, false, true, afterwards, replaceBy(5, thisSluice)},
	{"to the released version", "strict", 5, false, false, afterwards, replaceBy(5, releasedSluice)},
	{"one-way link", "available", 3, false, false, 0, oneWayLink},
	{"two of five killed", "available", 5, false, false, 0, killTwo},
	{"all killed, Redis alive", "available", 3, true, false, 0, killAllAndStart},
	{"paused for 40 s", "available", 3, false, false, 0, pauseOne},
	{"from the released version", "available", 3, false, true, 0, replaceBy(3, thisSluice)},
	{"from the released version, Redis", "available", 3, true, true, 0, replaceBy(3, thisSluice)},
}

// TestDrillsWithSmallQuotas has tenants use 60 to 95 % of 60 requests a minute and of 200 an hour, beside some that
// send much more. It needs root, for the network namespaces in which links are cut.
func TestDrillsWithSmallQuotas(t *testing.T) {
	const before, lasts = 20 * time.Second, 85 * time.Second
	redisd.SilenceClientLog()
	for _, d := range smallQuotaDrills {
		if d.partition != drillPartition {
			continue
		}
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			releasedSluice(t) // it may take minutes to build
			c, network := d.start(t)
			load := startQuotaLoad(t, c, d.nodes, lasts)
			time.Sleep(before)
			broken := time.Now()
			t.Log("the fault begins at", broken.UTC().Format(time.RFC3339Nano))
			if err := d.fault(t, c, network); err != nil {
				t.Fatal(err)
			}
			if d.within == afterwards {
				d.within = (time.Since(broken) + 5*time.Second).Round(time.Second)
			}
			time.Sleep(10 * time.Second)
			// Released nodes count by themselves, and forget what nodes have used that they replace.
			exact := d.name != "to the released version"
			if exact {
				load.compareNumbers(t)
			}
			load.all.Wait()
			sent, refused := load.refusedSince(t, broken.Add(d.within))
			peak := load.peak()
			result := fmt.Sprintf("%s, %s: %d of %d good requests refused after %v; at most %.2f times the quota admitted",
				d.partition, d.name, refused, sent, d.within, peak)
			strict := d.partition == "strict"
			if t.Log(result); sent == 0 || 100*refused >= sent || !strict && refused > 0 || strict && peak > 1 || peak > 1.2 {
				t.Error("the goal is missed")
			}
			if exact {
				load.compareHeaders(t)
			}
		})
	}
}

func (d *smallQuotaDrill) start(t *testing.T) (*rig.Cluster, *rig.Network) {
	network := rig.Detect(d.nodes, false)
	for try := 0; try < 3 && !network.Namespaces(); try++ {
		network = rig.Detect(d.nodes, false) // another drill may have chosen the same name
	}
	t.Cleanup(network.Close)
	o := rig.Options{
		Binary: thisSluice(t), Dir: t.TempDir(), Network: network, Nodes: d.nodes, Partition: d.partition,
		Window: time.Minute, Limits: []int64{perMinute}, Hourly: []int64{perHour},
	}
	if d.released {
		o.Binary = releasedSluice(t)
	}
	if d.redis {
		address, err := network.RedisAddress()
		if err == nil {
			o.Redis, err = redisd.Start(address, t.TempDir())
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(o.Redis.Stop)
	}
	c, err := rig.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	t.Cleanup(func() {
		for i := 0; i < d.nodes && t.Failed(); i++ {
			t.Logf("log of node %d:\n%s", i, c.Log(i))
		}
	})
	return c, network
}
