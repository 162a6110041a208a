package drills

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/redisd"
	"sluice/loadtest/limits/rig"
)

// smallQuotaDrill is a fault that tenants with small quotas must hardly notice.
type smallQuotaDrill struct {
	name      string
	partition string
	nodes     int
	redis     bool
	begin     func(*testing.T) string // the binary with which the nodes begin
	within    time.Duration           // from the fault; later requests count
	fault     func(t *testing.T, c *rig.Cluster, network *rig.Network) error
}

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

func lastSluice(t *testing.T) string { return testkit.Released(t, testkit.LastRelease) }

// restartWithClocksApart kills a node of a cluster whose clocks are apart, and starts it again.
func restartWithClocksApart(_ *testing.T, c *rig.Cluster, _ *rig.Network) error {
	return errors.Join(c.KillNode(1), c.StartNode(1))
}

// drillSluice is this version with the tag not_for_release, whose wall clock can be set.
func drillSluice(t *testing.T) string {
	binary, err := rig.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// smallQuotaDrills may reject under 1 % of the good requests in the strict mode, and none in the available mode.
var smallQuotaDrills = []smallQuotaDrill{
	{"one-way link", "strict", 3, false, thisSluice, 5 * time.Second, oneWayLink},
	{"two of five killed", "strict", 5, false, thisSluice, 10 * time.Second, killTwo},
	{"all killed, Redis alive", "strict", 3, true, thisSluice, 10 * time.Second, killAllAndStart},
	{"restarts", "strict", 3, false, thisSluice, 0, replaceBy(3, thisSluice)},
	{clocksApart, "strict", 3, false, drillSluice, 10 * time.Second, restartWithClocksApart},
	{clocksApart + ", Redis", "strict", 3, true, drillSluice, 10 * time.Second, restartWithClocksApart},
	{"from the released version", "strict", 5, false, lastSluice, 0, replaceBy(5, thisSluice)},
	{"to the released version", "strict", 5, false, thisSluice, 0, replaceBy(5, lastSluice)},
	{"one-way link", "available", 3, false, thisSluice, 0, oneWayLink},
	{"two of five killed", "available", 5, false, thisSluice, 0, killTwo},
	{"all killed, Redis alive", "available", 3, true, thisSluice, 0, killAllAndStart},
	{"paused for 40 s", "available", 3, false, thisSluice, 0, pauseOne},
	{clocksApart, "available", 3, false, drillSluice, 0, restartWithClocksApart},
	{clocksApart + ", Redis", "available", 3, true, drillSluice, 0, restartWithClocksApart},
	{"from the released version", "available", 3, false, lastSluice, 0, replaceBy(3, thisSluice)},
	{"from the released version, Redis", "available", 3, true, lastSluice, 0, replaceBy(3, thisSluice)},
	{"to the released version", "available", 3, false, thisSluice, 0, replaceBy(3, lastSluice)},
}

const (
	clocksApart = "clocks apart"
	clockStep   = 37*time.Minute + 13*time.Second // from each node to the next; two steps are longer than any window
)

// TestDrillsWithSmallQuotas has tenants use 60 to 95 % of 60 requests a minute and of 200 an hour, beside some that
// send much more. It needs root, for the network namespaces in which links are cut.
func TestDrillsWithSmallQuotas(t *testing.T) {
	const before, lasts = 20 * time.Second, 85 * time.Second
	redisd.SilenceClientLog()
	for _, d := range smallQuotaDrills {
		t.Run(d.name+", "+d.partition, func(t *testing.T) {
			choose(t)
			t.Parallel()
			lastSluice(t) // it may take minutes to build
			c, network := d.start(t)
			load := startQuotaLoad(t, c, d.nodes, lasts)
			time.Sleep(before)
			broken := time.Now()
			t.Log("the fault begins at", broken.UTC().Format(time.RFC3339Nano))
			if err := d.fault(t, c, network); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
			began := time.Now()
			load.compareNumbers(t)
			t.Logf("reading all numbers took %v", time.Since(began).Round(time.Millisecond))
			load.all.Wait()
			sent, refused := load.refusedSince(t, broken.Add(d.within))
			peak := load.peak()
			result := fmt.Sprintf("%s, %s: %d of %d good requests refused after %v; at most %.2f times the quota admitted",
				d.partition, d.name, refused, sent, d.within, peak)
			strict := d.partition == "strict"
			if t.Log(result); sent == 0 || 100*refused >= sent || !strict && refused > 0 || strict && peak > 1 || peak > 1.2 {
				t.Error("the goal is missed")
			}
			load.compareHeaders(t)
			if strings.HasPrefix(d.name, clocksApart) {
				reset, _ := strconv.ParseInt(load.send(load.tenants[0], 2).Get("X-RateLimit-Reset"), 10, 64)
				if ahead := time.Until(time.Unix(reset, 0)); ahead < 2*clockStep {
					t.Errorf("the clock of the last node is not ahead: a quota resets in %v", ahead)
				}
			}
		})
	}
}

func (d *smallQuotaDrill) start(t *testing.T) (*rig.Cluster, *rig.Network) {
	network := rig.Detect(d.nodes, false)
	t.Cleanup(network.Close)
	o := rig.Options{
		Binary: d.begin(t), Dir: t.TempDir(), Network: network, Nodes: d.nodes, Partition: d.partition,
		Window: time.Minute, Limits: []int64{perMinute}, Hourly: []int64{perHour},
	}
	if strings.HasPrefix(d.name, clocksApart) {
		o.ClocksApart = clockStep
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
