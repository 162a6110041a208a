package cluster

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit/growth"
)

// gossiping is a cluster whose packets are counted.
type gossiping struct {
	*sim
	packets, bytes atomic.Int64
}

// checkGossip plays a scene in simulated time.
func checkGossip(t *testing.T, sizes growth.Sizes, scene func(*gossiping, *growth.Run)) {
	growth.Check(t, sizes, func(t *testing.T, g *growth.Run) {
		synctest.Test(t, func(t *testing.T) {
			c := &gossiping{sim: newSim(t, 1)}
			defer c.stop()
			c.net.Shape(lan())
			c.net.Tap(func(_, _ string, packet []byte) {
				c.packets.Add(1)
				c.bytes.Add(int64(len(packet)))
			})
			scene(c, g)
		})
	})
}

func (c *gossiping) addNodes(nodes int) {
	for i := range nodes {
		c.add(i)
	}
	c.converged(time.Minute)
}

func (c *gossiping) ban(key string) {
	if err := c.nodes[0].replicated.Set("ban", key, []byte("x"), time.Now().Add(time.Hour)); err != nil {
		c.t.Fatal(err)
	}
}

// A node must hear from each peer before that is suspect, so its traffic grows with the number of its peers.
func TestGrowthWithNodes(t *testing.T) {
	checkGossip(t, growth.Sizes{Of: "nodes", Quick: 2, Full: 5}, func(c *gossiping, g *growth.Run) {
		c.addNodes(g.Size)
		time.Sleep(10 * time.Second)
		line := func(name string, do func()) {
			packets, bytes := c.packets.Load(), c.bytes.Load()
			do()
			time.Sleep(10 * time.Second)
			g.Figure(name, growth.Linear, "packets", (c.packets.Load()-packets)/int64(g.Size))
			g.Figure(name, growth.Linear, "bytes in packets", (c.bytes.Load()-bytes)/int64(g.Size))
		}
		line("ten idle seconds, for each node", func() {})
		line("the same with a new ban", func() { c.ban("new") })
	})
}

func TestGrowthWithReplicatedEntries(t *testing.T) {
	checkGossip(t, growth.Sizes{Of: "bans", Quick: 200, Full: 900}, func(c *gossiping, g *growth.Run) {
		g.Count("packets", c.packets.Load)
		g.Count("bytes in packets", c.bytes.Load)
		c.addNodes(3)
		for i := range g.Size {
			c.ban(fmt.Sprint(i))
		}
		time.Sleep(3 * time.Minute)
		g.Line("two idle minutes of three nodes", growth.None, func() { time.Sleep(2 * time.Minute) })
		g.Line("the same with a new ban", growth.None, func() {
			c.ban("new")
			time.Sleep(2 * time.Minute)
		})
	})
}
