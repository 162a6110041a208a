package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter/lease"
)

// Limits change their size, their window and its kind, while takes are in flight and other nodes have the former limit.
func TestChangedWindowsKeepTheLimit(t *testing.T) {
	long.Test(t)
	eachSeed(t, 4, windowsShare, func(t *testing.T, seed uint64) {
		if err := playWindows(seed); err != nil {
			t.Error(err)
		}
	})
}

func TestFoundChangesOfWindows(t *testing.T) {
	long.Test(t)
	for _, seed := range []uint64{
		1799150229864508, // an upgraded owner loaded a record with the former fixed window, and forgot earlier uses
		1799160871640162, // it loaded a lease with the former, longer window, and skipped the record of its return
		1799172900213422, // a full log merged the last uses of a fixed window with the first one of the next
		1799176983021055, // an expired record of an older file made an upgraded owner's fixed window slide
	} {
		if err := playWindows(seed); err != nil {
			t.Error(err)
		}
	}
}

// One node's file has a window whose stamps have other ticks. The owners must convert what the other nodes report.
func TestNodesWithDifferentWindowsShareOneCount(t *testing.T) {
	long.Test(t)
	for _, windows := range [][2]time.Duration{{time.Minute, longestWindow}, {longestWindow, 30 * time.Second}} {
		t.Run(fmt.Sprint(windows), func(t *testing.T) {
			c := startTenants(Options{Nodes: 3})
			defer c.close()
			edited := uint64(c.redis.clock().UnixNS / 1e6)
			for range 2 {
				x := c.add(lease.Limit{Tokens: 1000, Window: windows[0]})
				c.change(x, lease.Limit{Tokens: 1000, Window: windows[1], Version: edited}, time.Hour)
				x.load = 1.5
				c.keepSending(x, longestWindow)
			}
			c.wait(200 * time.Second)
			if c.Err != nil {
				t.Error(c.Err)
			}
		})
	}
}

// The quota is used up in the sliding window, but not in the fixed one of another tier.
func TestAReplyAboutTheSlidingWindowRejectsNothingInTheFixedOne(t *testing.T) {
	c := startTenants(Options{Nodes: 3, Redis: true})
	defer c.close()
	limit := lease.Limit{Tokens: 10, Window: time.Minute}
	x := c.add(limit)
	for range limit.Tokens {
		c.ask(x, c.nodes[0])
		c.wait(time.Second)
	}
	c.wait(time.Minute + time.Second - c.elapsed()) // a minute of the wall clock has just begun
	c.ask(x, c.nodes[1])
	limit.Fixed = true
	c.change(x, limit, 0)
	c.ask(x, c.nodes[1])
	c.wait(time.Second)
	if c.Err != nil {
		t.Error(c.Err)
	}
}

// The journals have both tiers, and neither has a version. The tenant rests until the short window is over.
func TestARestartKeepsTheCountOfALongerFixedWindow(t *testing.T) {
	c := startTenants(Options{Nodes: 3})
	defer c.close()
	x := c.add(lease.Limit{Tokens: 20, Window: 30 * time.Second})
	c.send(x, 4)
	c.change(x, lease.Limit{Tokens: 100, Window: 24 * time.Hour, Fixed: true}, 0)
	c.send(x, 100)
	c.crashAll()
	c.wait(time.Minute)
	c.send(x, 100)
	if admitted := len(x.admittedNS); admitted != 100 || c.Err != nil {
		t.Errorf("%d of 100 were admitted: %v", admitted, c.Err)
	}
}

// An operator shortens the window by mistake, and takes that back. The journals have all three editions.
func TestARestartKeepsTheCountOfARestoredWindow(t *testing.T) {
	const crashAfter = 17 * time.Second
	for name, short := range map[string]time.Duration{"has expired": 15 * time.Second, "still lasts": time.Minute} {
		t.Run("the short window "+name, func(t *testing.T) {
			c := startTenants(Options{Nodes: 3})
			defer c.close()
			x := c.add(lease.Limit{Tokens: 100, Window: 24 * time.Hour})
			c.send(x, 30)
			c.wait(short * 3 / 4)
			for _, window := range []time.Duration{short, 24 * time.Hour} {
				c.change(x, lease.Limit{Tokens: 100, Window: window, Version: uint64(c.redis.clock().UnixNS / 1e6)}, 0)
				c.send(x, 15)
			}
			c.wait(crashAfter)
			c.crashAll()
			c.wait(recoversWithin)
			c.send(x, 100)
			if admitted := len(x.admittedNS); admitted != 100 || c.Err != nil {
				t.Errorf("%d of 100 were admitted: %v", admitted, c.Err)
			}
		})
	}
}

// send sends requests to random nodes, and waits until the journals have them.
func (c *tenants) send(t *tenant, requests int) {
	for range requests {
		c.ask(t, c.anyNode())
		c.wait(20 * time.Millisecond)
	}
	c.wait(2 * time.Second)
}

// longestWindow is above 100 s, from where on stamps have longer ticks.
const longestWindow = 140 * time.Second

func playWindows(seed uint64) error {
	const changing = 120 * time.Second
	c := drawTenants(seed, 0.4)
	defer c.close()
	for range 6 {
		t := c.add(c.anyLimit())
		t.load = oneOf(c.dice, 0.7, 1.2, 2)
		c.keepSending(t, longestWindow)
		for range c.dice.IntN(4) {
			c.after(c.between(0, changing), func() { c.changeLimit(t) })
		}
	}
	for range c.dice.IntN(3) {
		c.after(c.between(0, changing), func() { c.upgradeNode(c.anyNode()) })
	}
	c.wait(changing)
	if c.stormy {
		c.clearUp()
		c.wait(recoversWithin)
	}
	c.wait(longestWindow + 20*time.Second)
	return c.Err
}

// anyLimit returns a limit of up to eight requests a second, or of so many that leases stand.
func (c *tenants) anyLimit() lease.Limit {
	window := oneOf(c.dice, 10*time.Second, 30*time.Second, time.Minute, 100*time.Second, longestWindow)
	tokens := int64(window.Seconds() * (0.5 + 7.5*c.dice.Float64()))
	if window >= 30*time.Second && c.dice.IntN(2) == 0 {
		tokens = 400 + c.dice.Int64N(600)
	}
	return lease.Limit{Tokens: tokens, Window: window, Fixed: c.dice.IntN(3) == 0}
}

// changeLimit changes a tenant's limit by an edit of the files, or by another tier in its tokens.
func (c *tenants) changeLimit(t *tenant) {
	was, limit := t.newest().Limit, c.anyLimit()
	switch c.dice.IntN(4) {
	case 0:
		limit.Window, limit.Fixed = was.Window, was.Fixed
		limit.Tokens = max(5, min(was.Tokens*oneOf[int64](c.dice, 1, 2, 6, 8)/4, 2000))
	case 1:
		limit.Window, limit.Tokens, limit.Fixed = was.Window, was.Tokens, !was.Fixed
	}
	limit.Version = was.Version
	lag := databaseLag
	if byFile := c.dice.IntN(3) > 0; byFile {
		limit.Version = uint64(c.redis.clock().UnixNS / 1e6)
		lag = oneOf(c.dice, 0, 5*time.Second, time.Hour, time.Hour)
	}
	for _, n := range c.nodes { // these takes are in flight at the change
		c.ask(t, n)
	}
	first := c.change(t, limit, lag)
	for range 3 {
		c.ask(t, first)
	}
	if dropped := limit.Window + time.Minute; dropped < was.Window && c.dice.IntN(2) == 0 {
		// By the shorter window, the authority drops rows whose nodes still have uses in the longer one.
		t.quietNS = c.now + int64(c.between(dropped, was.Window))
	}
}

// upgradeNode replaces a node's process. Outside a fault, that costs no quota.
func (c *tenants) upgradeNode(n *node) {
	c.restarts++
	if c.faultSince(c.now) {
		c.deadLeases++
	}
	n.upgrade()
}
